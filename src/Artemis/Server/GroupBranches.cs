using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>A group as the resource of a CCR Server: a checkpoint is the branch of an atomic action.</summary>
/// <param name="store">What the group keeps.</param>
/// <param name="turn">Lets one action at a time work at the group.</param>
/// <param name="take">Takes a checkpoint.</param>
/// <param name="hasEnded">Told when one was committed or not.</param>
internal sealed class GroupBranches(
    GroupStore store, Turn turn, Func<BranchContext, CancellationToken, Task<Taken>> take, Action hasEnded)
    : IBranchResource
{
    /// <summary>Actions that this server has opened by itself.</summary>
    internal ConcurrentDictionary<AtomicActionId, bool> Periodic { get; } = new();

    /// <summary>Makes the group's backup a branch of each action; null: it has none.</summary>
    internal Partner? Backup { get; init; }

    /// <summary>Does the same with its parts on other nodes.</summary>
    internal IParts? Parts { get; init; }

    /// <inheritdoc/>
    public async ValueTask<Refusal?> BeginAsync(BranchContext branch, CancellationToken cancellation)
    {
        bool isPeriodic = Periodic.ContainsKey(branch.Action);
        if (await turn.EnterAsync(branch, isPeriodic, cancellation).ConfigureAwait(false) is { } busy)
        {
            return busy;
        }

        try
        {
            if (Backup is not null)
            {
                await Backup.BeginAsync(branch, cancellation).ConfigureAwait(false);
            }

            if (Parts is not null && await Parts.BeginAsync(branch, cancellation).ConfigureAwait(false) is { } refusal)
            {
                turn.Leave(branch);
                return refusal;
            }

            await (Backup?.BeginPartsAsync(branch, cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
            return null;
        }
        catch (Exception failed) when (failed is CcrRefusedException or CheckpointFailedException)
        {
            Refusal refusal = (failed as CcrRefusedException)?.Refusal ?? new(RefusalCode.Resource, failed.Message);
            refusal = refusal with { Text = $"The backup takes no part: {refusal.Text}" };
            Parts?.Refuse(branch.Action, refusal.Text);
            turn.Leave(branch);
            return refusal;
        }
        catch
        {
            turn.Leave(branch);
            throw;
        }
    }

    /// <inheritdoc/>
    public async ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation)
    {
        turn.Works(branch);
        try
        {
            Taken taken = await take(branch, cancellation).ConfigureAwait(false);
            store.Note(taken, new ReadySaid(taken.Number, branch.Action, branch.Branch, branch.Manager));
            return BranchVote.Ready;
        }
        catch (CheckpointFailedException failed)
        {
            hasEnded();
            turn.Leave(branch);
            return BranchVote.Refuse(failed.Message);
        }
    }

    /// <inheritdoc/>
    public ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation)
    {
        if (Promised(branch) is { } number)
        {
            store.Note(new CommittedNow(number));
            hasEnded();
        }

        turn.Leave(branch);
        return new ValueTask<BranchEnd>(BranchEnd.Committed);
    }

    /// <inheritdoc/>
    public ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation)
    {
        if (Promised(branch) is { } number)
        {
            store.Note(new RolledBackNow(number));
            hasEnded();
        }

        turn.Leave(branch);
        return new ValueTask<BranchEnd>(BranchEnd.RolledBack);
    }

    /// <inheritdoc/>
    public async ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation)
    {
        if (Kept(branch) is not null)
        {
            return BranchEnd.Committed;
        }

        turn.Works(branch);
        try
        {
            Taken taken = await take(branch, cancellation).ConfigureAwait(false);
            store.Note(taken, new CommittedAlone(taken.Number, branch.Action, branch.Branch, branch.Manager));
            hasEnded();
            return BranchEnd.Committed;
        }
        catch (CheckpointFailedException failed)
        {
            return new BranchEnd(DoneOutcome.RolledBack, failed.Message);
        }
        finally
        {
            turn.Leave(branch);
        }
    }

    /// <inheritdoc/>
    public ValueTask ForgetAsync(BranchContext branch, CancellationToken cancellation)
    {
        if (Kept(branch) is { } number)
        {
            store.Note(new Forgotten(number));
        }

        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    public IReadOnlyList<FoundBranch> Found() => store.Read(state => state.Owed
        .Select(c => new FoundBranch(
            c.Action!, c.Branch!, c.Manager!, c.IsKept ? FoundState.Committed : FoundState.Ready))
        .ToArray());

    private long? Promised(BranchContext branch) => Find(branch, c => c.Status == CheckpointStatus.Ready);

    private long? Kept(BranchContext branch) => Find(branch, c => c.IsKept);

    private long? Find(BranchContext branch, Func<CheckpointRecord, bool> condition) => store.Read(
        state => state.Owed.LastOrDefault(c => condition(c) && branch.Action.Equals(c.Action)
            && branch.Branch.Equals(c.Branch))?.Number);
}
