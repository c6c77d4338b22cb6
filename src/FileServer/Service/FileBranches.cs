using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;

namespace Ccr.Resources.Files.Service;

/// <summary>The manager's orders, carried out by the store.</summary>
internal sealed class FileBranches(FileStore store) : IBranchResource
{
    /// <inheritdoc/>
    public ValueTask<Refusal?> BeginAsync(BranchContext branch, CancellationToken cancellation) =>
        new(store.Begin(branch.Action, branch.Branch).Refusal);

    /// <inheritdoc/>
    public async ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation)
    {
        BranchAnswer answer =
            await store.PrepareAsync(branch.Action, branch.Branch, branch.Manager).ConfigureAwait(false);
        branch.Prepared = store.PositionOf(branch.Action, branch.Branch);
        return answer.Kind switch
        {
            AnswerKind.Ready => BranchVote.Ready,
            AnswerKind.NoChange => BranchVote.NoChange,
            AnswerKind.Refused => BranchVote.Refuse(answer.Refusal!),
            _ => throw Stopping(branch),
        };
    }

    /// <inheritdoc/>
    public async ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation) => EndOf(
        branch,
        await store.CommitAsync(branch.Action, branch.Branch, branch.Manager, branch.Prepared).ConfigureAwait(false));

    /// <inheritdoc/>
    public async ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation) => EndOf(
        branch, await store.RollbackAsync(branch.Action, branch.Branch, branch.Manager).ConfigureAwait(false));

    /// <inheritdoc/>
    public async ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation)
    {
        BranchAnswer answer =
            await store.CommitOnePhaseAsync(branch.Action, branch.Branch, branch.Manager).ConfigureAwait(false);
        return EndOf(branch, answer);
    }

    /// <inheritdoc/>
    public async ValueTask ForgetAsync(BranchContext branch, CancellationToken cancellation) =>
        await store.ForgetBranchAsync(branch.Action, branch.Branch).ConfigureAwait(false);

    /// <inheritdoc/>
    public IReadOnlyList<FoundBranch> Found() => store.Found();

    /// <summary>An answer that is no end must not become one: the order is repeated until the process stops.</summary>
    private static BranchEnd EndOf(BranchContext branch, BranchAnswer answer) => answer.Kind switch
    {
        AnswerKind.Done => new BranchEnd(answer.Outcome, answer.Text),
        AnswerKind.Refused => throw new InvalidOperationException(answer.Refusal!.Text),
        _ => throw Stopping(branch),
    };

    private static InvalidOperationException Stopping(BranchContext branch) => new(
        $"The outcome of {branch} is unknown after a failed write: the Server is stopping, and resolves it at its next "
        + "start.");
}
