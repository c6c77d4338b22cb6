using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// A resource manager's side of two-phase commit. <see cref="CcrServer"/> calls it in order for one branch, and in
/// parallel for different branches. Every method must be idempotent: it can be called again after a restart or a lost
/// response.
/// </summary>
public interface IBranchResource
{
    /// <summary>
    /// Begins a branch, so that it can receive requests. Return null to accept it. Return a refusal to reject it, which
    /// rolls the transaction back.
    /// </summary>
    ValueTask<Refusal?> BeginAsync(BranchContext branch, CancellationToken cancellation) => new((Refusal?)null);

    /// <summary>
    /// Prepares the branch. Return <see cref="BranchVote.Ready"/> only when everything that the commit needs is
    /// durable, including the IDs and <see cref="BranchContext.Manager"/>. After that vote, only the manager decides
    /// the outcome. After any other vote, the resource keeps nothing of the branch.
    /// </summary>
    ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation);

    /// <summary>
    /// Commits a prepared branch, durably and atomically. An unknown branch has already committed: return
    /// <see cref="BranchEnd.Committed"/>. If the method throws, it is retried.
    /// </summary>
    ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation);

    /// <summary>
    /// Rolls back a branch, prepared or not, and stops its running requests. An unknown branch was already rolled back:
    /// return <see cref="BranchEnd.RolledBack"/>. If the method throws, it is retried.
    /// </summary>
    ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation);

    /// <summary>
    /// Commits the only branch of a transaction in one phase. Keep the outcome durably until <see cref="ForgetAsync"/>,
    /// and return it if the call is repeated. If the branch cannot commit, roll it back and give the reason.
    /// <see cref="BranchEnd.Mix"/> and <see cref="BranchEnd.Hazard"/> are recorded as damage. After a restart, report
    /// them in <see cref="FoundBranch.Damage"/>.
    /// </summary>
    ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation);

    /// <summary>Discards the outcome of a one-phase commit, which the manager has now recorded.</summary>
    ValueTask ForgetAsync(BranchContext branch, CancellationToken cancellation) => ValueTask.CompletedTask;

    /// <summary>
    /// Returns all prepared branches, and all one-phase outcomes that are not forgotten. It is called at each start and
    /// reconnection. The prepared branches must already hold their locks.
    /// </summary>
    IReadOnlyList<FoundBranch> Found();
}
