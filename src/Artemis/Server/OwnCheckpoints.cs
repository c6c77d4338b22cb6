using System.Collections.Concurrent;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Artemis;

/// <summary>
/// The checkpoints that a server takes by itself: every so often, and at once when something waits for one. Only these
/// let answers leave, for only of these it learns that every branch has committed.
/// </summary>
/// <param name="options">The group.</param>
/// <param name="gate">Its program.</param>
/// <param name="taker">Tells how long that has stood.</param>
/// <param name="turn">The group's.</param>
internal sealed class OwnCheckpoints(CheckpointServerOptions options, MemberGate gate, CheckpointTaker taker, Turn turn)
{
    private const int VainShare = 50; // a program stands for nothing at most for one part in so many
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LastPause = TimeSpan.FromMilliseconds(500);

    private CcrClient? _client;
    private (AtomicActionId Action, Taken Taken, long AtStamp)? _last;
    private string? _told;

    /// <summary>Rung by who waits for a checkpoint.</summary>
    internal required Bell Wanted { get; init; }

    /// <summary>Actions that are open here.</summary>
    internal required ConcurrentDictionary<AtomicActionId, bool> Actions { get; init; }

    internal Partner? Backup { get; init; }

    internal DoorKeeper? Doors { get; init; }

    /// <summary>A checkpoint was taken in an action, whoever has opened that.</summary>
    internal void Note(AtomicActionId action, Taken taken)
    {
        if (Actions.ContainsKey(action))
        {
            _last = (action, taken, options.Time.GetTimestamp());
        }
    }

    internal async Task RunAsync(CancellationToken cancellation)
    {
        int everyMs = options.Settings.EveryMs > 0 ? options.Settings.EveryMs : Timeout.Infinite;
        using PeriodicTimer timer = new(TimeSpan.FromMilliseconds(everyMs), options.Time);
        Task<bool> tick = timer.WaitForNextTickAsync(cancellation).AsTask();
        DateTimeOffset next = DateTimeOffset.MinValue;
        try
        {
            while (true)
            {
                await Task.WhenAny(tick, Wanted.Rung).ConfigureAwait(false);
                cancellation.ThrowIfCancellationRequested();
                tick = tick.IsCompleted ? timer.WaitForNextTickAsync(cancellation).AsTask() : tick;
                if (Wanted.Rung.IsCompleted)
                {
                    await TakeUntilCommittedAsync(cancellation).ConfigureAwait(false);
                }
                else if (gate.Runs && options.Time.GetUtcNow() >= next)
                {
                    await TakeOneAsync(cancellation).ConfigureAwait(false);
                    next = options.Time.GetUtcNow() + (taker.StoodInVain * VainShare);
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

    /// <summary>The program runs for at least as long as it has stood, however many wait.</summary>
    private async Task TakeUntilCommittedAsync(CancellationToken cancellation)
    {
        for (TimeSpan pause = FirstPause; ; pause = pause < LastPause ? pause * 2 : pause)
        {
            for (TimeSpan wait = Soon; !gate.Runs; wait = wait < LastPause ? wait * 1.25 : wait)
            {
                await Task.Delay(wait, options.Time, cancellation).ConfigureAwait(false);
            }

            TimeSpan rest = _last is var (_, taken, at)
                ? TimeSpan.FromMicroseconds(taken.Figures.PauseNs / 1000.0) - options.Time.GetElapsedTime(at)
                : TimeSpan.Zero;
            await Task.Delay(rest > Soon ? rest : TimeSpan.Zero, options.Time, cancellation).ConfigureAwait(false);
            Wanted.Silence();
            if (await TakeOneAsync(cancellation).ConfigureAwait(false))
            {
                return;
            }

            await Task.Delay(pause + taker.StoodInVain, options.Time, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>True: it is committed, here and on the backup.</summary>
    private async Task<bool> TakeOneAsync(CancellationToken cancellation)
    {
        try
        {
            Backup?.PairIfDue();
            _client ??= await CcrClient.ConnectAsync(options.ManagerSocket, null, cancellation).ConfigureAwait(false);
            AtomicAction action = await _client.OpenAsync(null, cancellation).ConfigureAwait(false);
            await using (action.ConfigureAwait(false))
            {
                return await CloseAsync(action, cancellation).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is CcrManagerLostException or CcrRefusedException or CcrOutcomeUnknownException
            or IOException)
        {
            cancellation.ThrowIfCancellationRequested();
            TellWhyNot(e.Message);
            return false;
        }
    }

    private async Task<bool> CloseAsync(AtomicAction action, CancellationToken cancellation)
    {
        Partner.Part? part = Backup?.Now;
        using IDisposable? watch = Backup?.Watch(part);
        using CancellationTokenSource limit =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, part?.Over ?? CancellationToken.None);
        Actions[action.Id] = true;
        try
        {
            await action.TransOpenSubAsync(options.ServerName, limit.Token).ConfigureAwait(false);
            CcrOutcome outcome = await action.TransCloseAsync(CloseAnswer.Done, limit.Token).ConfigureAwait(false);
            return Judge(outcome, _last is var (its, taken, _) && its.Equals(action.Id) ? taken : null, part);
        }
        catch (Exception e) when (e is OperationCanceledException or CcrOutcomeUnknownException
            && part is { Over.IsCancellationRequested: true })
        {
            turn.Abandon(action.Id);
            return false;
        }
        finally
        {
            Actions.TryRemove(action.Id, out _);
        }
    }

    private bool Judge(CcrOutcome outcome, Taken? taken, Partner.Part? part)
    {
        if (outcome is { IsCommitted: true, Damages.Count: 0 } && taken is not null)
        {
            Doors?.Commit(taken.Number);
            Backup?.Committed();
            _told = null;
            return true;
        }

        string why = outcome.Refusal?.Text ?? "The backup has rolled it back by itself.";
        if (taken is not null)
        {
            Backup?.Fail(part, why);
        }

        if (gate.Runs)
        {
            TellWhyNot(why);
        }

        return false;
    }

    /// <summary>Who waits is tried for many times a second: then each reason is said once.</summary>
    private void TellWhyNot(string why)
    {
        if (Doors is null || why != _told)
        {
            options.Log(why.Contains(Turn.Rule, StringComparison.Ordinal) // another one is taken instead
                ? $"A periodic checkpoint is left out: {why}"
                : $"{CheckpointServer.NoCheckpoint}: {why}");
        }

        _told = why;
    }
}
