using Ccr.Client.Ambient;

namespace Ccr.Client;

/// <summary>
/// Rejects a write in a TransactionScope that was created in a service's handler outside RunAsync, or after
/// CcrAmbient.Enter. Joining would be wrong for RequiresNew, and a commit of its own would be wrong for Required.
/// </summary>
internal static class UnclearScope
{
    private const string Separate = "If you want a separate transaction, put CcrAmbient.EnterNothing() around it.";

    /// <summary>Why the scope of the running code cannot be used, and what to do.</summary>
    public static string Advice => TransactionContext.Locate() is not WorkPlace.InRequest
        ? "A TransactionScope is not part of the transaction of CcrAmbient.Enter, and could commit without it. To get "
            + $"one transaction, remove the scope, or use RunAsync instead of BeginAsync. {Separate}"
        : "This code runs in a branch of its caller's transaction. A TransactionScope would be a separate transaction, "
            + "which may commit when the caller's does not. To join the caller's transaction, remove the scope, or "
            + $"put RunAsync around the scope. {Separate}";

    /// <param name="target">The database or service.</param>
    /// <exception cref="InvalidOperationException">The running code is in such a scope.</exception>
    public static void Check(string target)
    {
        if (TransactionContext.Locate() is WorkPlace.Entered { HasUnclearScope: true })
        {
            throw new InvalidOperationException(MessageFor(target));
        }
    }

    public static string MessageFor(string target) => $"The work at {target} is rejected. {Advice}";
}
