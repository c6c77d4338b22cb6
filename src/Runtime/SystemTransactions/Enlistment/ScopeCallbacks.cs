using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Runs the callbacks of AfterCommit for a scope or for RunAsync. They run after System.Transactions has been given the
/// outcome. By then the drivers have committed, and contexts have left the transaction.
/// </summary>
internal static class ScopeCallbacks
{
    /// <summary>Commits, and keeps the thread that disposes of a scope until the callbacks have run.</summary>
    public static void Commit(ScopeAction scope, CommitCallbacks callbacks, Action commit)
    {
        callbacks.Branches = [.. scope.Action.Enlisted.All];
        bool mayWait = EnlistedDrivers.Known?.MayWaitForOutcome(scope.Transaction) is true;
        commit();
        if (scope.Action.IsOfScope && RunAsync(scope) is { } running && mayWait)
        {
            Blocking.Run(running);
        }
    }

    /// <summary>Waits for the scope's end, and runs its callbacks if it has committed. Never throws.</summary>
    public static async Task RunAsync(ScopeAction scope)
    {
        if (scope.Action.Callbacks is not { } callbacks)
        {
            return;
        }

        await scope.Ended.ConfigureAwait(false);
        await scope.HandOver.ConfigureAwait(false);

        // If the scope is not enlisted, RunAsync has committed a transaction that Ccr did not join. Ccr's own action
        // was empty.
        CcrOutcome? outcome = scope.IsEnlisted ? scope.Action.State.Outcome ?? scope.Answer?.Outcome
            : CcrOutcome.Committed([]);
        await (outcome is null
            ? callbacks.Skip("Its outcome is unknown.")
            : callbacks.RunAsync(scope.Action, outcome, scope.Assisted is { } work ? work.IsFinishedAsync : null))
            .ConfigureAwait(false);
    }
}
