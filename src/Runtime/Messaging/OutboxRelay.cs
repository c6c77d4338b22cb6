using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;

namespace Ccr.Messaging;

/// <summary>
/// Sends the outbox's messages (ADR 0034). The messages of this process are sent right after their commit. A periodic
/// sweep finds all other messages: those of dead replicas, and those that had to wait.
/// </summary>
internal sealed class OutboxRelay
{
    /// <summary>The interval of sweeps. An idle outbox executes one statement in each interval.</summary>
    public const int SweepMs = 1_200;

    private const int SoonMs = 50, PauseMsMin = 100, PauseMsMax = 1_500, SweepMsMax = 30_000;

    /// <summary>
    /// Other replicas skip rows while their send is in flight. This time is a little longer than the send's timeout.
    /// </summary>
    private const int InFlightSeconds = 35;

    private readonly Delivery _delivery;
    private readonly UnfinishedTransactions _unfinished;
    private readonly ILogger _logger;
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CommittedMessages _committed = new();
    private readonly RelayReport _report;

    private OutboxPass? _own, _sweep, _resumed;
    private long _sweepDueMs, _sweepEarliestMs, _serverTimeMs, _wastedMs;
    private int _failures;
    private bool _isEmpty, _owesSweep;
    private string? _whyUnproven;

    public OutboxRelay(
        MessageDatabase database, string application, Delivery delivery, OutboxActions actions,
        UnfinishedTransactions unfinished, ILogger logger)
    {
        (Database, _delivery, Actions, _unfinished, _logger) = (database, delivery, actions, unfinished, logger);
        Table = new OutboxTable(database.Statements, application);
        Origin = new OutboxOrigin(database, Table, logger);
        AllKeys = (int)(Table.HashOf("") & int.MaxValue);
        _report = new RelayReport(delivery.Destinations, database.Time, logger);
        delivery.CallFinished = () => _committed.Add(null);
    }

    public MessageDatabase Database { get; }

    public OutboxActions Actions { get; }

    public OutboxTable Table { get; }

    public OutboxOrigin Origin { get; }

    /// <summary>False in a program without a broker. The relay then only keeps the origin and its heartbeat.</summary>
    public bool Sends { get; init; } = true;

    /// <summary>The number of the lock that stands for all keys of the application.</summary>
    public int AllKeys { get; }

    /// <summary>Completes after the first attempt to read the origin.</summary>
    public Task Started => _started.Task;

    /// <summary>The latest reason why this process could not send, or null.</summary>
    public string? WhyWaiting => _report.WhyWaiting ?? _whyUnproven;

    /// <summary>True while a message of this process is not sent yet.</summary>
    public bool HasOwnWork => _own is not null || !_committed.IsEmpty || OwesSweep || _delivery.IsSending;

    private long NowMs => Database.Time.NowMs();

    private Destinations Destinations => _delivery.Destinations;

    /// <summary>True if a message of this process has had to wait, and only a sweep can send it.</summary>
    private bool OwesSweep => _owesSweep || _sweep is { IsOwed: true };

    /// <summary>
    /// Queues the messages of a transaction that has committed in all databases. If the queue is full, a sweep finds
    /// them.
    /// </summary>
    public void Committed(WrittenMessages messages) => _committed.Add(messages);

