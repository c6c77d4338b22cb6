using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using Ccr.Client;
using Ccr.Databases.Messages;
using Ccr.Messaging;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Messaging.Jobs;

/// <summary>Decides which message runs when in this process, and keeps the results until they are stored.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The token sources have no timer and no wait handle.")]
internal sealed class JobWorkers(TimeProvider time)
{
    /// <summary>A message that two crashes have met runs alone, so that the next one counts only against it.</summary>
    private const int ClaimsOfSuspect = 2;

    /// <summary>The bounds of the rows in memory. The table has the others.</summary>
    private const int OfferedMax = 1_000, CommittedMax = 100_000;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(30), AbortTimeout = TimeSpan.FromSeconds(4);

    private readonly Lock _lock = new();
    private readonly Channel<bool> _wake = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private readonly CancellationTokenSource _closing = new(), _aborting = new();
    private readonly TaskCompletionSource _idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Dictionary<string, Lane> _byName = [];
    private readonly Queue<JobRow> _committed = [];
    private readonly List<JobFailure> _failures = [];
    private readonly HashSet<long> _finishedKeys = [];

    /// <summary>The rows that are offered or running, or whose failure is not stored yet.</summary>
    private readonly HashSet<long> _busy = [];
    private int _working;
    private bool _isClosed, _hasSuspect;

    /// <summary>The lane whose suspect waits for the other handlers to end.</summary>
    private Lane? _draining;

