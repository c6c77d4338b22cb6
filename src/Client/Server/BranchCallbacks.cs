using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Runs the callbacks of AfterCommit in a service's branch, when its own databases have committed. The protocol does
/// not tell a subordinate when the other branches have.
/// </summary>
internal static class BranchCallbacks
{
    /// <summary>The Server's own part is over: it has committed, or has voted that it changed nothing itself.</summary>
    public static void Start(BranchContext branch, bool hasCommitted)
    {
        if (branch.Callbacks is { } callbacks)
        {
            _ = RunAsync(callbacks, branch.Work.Prepared, hasCommitted);
        }
    }

    private static async Task RunAsync(CommitCallbacks callbacks, EnlistedBelow[] prepared, bool hasCommitted)
    {
        BranchEnd[] ends = await Task.WhenAll(prepared.Select(one => one.End)).ConfigureAwait(false);
        bool isCommit = hasCommitted || Array.Exists(prepared, one => one.IsCommitOrdered);
        if (isCommit && Array.TrueForAll(ends, end => end.Outcome is DoneOutcome.Committed or DoneOutcome.HandedOver))
        {
            callbacks.Branches = [.. prepared.Select(one => one.Branch)];
            await callbacks.RunCommittedAsync().ConfigureAwait(false);
        }
        else if (isCommit || !Array.Exists(ends, end => end.Outcome == DoneOutcome.RolledBack))
        {
            await callbacks.Skip(
                isCommit ? "It has heuristic damage."
                : ends.Length == 0 ? "This service changed no database in it, and so is not told the outcome."
                : "This service was not told the outcome. Recovery finishes its branches.").ConfigureAwait(false);
        }
    }
}