    /// <summary>Runs until <paramref name="closing"/> is cancelled, and this process's own messages are sent.</summary>
    public async Task RunAsync(CancellationToken closing, CancellationToken stop)
    {
        while (!closing.IsCancellationRequested || (HasOwnWork && !stop.IsCancellationRequested))
        {
            bool isClosing = closing.IsCancellationRequested;
            _sweepDueMs = isClosing && _owesSweep ? 0 : _sweepDueMs;
            if (await TryStepAsync(sweeps: !isClosing || OwesSweep, stop).ConfigureAwait(false))
            {
                _failures = 0;
                await (!isClosing ? WaitForWorkAsync(closing)
                    : _delivery.IsSending && _own is null && !OwesSweep ? WaitForCommitAsync(SoonMs, stop)
                    : Task.CompletedTask).ConfigureAwait(false);
            }
            else if (closing.IsCancellationRequested)
            {
                return;
            }
            else
            {
                (_own, _sweep, _resumed, _sweepDueMs, _sweepEarliestMs) = (null, null, null, 0, 0);
                await Database.Time.DelayAsync(Math.Min(PauseMsMin << Math.Min(_failures++, 5), PauseMsMax), closing)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private Task WaitForWorkAsync(CancellationToken closing) => (_own ?? _sweep ?? _resumed) is null
        ? WaitForCommitAsync(Math.Min(_sweepDueMs, Destinations.NextResumeMs) - NowMs, closing)
        : Task.CompletedTask;

    private async Task WaitForCommitAsync(long limitMs, CancellationToken cancel)
    {
        if (_committed.IsEmpty && limitMs > 0)
        {
            using Deadline due = new(TimeSpan.FromMilliseconds(limitMs), Database.Time, cancel);
            await _committed.WaitAsync(due.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Sends one page of the sweep, and one page of this process's commits, so that neither starves.</summary>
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

            // The first failure is not logged, because it may be only a broken connection. Nor is a missing database,
            // which a migration may still create.
            if (_failures == 1 && !stop.IsCancellationRequested && !Database.Kind.Store!.IsMissing(e))
            {
                MessagingLog.TablesFailing(_logger, "outbox", Database.Name, e.Message);
            }

            return false;
        }
    }

    private async Task<bool> StepAsync(DbConnection connection, bool sweeps, CancellationToken stop)
    {
        Destinations.EndPage(); // the previous page may have failed
        await EndCallsAsync(connection, stop).ConfigureAwait(false);
        bool works = !sweeps || (await ResumeAsync(connection, stop).ConfigureAwait(false)
            && await SweepAsync(connection, stop).ConfigureAwait(false));
        if (works && await SendOwnAsync(connection, stop).ConfigureAwait(false))
        {
            await EndCallsAsync(connection, stop).ConfigureAwait(false); // a wake-up may have been consumed since
            return true;
        }

        // The broker is down. Mark this process's rows as finished now. When the broker is back, no process may be left
        // that can prove that their transactions have finished.
        OutboxPass? pass = _own ?? _committed.Take(kept: null);
        while (pass is { IsOver: false } && await ReadAsync(connection, pass, stop).ConfigureAwait(false) is { } page)
        {
            await MarkAsync(connection, page.Where(pass.IsJustCommitted), stop).ConfigureAwait(false);
            await Table.EndPageAsync(connection, [], [], wasRead: true, stop).ConfigureAwait(false);
            pass.Advance(page, [], new Delivered());
        }

        return false;
    }

    /// <summary>Marks the rows' transactions as finished, so that any replica can send these rows.</summary>
    private Task MarkAsync(DbConnection connection, IEnumerable<OutboxRow> finished, CancellationToken stop) =>
        Table.MarkFinishedAsync(connection, [.. finished.Where(row => row.Action.Length > 0)], stop);

    private Task<List<OutboxRow>?> ReadAsync(DbConnection connection, OutboxPass pass, CancellationToken stop) =>
        Table.BeginPageAsync(connection, pass.After, pass.Last, pass.PageRows, stop);

    /// <summary>Stores the result of sending some rows, and commits.</summary>
    private async Task EndAsync(
        DbConnection connection, IEnumerable<OutboxRow> rows, Delivered result, bool wasRead, CancellationToken stop)
    {
        DeletedKeys deleted = Origin.Deleted;
        _report.Add(result);
        if (result.HasRecovered)
        {
            (_sweep, _sweepDueMs, _sweepEarliestMs, _owesSweep) = (null, 0, 0, true);
        }

        await Table.PostponeAsync(connection, result.InFlight, InFlightSeconds, stop).ConfigureAwait(false);
        if (wasRead || result.Confirmed.Count + result.Rejected.Count > 0)
        {
            await Table.EndPageAsync(connection, result.Confirmed, result.Rejected, wasRead, stop)
                .ConfigureAwait(false);
        }

        deleted.Add(rows.Where(row => result.Confirmed.Contains(row.Seq)));
    }

    /// <summary>Stores the results of the calls that have outlasted their pages.</summary>
    private async Task EndCallsAsync(DbConnection connection, CancellationToken stop)
    {
        while (await _delivery.TakeFinishedAsync().ConfigureAwait(false) is var (rows, result))
        {
            await EndAsync(connection, rows, result, wasRead: false, stop).ConfigureAwait(false);
            await Table.PostponeAsync(connection, result.Untried(rows), 0, stop).ConfigureAwait(false);
            _owesSweep |= result.Confirmed.Count > 0;
        }
    }

    private async Task<bool> SendOwnAsync(DbConnection connection, CancellationToken stop)
    {
        List<OutboxRow> kept = [];
        _own ??= _committed.Take(kept);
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
            (_sweepDueMs, _owesSweep) = (Math.Min(_sweepDueMs, _sweepEarliestMs), true);
        }

        return result?.Failure is null;
    }

    private async Task<bool> SendKeptAsync(DbConnection connection, List<OutboxRow> rows, CancellationToken stop)
    {
        Delivered result = await _delivery.SendAsync(rows.FindAll(row => Destinations.Admit(row, false)), stop)
            .ConfigureAwait(false);
        await EndAsync(connection, rows, result, wasRead: false, stop).ConfigureAwait(false);
        OutboxRow[] next =
            [.. result.Untried(rows).Where(row => result.Failure is null && !Destinations.IsWaiting(row))];
        _committed.Return(next);
        await MarkAsync(connection, rows.Where(row => !result.Confirmed.Contains(row.Seq)).Except(next), stop)
            .ConfigureAwait(false);
        return result.Failure is null;
    }

    /// <summary>Resumes a destination whose wait has ended at once, without waiting for a sweep.</summary>
    private async Task<bool> ResumeAsync(DbConnection connection, CancellationToken stop)
    {
        if (Destinations.TakeResume() is { } seq)
        {
            _resumed = new OutboxPass(seq - 1, long.MaxValue, null) { IsResumed = true };
        }

        if (_resumed is not { } pass || !await Origin.ExistsAsync(connection, stop).ConfigureAwait(false))
        {
            _resumed = null;
            return true;
        }

        await Origin.RenewAsync(connection, stop).ConfigureAwait(false);
        Delivered? result = await SendPageAsync(connection, pass, stop).ConfigureAwait(false);
        _resumed = result is { Confirmed.Count: > 0, HasRecovered: false } && !pass.IsOver ? pass : null;
        return result?.Failure is null;
    }

    private async Task<bool> SweepAsync(DbConnection connection, CancellationToken stop)
    {
        if (_sweep is null && NowMs >= _sweepDueMs)
        {
            (_sweepDueMs, _wastedMs) = (NowMs + SweepMs, 0);
            _sweep = await BeginSweepAsync(connection, stop).ConfigureAwait(false);
            _owesSweep = false;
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
        if (_sweep is not null && (result is null || pass.IsOver))
        {
            _owesSweep |= pass.IsOwed && (result is null || (pass.HasLeftReady && pass.HasSent));

            // Scanning many blocked or held rows takes at most a fifth of the time.
            (_sweep, _sweepEarliestMs) = (null, NowMs + Math.Clamp(4 * _wastedMs, SoonMs, SweepMsMax));
            _sweepDueMs = pass.HasLeftReady ? _sweepEarliestMs : Math.Max(_sweepDueMs, _sweepEarliestMs);
        }

        return result?.Failure is null;
    }

    /// <summary>
    /// Begins a sweep. Returns null if there is nothing to sweep. In an empty outbox the heartbeat replaces a poll.
    /// </summary>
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
            if ((_isEmpty && !_owesSweep) || !await Origin.ExistsAsync(connection, stop).ConfigureAwait(false))
            {
                return null;
            }
        }

        (long last, _serverTimeMs) = await Table.PollAsync(connection, stop).ConfigureAwait(false);
        if (_isEmpty = last == 0 || !Sends)
        {
            return null;
        }

        await Origin.RenewAsync(connection, stop).ConfigureAwait(false);
        return new OutboxPass(0, last, null) { IsOwed = _owesSweep };
    }

    /// <summary>Reads and sends one page. Returns null if another process holds the sender's lock.</summary>
    private async Task<Delivered?> SendPageAsync(DbConnection connection, OutboxPass pass, CancellationToken stop)
    {
        if (await ReadAsync(connection, pass, stop).ConfigureAwait(false) is not { } page)
        {
            return null;
        }

        Func<OutboxRow, bool> isReady = row => (row.IsDue || row.Attempts == 0) && pass.IsJustCommitted(row);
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

        HashSet<long> keys = [.. page.Where(isReady).Select(row => row.KeyHash).OfType<long>()];
        long first = Math.Max(pass.FirstPredecessorOf(page), keys.Select(Origin.Deleted.LastOf).DefaultIfEmpty().Min());
        HashSet<long> blocked =
            await Table.KeysBetweenAsync(connection, keys, first, pass.After, stop).ConfigureAwait(false);
        List<OutboxRow> chosen = pass.Choose(page, blocked, isReady, Destinations);
        List<OutboxRow> fitting = OutboxPass.Fitting(chosen);
        await Table.ReadBodiesAsync(connection, fitting, stop).ConfigureAwait(false);
        fitting.RemoveAll(row => row.Body is null); // discarded or sent since the page was read

        // A sweep can read a row while its writer still waits for the standbys.
        await (pass.IsSweep && fitting.Count > 0 ? Database.Application.Standbys : null)
            .AwaitIfAnyAsync(connection, stop).ConfigureAwait(false);
        Delivered result = await _delivery.SendAsync(fitting, stop).ConfigureAwait(false);

        // Marking costs a statement. So a new row that only waits for its key is not marked, if a scan of the databases
        // can prove that its transaction has finished.
        List<OutboxRow> marked = page.FindAll(row => isReady(row) && !result.Confirmed.Contains(row.Seq)
            && (result.Failure is not null || Destinations.IsWaiting(row) || row.AgeMs >= SweepMs
                || OutboxAction.Parse(row.Action)?.Has(OutboxAction.InLog) == true));
        pass.HasLeftReady |= !pass.IsSweep && result.Untried(marked).Any(row => !Destinations.IsWaiting(row));
        await MarkAsync(connection, marked, stop).ConfigureAwait(false);
        await EndAsync(connection, fitting, result, wasRead: true, stop).ConfigureAwait(false);
        pass.Advance(page, chosen, result);
        return result;
    }
}
