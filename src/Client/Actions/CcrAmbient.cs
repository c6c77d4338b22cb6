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
    internal static AtomicAction? Action =>
        TransactionContext.Request is null ? (TransactionContext.Current as TransactionContext.Root)?.Action : null;

    /// <summary>The branch of the request that a Server is handling, or null.</summary>
    internal static BranchContext? Branch => (TransactionContext.Entered as TransactionContext.Subordinate)?.Branch;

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

    /// <summary>
    /// Adds a source of the ambient transaction. Sources are queried in the order in which they were added.
    /// </summary>
    internal static void AddSource(Func<AtomicAction?> source)
    {
        ArgumentNullException.ThrowIfNull(source);
        TransactionContext.AddSource(source);
    }
}