    public Lane[] Lanes { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); } = [];

    /// <summary>True from the start of the handlers until they have stopped.</summary>
    public bool IsOpen { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    public bool HasResults => Locked(() => _committed.Count + _failures.Count + _finishedKeys.Count > 0);

    public string? WhyWaiting => Locked(() => Lanes.Select(lane => lane.WhyDown is { } why
        ? $"The handler of {Printable.Of(lane.Run.Subject)} waits: {Printable.Clause(why)}"
        : lane.Run.WhyProviderDown).OfType<string>().FirstOrDefault());

    private long NowMs => time.NowMs();

    public Lane[] Open(JobRun[] runs)
    {
        lock (_lock)
        {
            Lanes = _isClosed ? [] : Array.ConvertAll(runs, run => _byName[run.Lane] = new Lane(run, _lock, time));
            IsOpen = !_isClosed;
        }

        Wake();
        return Lanes;
    }

    /// <summary>Starts no further message.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            Array.ForEach(Lanes, StartOffered);
            NoteIdle();
        }

        _ = _closing.CancelAsync();
    }

    public async Task StopAsync(CancellationToken hurry)
    {
        Close();
        await _idle.Task.WaitAsync(StopTimeout, time, hurry).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _aborting.CancelAsync().ConfigureAwait(false);
        await _idle.Task.WaitAsync(AbortTimeout, time, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        IsOpen = false;
    }

    public void Wake() => _wake.Writer.TryWrite(true);

    /// <summary>Waits until there is something to store or to claim, or until the given time.</summary>
    public async Task WaitAsync(long untilMs, CancellationToken cancel)
    {
        long waitMs = Locked(() => Lanes.Where(lane => FreeIn(lane) > 0)
            .Select(lane => lane.DueAtMs).Append(untilMs).Min()) - NowMs;
        if (waitMs > 0)
        {
            using Deadline due = new(TimeSpan.FromMilliseconds(waitMs), time, cancel);
            await ((Task)_wake.Reader.WaitToReadAsync(due.Token).AsTask())
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _wake.Reader.TryRead(out _);
    }

    /// <summary>
    /// Takes a row whose commit this process has seen. A message without a key starts from memory, unless older ones
    /// wait in the table.
    /// </summary>
    public void Offer(JobRow row)
    {
        lock (_lock)
        {
            if (row is { KeyHash: null, DueMs: 0, Compensates: false, Body: not null }
                && _byName.GetValueOrDefault(row.Target) is { WhyDown: null, Offered.Count: < OfferedMax } lane
                && lane.DueAtMs > NowMs && _busy.Add(row.Seq))
            {
                lane.Offered.Enqueue((row, NowMs));
                StartOffered(lane);
            }
            else
            {
                LeaveToTable(row);
            }
        }
    }

    public void NoteDue(string lane, long inMs)
    {
        lock (_lock)
        {
            if (_byName.GetValueOrDefault(lane) is { } known)
            {
                known.DueAtMs = Math.Min(known.DueAtMs, NowMs + inMs);
                Wake();
            }
        }
    }

    /// <summary>There is no table, so nothing is due.</summary>
    public void ForgetDueTimes()
    {
        lock (_lock)
        {
            Array.ForEach(Lanes, lane => lane.DueAtMs = long.MaxValue);
            _draining = null;
        }
    }

    /// <summary>Returns a page of the committed rows that do not start from memory.</summary>
    public List<JobRow> TakeCommitted()
    {
        lock (_lock)
        {
            Array.ForEach(Lanes, StartOffered);
            List<JobRow> rows = [];
            while (rows.Count < OutboxTable.PageRows && _committed.TryDequeue(out JobRow? row))
            {
                rows.Add(row);
            }

            if (_committed.Count > 0)
            {
                Wake();
            }

            return rows;
        }
    }

    public List<JobFailure> PeekFailures() => Locked(() => _failures.ToList());

    public void Stored(List<JobFailure> failures)
    {
        lock (_lock)
        {
            _failures.RemoveRange(0, failures.Count);
            _busy.ExceptWith(failures.Select(one => one.Row.Seq));
            foreach (JobFailure failure in failures.Where(one => one.PauseMs is not null))
            {
                NoteDue(failure.Row.Target, failure.PauseMs!.Value + 1);
            }
        }
    }

    public long[] TakeFinishedKeys()
    {
        lock (_lock)
        {
            long[] keys = [.. _finishedKeys];
            _finishedKeys.Clear();
            return keys;
        }
    }

    public bool IsBusyWith(JobRow row) => Locked(() => _busy.Contains(row.Seq));

    /// <summary>Returns how many rows to read for a lane. After any number but 0, EndClaim has to follow.</summary>
    public int BeginClaim(Lane lane)
    {
        lock (_lock)
        {
            if (lane.DueAtMs > NowMs || FreeIn(lane) <= 0)
            {
                return 0;
            }

            lane.DueAtMs = long.MaxValue;
            return Math.Min(FreeIn(lane) + (2 * lane.Skipped), OutboxTable.PageRows);
        }
    }

    /// <summary>Chooses the rows to claim, and keeps workers for them.</summary>
    /// <param name="lane">The rows' lane.</param>
    /// <param name="ready">The rows that may run, in order.</param>
    /// <param name="skipped">The number of other rows that were read.</param>
    /// <param name="isFull">True if more rows may be due.</param>
    public List<JobRow> Reserve(Lane lane, List<JobRow> ready, int skipped, bool isFull)
    {
        lock (_lock)
        {
            int free = FreeIn(lane);
            List<JobRow> chosen = [.. ready.TakeWhile(row => row.Claims < ClaimsOfSuspect).Take(free)];
            _draining = _draining == lane ? null : _draining;
            if (free > 0 && ready is [{ Claims: >= ClaimsOfSuspect } suspect, ..])
            {
                (chosen, _hasSuspect, _draining) = _working == 0 ? ([suspect], true, null) : (chosen, false, lane);
            }

            lane.Skipped = skipped;
            lane.DueAtMs = isFull || chosen.Count < ready.Count ? NowMs : lane.DueAtMs;
            (lane.Working, _working) = (lane.Working + chosen.Count, _working + chosen.Count);
            _busy.UnionWith(chosen.Select(row => row.Seq));
            return chosen;
        }
    }

    /// <summary>Starts the reserved rows. If the claim has failed, it may still have been stored.</summary>
    public void EndClaim(Lane lane, List<JobRow> chosen, bool isClaimed)
    {
        if (!isClaimed)
        {
            NoteDue(lane.Name, inMs: 0);
        }

        foreach (JobRow row in chosen)
        {
            if (isClaimed)
            {
                Start(lane, row);
            }
            else
            {
                End(lane, row, JobEnd.NotTried(row));
            }
        }
    }

    private T Locked<T>(Func<T> read)
    {
        lock (_lock)
        {
            return read();
        }
    }

    private int FreeIn(Lane lane) =>
        _isClosed || _hasSuspect || (_draining is { WhyDown: null } && (_draining != lane || _working > 0))
            ? 0
            : lane.Free;

    private void LeaveToTable(JobRow row)
    {
        if (_committed.Count < CommittedMax)
        {
            row.Body = null;
            _committed.Enqueue(row);
            Wake();
        }
    }

    /// <summary>Starts messages from memory while they are reserved for this process.</summary>
    private void StartOffered(Lane lane)
    {
        while (lane.Offered.TryPeek(out (JobRow Row, long AtMs) next))
        {
            if (_isClosed || lane.WhyDown is not null || NowMs - next.AtMs > JobTable.ReservedMs / 2)
            {
                _busy.Remove(next.Row.Seq);
                LeaveToTable(next.Row);
            }
            else if (FreeIn(lane) > 0)
            {
                (lane.Working, _working) = (lane.Working + 1, _working + 1);
                Start(lane, next.Row);
            }
            else
            {
                return;
            }

            lane.Offered.Dequeue();
        }
    }

    private void Start(Lane lane, JobRow row) => _ = DetachedTask.Run(async () =>
    {
        JobEnd end = await lane.Run.RunAsync(row, _aborting.Token).ConfigureAwait(false);
        if (end.Abandoned is { } hung)
        {
            _ = WatchAsync(lane, row.Id, hung);
        }

        if (End(lane, row, end))
        {
            await lane.Run.AwaitRecoveryAsync(end.Outage!, _closing.Token).ConfigureAwait(false);
            lock (_lock)
            {
                lane.SetDown(null);
            }

            Wake();
        }
    });

    /// <summary>Frees a worker. Returns true if its attempt was the first to meet an outage.</summary>
    private bool End(Lane lane, JobRow row, JobEnd end)
    {
        lock (_lock)
        {
            bool beginsOutage = end.Outage is not null && lane.WhyDown is null;
            lane.SetDown(lane.WhyDown ?? end.Outage?.Why);
            (lane.Working, _working, _hasSuspect) = (lane.Working - 1, _working - 1, false);
            lane.Duplicates += end.IsDuplicate ? 1 : 0;
            if (end.Failure is { } failure)
            {
                _failures.Add(failure);
            }
            else
            {
                _busy.Remove(row.Seq);
                _finishedKeys.UnionWith(row.KeyHash is { } key ? [key] : []);
            }

            StartOffered(lane);
            NoteIdle();
            if (end.Failure is not null || row.KeyHash is not null || row.Claims > 0 || _draining is not null
                || lane.DueAtMs != long.MaxValue)
            {
                Wake();
            }

            return beginsOutage;
        }
    }

    private void NoteIdle()
    {
        if (_isClosed && _working == 0)
        {
            _idle.TrySetResult();
        }
    }

    private async Task WatchAsync(Lane lane, string id, Task hung)
    {
        lock (_lock)
        {
            lane.Hung.Add(id);
        }

        await hung.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            lane.Hung.Remove(id);
        }
    }
}
