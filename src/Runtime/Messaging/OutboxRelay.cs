using System.Data.Common;
using System.Threading.Channels;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>
/// Sends the outbox's messages (ADR 0034). Those of this process go right after their commit. A sweep finds all others:
/// those of dead replicas, and those that had to wait.
/// </summary>
internal sealed class OutboxRelay
{
    /// <summary>An idle outbox makes one statement in this time.</summary>
    public const int SweepMs = 1_200;

    private const int SoonMs = 50, PauseMsMin = 100, PauseMsMax = 1_500, SweepMsMax = 30_000, CommittedMax = 10_000;

    private readonly Delivery _delivery;
    private readonly UnfinishedTransactions _unfinished;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<WrittenMessages> _committed = Channel.CreateBounded<WrittenMessages>(
        new BoundedChannelOptions(CommittedMax) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });

    private OutboxPass? _own, _sweep;
    private long _sweepDueMs, _sweepEarliestMs, _serverTimeMs, _wastedMs;
    private int _failures;
    private bool _isEmpty;
    private string? _whyUnproven;

    public OutboxRelay(
        MessageDatabase database, string application, Delivery delivery, OutboxActions actions,
        UnfinishedTransactions unfinished, ILogger logger)
    {
        (Database, _delivery, Actions, _unfinished, _logger) = (database, delivery, actions, unfinished, logger);
        Table = new OutboxTable(database.Statements, application);
        Origin = new OutboxOrigin(database, Table, logger);
    }

    public MessageDatabase Database { get; }

    public OutboxActions Actions { get; }

    public OutboxTable Table { get; }

    public OutboxOrigin Origin { get; }

    /// <summary>Completes after the first attempt to read the origin.</summary>
    public Task Started => _started.Task;

    /// <summary>What has last kept this process from sending, or null.</summary>
    public string? WhyWaiting => SenderFailure is { } failure ? $"The sender fails: {failure}" : _whyUnproven;

    private string? SenderFailure { get; set; }

    private long NowMs => Database.Time.NowMs();

    /// <summary>A transaction has committed in all databases. If too many wait, a sweep finds it.</summary>
    public void Committed(WrittenMessages messages) => _committed.Writer.TryWrite(messages);

    /// <summary>Runs until the first token is cancelled, and this process's own messages are sent.</summary>
    public async Task RunAsync(CancellationToken closing, CancellationToken stop)
    {
        while (!closing.IsCancellationRequested || _own is not null || _committed.Reader.Count > 0)
        {
            bool isWorking = await TryStepAsync(sweeps: !closing.IsCancellationRequested, stop).ConfigureAwait(false);
            if (isWorking)
            {
                _failures = 0;
                await WaitForWorkAsync(closing).ConfigureAwait(false);
            }
            else if (closing.IsCancellationRequested)
            {
                return;
            }
            else
            {
                (_own, _sweep, _sweepDueMs, _sweepEarliestMs) = (null, null, 0, 0);
                await Database.Time.DelayAsync(Math.Min(PauseMsMin << Math.Min(_failures++, 5), PauseMsMax), closing)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task WaitForWorkAsync(CancellationToken closing)
    {
        if (_own is null && _sweep is null && _committed.Reader.Count == 0 && _sweepDueMs - NowMs is > 0 and var left)
        {
            using Deadline due = new(TimeSpan.FromMilliseconds(left), Database.Time, closing);
            await ((Task)_committed.Reader.WaitToReadAsync(due.Token).AsTask())
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Sends a page of the sweep, and one of this process's commits, so that neither starves.</summary>
    private async Task<bool> TryStepAsync(bool sweeps, CancellationToken stop)
    {
        try
        {
            return await Database.UseAsync(connection => StepAsync(connection, sweeps, stop), stop)
                .ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _started.TrySetResult();
            if (e is InvalidDataException || MessageSql.IsMissingTable(e))
            {
                Origin.Forget();
            }

            // One failure may be only a broken connection. A migration may be yet to create the database.
            if (_failures == 1 && !stop.IsCancellationRequested && !Database.Kind.Store!.IsMissing(e))
            {
                MessagingLog.TablesFailing(_logger, "outbox", Database.Name, e.Message);
            }

            return false;
        }
    }

    private async Task<bool> StepAsync(DbConnection connection, bool sweeps, CancellationToken stop)
    {
        if ((!sweeps || await SweepAsync(connection, stop).ConfigureAwait(false))
            && await SendOwnAsync(connection, stop).ConfigureAwait(false))
        {
            return true;
        }

        // The broker is down. When it is back, nobody may be left who can prove that these have finished.
        OutboxPass? pass = _own ?? TakeCommitted(kept: null);
        while (pass is { IsOver: false }
            && await Table.BeginPageAsync(connection, pass.After, pass.Last, stop).ConfigureAwait(false) is { } page)
        {
            await MarkAsync(connection, page.Where(pass.IsOfCommitted), stop).ConfigureAwait(false);
            await Table.EndPageAsync(connection, [], [], wasRead: true, stop).ConfigureAwait(false);
            pass.Advance(page, [], new Delivered());
        }

        return false;
    }

    /// <summary>Records the proof, so that any replica can send these rows.</summary>
    private Task MarkAsync(DbConnection connection, IEnumerable<OutboxRow> finished, CancellationToken stop) =>
        Table.MarkFinishedAsync(connection, [.. finished.Where(row => row.Action.Length > 0)], stop);

    /// <summary>Fills a batch with messages that need no read, and returns a pass over the others.</summary>
    private OutboxPass? TakeCommitted(List<OutboxRow>? kept)
    {
        (HashSet<string> actions, long first, long last) = ([], long.MaxValue, 0);
        while (actions.Count < CommittedMax && _committed.Reader.TryRead(out WrittenMessages? one))
        {
            if (one.Kept is { } rows && kept?.Count + rows.Count <= OutboxTable.PageRows)
            {
                kept!.AddRange(rows);
                continue;
            }

            actions.Add(one.Action);
            (first, last) = (Math.Min(first, one.First!.Value), Math.Max(last, one.Last));
        }

        return actions.Count == 0 ? null : new OutboxPass(first - 1, last, actions);
    }

    private async Task<bool> SendOwnAsync(DbConnection connection, CancellationToken stop)
    {
        List<OutboxRow> kept = [];
        _own ??= TakeCommitted(kept);
        if (kept.Count > 0 && !await SendKeptAsync(connection, kept, stop).ConfigureAwait(false))
        {
            return false;
        }

        if (_own is not { } pass)
        {
            return true;
        }

        Delivered? result = await SendPageAsync(connection, pass, stop).ConfigureAwait(false);
        _own = result is null || pass.IsOver ? null : pass;
        if (result is null || pass.HasLeftReady)
        {
            _sweepDueMs = Math.Min(_sweepDueMs, _sweepEarliestMs);
        }

        return result?.Failure is null;
    }

    private async Task<bool> SendKeptAsync(DbConnection connection, List<OutboxRow> rows, CancellationToken stop)
    {
        Delivered result = await _delivery.SendAsync(rows, stop).ConfigureAwait(false);
        await Table.EndPageAsync(connection, result.Confirmed, result.Rejected, wasRead: false, stop)
            .ConfigureAwait(false);
        await MarkAsync(connection, rows.Where(row => !result.Confirmed.Contains(row.Seq)), stop).ConfigureAwait(false);
        Log(result);
        return result.Failure is null;
    }

    private async Task<bool> SweepAsync(DbConnection connection, CancellationToken stop)
    {
        if (_sweep is null && NowMs >= _sweepDueMs)
        {
            (_sweepDueMs, _wastedMs) = (NowMs + SweepMs, 0);
            _sweep = await BeginSweepAsync(connection, stop).ConfigureAwait(false);
        }

        if (_sweep is not { } pass)
        {
            return true;
        }

        long start = Database.Time.GetTimestamp();
        Delivered? result = await SendPageAsync(connection, pass, stop).ConfigureAwait(false);
        if (result is { Confirmed.Count: 0 } && !pass.IsOver)
        {
            _wastedMs += (long)Database.Time.GetElapsedTime(start).TotalMilliseconds;
        }

        _whyUnproven = pass.WhyUnproven ?? (pass.IsOver ? null : _whyUnproven);
        if (result is null || pass.IsOver)
        {
            // Walking over a great many blocked or held rows takes at most a fifth of the time.
            (_sweep, _sweepEarliestMs) = (null, NowMs + Math.Clamp(4 * _wastedMs, SoonMs, SweepMsMax));
            _sweepDueMs = pass.HasLeftReady ? _sweepEarliestMs : Math.Max(_sweepDueMs, _sweepEarliestMs);
        }

        return result?.Failure is null;
    }

    /// <summary>Null if there is nothing to sweep. In an empty outbox the heartbeat replaces a poll.</summary>
    private async Task<OutboxPass?> BeginSweepAsync(DbConnection connection, CancellationToken stop)
    {
        bool exists = await Origin.ExistsAsync(connection, stop).ConfigureAwait(false);
        _started.TrySetResult();
        if (!exists)
        {
            return null;
        }

        if (Origin.IsBeatDue)
        {
            await Origin.BeatAsync(connection, _serverTimeMs, stop).ConfigureAwait(false);
            if (_isEmpty || !await Origin.ExistsAsync(connection, stop).ConfigureAwait(false))
            {
                return null;
            }
        }

        (long last, _serverTimeMs) = await Table.PollAsync(connection, stop).ConfigureAwait(false);
        if (_isEmpty = last == 0)
        {
            return null;
        }

        await Origin.RenewAsync(connection, stop).ConfigureAwait(false);
        return new OutboxPass(0, last, null);
    }

    /// <summary>Null if another process keeps the sender's lock.</summary>
    private async Task<Delivered?> SendPageAsync(DbConnection connection, OutboxPass pass, CancellationToken stop)
    {
        if (await Table.BeginPageAsync(connection, pass.After, pass.Last, stop).ConfigureAwait(false) is not { } page)
        {
            return null;
        }

        Func<OutboxRow, bool> isReady = row => (row.IsDue || row.Attempts == 0) && pass.IsOfCommitted(row);
        if (pass.IsSweep)
        {
            HashSet<string> held =
                await Origin.HeldAsync(connection, page.Select(row => row.Origin), stop).ConfigureAwait(false);
            bool IsFree(OutboxRow row) => row.IsDue && !held.Contains(row.Origin) && !WrittenMessages.IsReserved(row);
            Dictionary<string, string> unfinished =
                await _unfinished.FindAsync(page.FindAll(IsFree), stop).ConfigureAwait(false);
            isReady = row => IsFree(row) && !unfinished.ContainsKey(row.Action);
            pass.WhyUnproven ??= page.Select(row => unfinished.GetValueOrDefault(row.Action)).OfType<string>()
                .FirstOrDefault();
        }

        HashSet<long> blocked = await Table.KeysBetweenAsync(
            connection, [.. page.Where(isReady).Select(row => row.KeyHash).OfType<long>()],
            pass.FirstPredecessorOf(page), pass.After, stop).ConfigureAwait(false);
        List<OutboxRow> chosen = pass.Choose(page, blocked, isReady), fitting = OutboxPass.Fitting(chosen);
        await Table.ReadBodiesAsync(connection, fitting, stop).ConfigureAwait(false);
        fitting.RemoveAll(row => row.Body is null); // discarded or sent since the page was read
        Delivered result = await _delivery.SendAsync(fitting, stop).ConfigureAwait(false);

        // A new row that only waits for its key is not worth a statement, if a scan can prove it.
        bool NeedsMark(OutboxRow row) => isReady(row) && !result.Confirmed.Contains(row.Seq)
            && (result.Failure is not null || row.AgeMs >= SweepMs
                || OutboxAction.Parse(row.Action)?.Has(OutboxAction.InLog) == true);
        await MarkAsync(connection, page.Where(NeedsMark), stop).ConfigureAwait(false);
        await Table.EndPageAsync(connection, result.Confirmed, result.Rejected, wasRead: true, stop)
            .ConfigureAwait(false);
        pass.Advance(page, chosen, result);
        Log(result);
        return result;
    }

    private void Log(Delivered result)
    {
        bool hasAnswered = result.Confirmed.Count > 0 || result.Rejected.Exists(one => one.Thrown is null);
        Exception? thrown = hasAnswered ? null : result.Rejected.Find(one => one.Row.Attempts == 0)?.Thrown;
        if ((result.Failure ?? thrown) is { } failure)
        {
            bool isNew = SenderFailure is null;
            SenderFailure = Printable.Clause(failure.Message);
            if (isNew)
            {
                MessagingLog.SenderFailing(_logger, SenderFailure, failure);
            }
        }
        else if (SenderFailure is not null && hasAnswered)
        {
            SenderFailure = null;
            MessagingLog.SenderWorks(_logger);
        }

        if (result.Rejected.FindAll(one => one.Row.Attempts == 0) is [var first, ..] rejected)
        {
            MessagingLog.MessagesRejected(_logger, rejected.Count, Printable.Of(first.Row.Id), Printable.Of(first.Why));
        }

        if (result.Rejected.FindAll(one => one.Row.Attempts + 1 == OutboxTable.AttemptsMax) is [var one, ..] dead)
        {
            MessagingLog.DeadLetters(_logger, dead.Count, Printable.Of(one.Row.Id), Printable.Of(one.Why));
        }
    }
}
