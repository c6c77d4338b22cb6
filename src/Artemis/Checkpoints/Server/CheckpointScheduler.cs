using System.Collections.Concurrent;
using Ccr.Artemis.Checkpoints.Processes;
using Ccr.Artemis.Checkpoints.Server;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// Opens the transactions that a checkpoint server starts by itself: periodically, and at once when something waits for
/// a checkpoint. Only these release responses, because only here the server learns that every branch has committed.
/// Behind a door, each of them is followed by a series of direct commits (ADR 38).
/// </summary>
/// <param name="options">The group.</param>
/// <param name="jackets">Its program.</param>
/// <param name="taker">Tells how long that has stood.</param>
/// <param name="checkpointLock">The group's.</param>
/// <param name="wanted">Set when something waits for a checkpoint.</param>
internal sealed class CheckpointScheduler(
    CheckpointServerOptions options, JacketListener jackets, CheckpointTaker taker, CheckpointLock checkpointLock,
    AsyncSignal wanted)
{
    /// <summary>The next transaction shows that the managers still work, which a restart and a failover need.</summary>
    private const int DirectCommitsMax = 127;

    private const int WastedPauseRatio = 50; // a program is paused for nothing at most for one part in so many
    private const int ManyClients = 8;
    private static readonly TimeSpan BatchDelayMax = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LastPause = TimeSpan.FromMilliseconds(640);
    private static readonly TimeSpan SlowestPoll = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<AtomicActionId, bool> _open = new();
    private CcrClient? _client;
    private (AtomicActionId Action, StoredCheckpoint Taken, long AtStamp)? _last;
    private string? _told;
    private (AtomicActionId AgreedIn, int Left)? _series;
    private long _releasedAt;
    private long _tryingSince; // 0 after a commit

    /// <summary>Why the last scheduled checkpoint did not commit, or null.</summary>
    internal string? Failure => _told is { } why && !CheckpointLock.IsBusy(why) ? why : null;

    /// <summary>How long it has been trying to commit a checkpoint.</summary>
    internal TimeSpan Trying =>
        Volatile.Read(ref _tryingSince) is not 0 and var since ? options.Time.GetElapsedTime(since) : TimeSpan.Zero;

    /// <summary>Whether a transaction is one of the scheduler's, and still open.</summary>
    internal bool HasOpened(AtomicActionId action) => _open.ContainsKey(action);

    /// <summary>Records a checkpoint, if its transaction is one of the scheduler's.</summary>
    internal void Note(AtomicActionId action, StoredCheckpoint taken)
    {
        if (HasOpened(action))
        {
            _last = (action, taken, options.Time.GetTimestamp());
        }
    }

    internal async Task RunAsync(CheckpointPipeline pipeline, QuietCheckpoints quiet, CancellationToken cancellation)
    {
        int everyMs = options.Settings.PeriodMs > 0 ? options.Settings.PeriodMs : Timeout.Infinite;
        IdleCheck? idle = options.Settings is { IsService: false, EveryMs: > 0 } ? null : new(options, taker);
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(everyMs), options.Time);
        Task<bool> tick = timer.WaitForNextTickAsync(cancellation).AsTask();
        DateTimeOffset next = DateTimeOffset.MinValue;
        try
        {
            while (true)
            {
                await Task.WhenAny(tick, wanted.Signaled).ConfigureAwait(false);
                cancellation.ThrowIfCancellationRequested();
                tick = tick.IsCompleted ? timer.WaitForNextTickAsync(cancellation).AsTask() : tick;
                if (wanted.Signaled.IsCompleted)
                {
                    await TakeUntilCommittedAsync(pipeline, cancellation).ConfigureAwait(false);
                }
                else if (jackets.Runs && options.Time.GetUtcNow() >= next && !quiet.MustWait && idle?.IsIdle() != true)
                {
                    idle?.Begin();
                    if (await TakeOneAsync(pipeline, cancellation).ConfigureAwait(false) && idle is not null)
                    {
                        quiet.Note(_last!.Value.Taken.Number, idle);
                        await idle.SettleAsync(wanted.Signaled, cancellation).ConfigureAwait(false);
                    }

                    next = options.Time.GetUtcNow() + (taker.WastedPause * WastedPauseRatio);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // Stopping.
        }
        finally
        {
            await (_client?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// A busy program runs for at least as long as it was paused, however many wait. Many clients that were just
    /// released get that time for their next requests. They then share one checkpoint, instead of taking turns in two.
    /// </summary>
    private async Task RestAsync(CancellationToken cancellation)
    {
        if (_last is not var (_, taken, at))
        {
            return;
        }

        TimeSpan pause = TimeSpan.FromMicroseconds(taken.Figures.PauseNs / 1000.0);
        if (pause > Soon && options.Participants.Any(one => one.WaitingClients >= ManyClients)
            && options.Time.GetElapsedTime(_releasedAt) < BatchDelayMax)
        {
            await Task.Delay(pause < BatchDelayMax ? pause : BatchDelayMax, options.Time, cancellation)
                .ConfigureAwait(false);
        }

        if (pause - options.Time.GetElapsedTime(at) is var rest && rest > Soon)
        {
            await IdleWait.RunAsync(options.Folder, rest, options.Time, cancellation).ConfigureAwait(false);
        }
    }

    private async Task TakeUntilCommittedAsync(CheckpointPipeline pipeline, CancellationToken cancellation)
    {
        Backoff backoff = new(FirstPause, LastPause, options.Time);
        while (true)
        {
            for (TimeSpan wait = Soon; !jackets.Runs; wait = wait < SlowestPoll ? wait * 1.25 : wait)
            {
                await Task.Delay(wait, options.Time, cancellation).ConfigureAwait(false);
            }

            await RestAsync(cancellation).ConfigureAwait(false);
            wanted.Reset();
            if (await TakeOneAsync(pipeline, cancellation).ConfigureAwait(false))
            {
                return;
            }

            await Task.Delay(backoff.Next() + taker.WastedPause, options.Time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>True: it is committed, here and on the backup.</summary>
    private async Task<bool> TakeOneAsync(CheckpointPipeline pipeline, CancellationToken cancellation)
    {
        Interlocked.CompareExchange(ref _tryingSince, options.Time.GetTimestamp(), 0);
        try
        {
            foreach (ICheckpointParticipant participant in options.Participants)
            {
                participant.Scheduling();
            }

            if (await TryCommitDirectlyAsync(pipeline, cancellation).ConfigureAwait(false))
            {
                return true;
            }

            _client ??= await CcrClient.ConnectAsync(options.ManagerSocket, null, cancellation).ConfigureAwait(false);
            AtomicAction action = await _client.OpenAsync(null, cancellation).ConfigureAwait(false);
            await using (action.ConfigureAwait(false))
            {
                return await CloseAsync(action, cancellation).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is CcrManagerLostException or CcrRefusedException or CcrOutcomeUnknownException
            or IOException or InvalidDataException or CheckpointFailedException)
        {
            cancellation.ThrowIfCancellationRequested();
            if (e is not CheckpointFailedException || jackets.Runs)
            {
                LogFailure(e.Message);
            }

            return false;
        }
    }

    /// <summary>False if a transaction is needed. That is also the case after any failure.</summary>
    private async Task<bool> TryCommitDirectlyAsync(CheckpointPipeline pipeline, CancellationToken cancellation)
    {
        (AtomicActionId AgreedIn, int Left)? series = _series;
        _series = null;
        if (series is not (var agreedIn, > 0 and var left) || !pipeline.TryAgreeToDirectCommit()
            || !checkpointLock.TryEnterDirect(agreedIn))
        {
            return false;
        }

        try
        {
            StoredCheckpoint committed = await pipeline.CommitDirectlyAsync(
                taken => _last = (agreedIn, taken, options.Time.GetTimestamp()), cancellation).ConfigureAwait(false);
            Release(committed);
            CommitFailpoints.Pass(CommitFailpoints.AfterSend);
            _series = (agreedIn, left - 1);
            return true;
        }
        finally
        {
            pipeline.CheckpointEnded();
            checkpointLock.LeaveDirect();
        }
    }

    private void Release(StoredCheckpoint committed)
    {
        for (int i = options.Participants.Count - 1; i >= 0; i--)
        {
            options.Participants[i].Committed(committed.Number);
        }

        (_told, _tryingSince, _releasedAt) = (null, 0, options.Time.GetTimestamp());
    }

    private async Task<bool> CloseAsync(AtomicAction action, CancellationToken cancellation)
    {
        ITransactionWatch[] watches =
            [.. options.Participants.Select(one => one.WatchScheduled()).OfType<ITransactionWatch>()];
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource([cancellation, .. watches.Select(one => one.Abandoned)]);
        _open[action.Id] = true;
        try
        {
            await action.TransOpenSubAsync(options.ServerName, limit.Token).ConfigureAwait(false);
            action.AtManager.ConfirmWaitMs = null; // responses are released only when every branch has committed
            CcrOutcome outcome = await action.TransCloseAsync(CloseAnswer.Done, limit.Token).ConfigureAwait(false);
            return HandleOutcome(
                outcome, _last is var (its, taken, _) && its.Equals(action.Id) ? taken : null, watches);
        }
        catch (Exception e) when (e is OperationCanceledException or CcrOutcomeUnknownException
            && Array.Exists(watches, one => one.Abandoned.IsCancellationRequested))
        {
            checkpointLock.Abandon(action.Id);
            return false;
        }
        finally
        {
            _open.TryRemove(action.Id, out _);
            Array.ForEach(watches, one => one.Dispose());
        }
    }

    private bool HandleOutcome(CcrOutcome outcome, StoredCheckpoint? taken, ITransactionWatch[] watches)
    {
        if (outcome is { IsCommitted: true, Damages.Count: 0 } && taken is not null)
        {
            Release(taken);
            _series = (_last!.Value.Action, DirectCommitsMax);
            return true;
        }

        string why = outcome.Refusal?.Text ?? "The backup rolled the checkpoint back on its own.";
        if (taken is not null)
        {
            Array.ForEach(watches, one => one.Failed(why));
        }

        if (jackets.Runs)
        {
            LogFailure(why);
        }

        return false;
    }

    /// <summary>With doors there are many attempts each second, so a repeated reason is logged only once.</summary>
    private void LogFailure(string why)
    {
        if (options.Participants.Any(one => one is ProcessWatch { Crash: not null }))
        {
            return; // the group is being killed
        }

        bool isRepeated = options.Settings.Doors.Count > 0 && why == _told;
        if (!isRepeated && CheckpointLock.IsBusy(why))
        {
            options.Events.CheckpointSkipped(why); // the other transaction takes one instead
        }
        else if (!isRepeated)
        {
            options.Events.CheckpointFailed(why);
        }

        _told = why;
    }
}
