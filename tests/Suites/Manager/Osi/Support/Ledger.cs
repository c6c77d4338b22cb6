using System.Collections.Concurrent;

namespace Ccr.Osi.Tests;

/// <summary>A Server's resource that records the outcome of each transaction.</summary>
internal sealed class Ledger : IBranchResource
{
    private readonly ConcurrentDictionary<AtomicActionId, FoundBranch> _prepared = new();

    /// <summary>True for committed, and false for rolled back.</summary>
    public ConcurrentDictionary<AtomicActionId, bool> Outcomes { get; } = new();

    public int Commits => Outcomes.Count(one => one.Value);

    public Task<BranchVote> Vote { get; set; } = Task.FromResult(BranchVote.Ready);

    public BranchEnd CommitResult { get; set; } = BranchEnd.Committed;

    public async ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation)
    {
        BranchVote vote = await Vote;
        if (ReferenceEquals(vote, BranchVote.Ready))
        {
            _prepared[branch.Action] = new FoundBranch(branch.Action, branch.Branch, branch.Manager, FoundState.Ready);
        }

        return vote;
    }

    public ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation) => End(branch, true);

    public ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation) =>
        End(branch, false);

    public ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation) =>
        End(branch, true);

    public IReadOnlyList<FoundBranch> Found() => [.. _prepared.Values];

    private ValueTask<BranchEnd> End(BranchContext branch, bool isCommitted)
    {
        Outcomes.TryAdd(branch.Action, isCommitted);
        _prepared.TryRemove(branch.Action, out _);
        return new(isCommitted ? CommitResult : BranchEnd.RolledBack);
    }
}
