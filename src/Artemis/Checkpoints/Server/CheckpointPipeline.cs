using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// Produces the checkpoint of a branch on the node that runs the program. <see cref="GroupBranches"/> calls it when the
/// manager sends Prepare. It runs <see cref="CheckpointTaker"/> inside the participants' steps, one checkpoint at a
/// time, and compacts the store afterwards.
/// </summary>
internal sealed class CheckpointPipeline(
    CheckpointServerOptions options, GroupStore store, JacketListener jackets, CheckpointTaker taker,
    CheckpointScheduler scheduler)
    : ICheckpointSource, IDisposable
{
    private readonly SemaphoreSlim _taking = new(1);
    private int _begun; // counts the checkpoints that were requested

    /// <summary>Completes when no compaction is running.</summary>
    internal Task Compacting { get; private set; } = Task.CompletedTask;

    /// <summary>Why the last checkpoint could not be taken, whoever requested it. Null if it could.</summary>
    internal string? Failure { get; private set; }

    public bool IsScheduled(AtomicActionId action) => scheduler.HasOpened(action);

    public async Task<StoredCheckpoint> TakeAsync(BranchContext branch, CancellationToken cancellation)
    {
        await _taking.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            Interlocked.Increment(ref _begun);
            Func<Task<StoredCheckpoint>> take = () => taker.TakeAsync(jackets, cancellation);
            foreach (ICheckpointParticipant participant in options.Participants)
            {
                Func<Task<StoredCheckpoint>> inner = take;
                take = () => participant.TakeAsync(branch, inner, cancellation);
            }

            StoredCheckpoint taken = await take().ConfigureAwait(false);
            scheduler.Note(branch.Action, taken);
            foreach (ICheckpointParticipant participant in options.Participants)
            {
                await participant.PreparingAsync(branch, taken, IsScheduled(branch.Action), cancellation)
                    .ConfigureAwait(false);
            }

            Failure = null;
            return taken;
        }
        catch (CheckpointFailedException failed)
        {
            Failure = failed.Message;
            throw;
        }
        finally
        {
            _taking.Release();
        }
    }

    /// <summary>True if every node has durably agreed that the next checkpoint commits directly.</summary>
    internal bool TryAgreeToDirectCommit() => options.WantsDirectCommits
        && options.Participants.All(one => one.AllowsDirectCommit) && store.TryAgreeToDirectCommits();

    /// <summary>Takes a checkpoint, and completes when this node and the backup have both flushed it.</summary>
    /// <param name="stored">Called when the program has resumed.</param>
    /// <param name="cancellation">Cancels the wait. The checkpoint may then be committed on either node.</param>
    internal async Task<StoredCheckpoint> CommitDirectlyAsync(
        Action<StoredCheckpoint> stored, CancellationToken cancellation)
    {
        await _taking.WaitAsync(cancellation).ConfigureAwait(false);
        Task replicated = Task.CompletedTask;
        try
        {
            Interlocked.Increment(ref _begun);
            store.BuffersSegments = true;
            StoredCheckpoint taken = await taker.TakeAsync(jackets, cancellation).ConfigureAwait(false);
            stored(taken);
            replicated = Task.WhenAll(options.Participants.Select(one => one.ReplicateAsync(taken, cancellation)));
            CommitFailpoints.Pass(CommitFailpoints.BeforeFlush);
            store.CommitDirectly(taken);
            CommitFailpoints.Pass(CommitFailpoints.AfterFlush);
            await replicated.ConfigureAwait(false);
            return taken;
        }
        finally
        {
            await replicated.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            store.BuffersSegments = false;
            _taking.Release();
        }
    }

    /// <summary>Whatever the outcome: checkpoints that did not commit take disk space too.</summary>
    public void CheckpointEnded()
    {
        int begun = Volatile.Read(ref _begun);
        if (Compacting.IsCompleted && store.IsCleanupDue)
        {
            Compacting = Task.Run(() => Compact(begun));
        }
    }

    public void Dispose() => _taking.Dispose();

    private void Compact(int begun)
    {
        try
        {
            (long Number, long AtNs)[] restartable = store.Restartable();
            if (restartable.Length > 0)
            {
                options.Folder.UndoLog.ForgetUntil(restartable.Min(one => one.AtNs), restartable[0].Number);
                options.Folder.UndoLog.ForgetRepeated(
                    [.. restartable.Select(one => one.AtNs)], () => Volatile.Read(ref _begun) != begun);
            }

            if (store.IsCompactionDue)
            {
                store.Compact();
            }

            if (options.WantsDirectCommits)
            {
                store.MaintainLog();
            }
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            options.Events.CompactionFailed(e.Message);
        }
    }
}
