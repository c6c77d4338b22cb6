using Ccr.Client.Ambient;

namespace Ccr.Client;

/// <summary>
/// The ambient transaction, or a Server's ambient branch. It flows across asynchronous calls, so HTTP handlers and
/// connections can find it.
/// </summary>
public static class CcrAmbient
{
    /// <summary>
    /// The ambient transaction, or null. It may be that of the current TransactionScope. The getter throws if there is
    /// a transaction that cannot be identified.
    /// </summary>
    internal static AtomicAction? Action
    {
        get
        {
            WorkPlace place = TransactionContext.Locate();
            return place is WorkPlace.InRequest ? null : (place.Join() as TransactionContext.Root)?.Action;
        }
    }

    /// <summary>The branch of the request that a Server is handling, or null.</summary>
    internal static BranchContext? Branch =>
        TransactionContext.Locate() is WorkPlace.InRequest place
            ? ((TransactionContext.Subordinate)place.Use()).Branch
            : null;

    /// <summary>Makes this transaction ambient, until the result is disposed of.</summary>
    public static IDisposable Enter(AtomicAction action)
    {
        ArgumentNullException.ThrowIfNull(action);
        OutsideRequests.Watch();
        return TransactionContext.Enter(action.Context);
    }

    /// <summary>Makes this branch ambient, until the result is disposed of.</summary>
    public static IDisposable Enter(BranchContext branch)
    {
        ArgumentNullException.ThrowIfNull(branch);
        OutsideRequests.Watch();
        return TransactionContext.Enter(new TransactionContext.Subordinate(branch));
    }

    /// <summary>
    /// Leaves the current transaction until the result is disposed of, as a TransactionScope with Suppress does.
    /// </summary>
    public static IDisposable EnterNothing() => TransactionContext.EnterNothing();
}
