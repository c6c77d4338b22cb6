using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Runs the callbacks of AfterCommit in a service's branch, once all branches have committed. It also gives the outcome
/// to the tasks that the branch's handlers have left.
/// </summary>
internal static class BranchCallbacks
{
    /// <summary>
    /// Called when the Server's own part has ended: it has committed, or has voted that it changed nothing itself.
    /// </summary>
    public static void Start(BranchContext branch, bool hasCommitted)
    {
        if (hasCommitted)
        {
            branch.Fence.End(hasCommitted: true);
        }
        else if (branch.Work.Prepared is [])
        {
            _ = EndFenceAsync(branch);
        }

        if (branch.Callbacks is { } callbacks)
        {
            _ = RunAsync(callbacks, branch.Work.Prepared, hasCommitted);
        }
    }

    /// <summary>
    /// A branch without changes is not told the outcome. It must ask with its vote, because the root soon forgets.
    /// </summary>
    private static async Task EndFenceAsync(BranchContext branch)
    {
        CompletionKind? completion = branch.ServerOptions.Client is { } client
            ? await new CommitCallbacks(client, branch.Action).CompletionAsync(default).ConfigureAwait(false)
            : null;
        if (completion is CompletionKind.Committed or CompletionKind.RolledBack)
        {
            branch.Fence.End(hasCommitted: completion == CompletionKind.Committed);
        }
        else
        {
            branch.Fence.EndUntold();
        }
    }

    private static async Task RunAsync(CommitCallbacks callbacks, EnlistedBelow[] prepared, bool hasCommitted)
    {
        // The completion query is sent with the vote, so that a caller which exits after its commit still responds to
        // it.
        using CancellationTokenSource cancelQuery = new();
        Task<CompletionKind?> completionQuery = callbacks.CompletionAsync(cancelQuery.Token);
        BranchEnd[] ends = await Task.WhenAll(prepared.Select(one => one.End)).ConfigureAwait(false);
        bool isCommit = hasCommitted || Array.Exists(prepared, one => one.IsCommitOrdered);
        if (!Array.TrueForAll(ends, end => end.Outcome is DoneOutcome.Committed or DoneOutcome.HandedOver))
        {
            await cancelQuery.CancelAsync().ConfigureAwait(false);
            await (isCommit ? callbacks.Skip("It has heuristic damage.") : Task.CompletedTask).ConfigureAwait(false);
            callbacks.Drop(!isCommit && Array.TrueForAll(
                ends, end => end.Outcome is DoneOutcome.RolledBack or DoneOutcome.HandedOver));
            return;
        }

        callbacks.Branches = [.. prepared.Select(one => one.Branch)];
        CompletionKind? completion = await completionQuery.ConfigureAwait(false);
        if (isCommit || completion == CompletionKind.Committed)
        {
            await callbacks.RunCompletedAsync(completion).ConfigureAwait(false);
        }
        else if (completion != CompletionKind.RolledBack)
        {
            await callbacks.Skip("This service was not told the outcome.").ConfigureAwait(false);
        }
        else
        {
            callbacks.Drop(isRolledBack: true);
        }
    }
}
