using System.Collections.Concurrent;
using Ccr.CcrManager;

namespace Ccr.Resources.Databases;

/// <summary>
/// Raises the heartbeat counters of this process's slots about once a second, and reads the rows of all slots.
/// </summary>
internal sealed class SqlHeartbeat(StoreDatabases databases, SlotTable table, StoreReports reports, TimeProvider time)
    : StoreHeartbeat(time, TimeSpan.FromMilliseconds(IntervalMs), TimeSpan.FromMilliseconds(RetryMs), new()),
    IAsyncDisposable
{
    /// <summary>MySQL needs two statements for a heartbeat, and an idle replica stays below three a second.</summary>
    private const int IntervalMs = 1_200;
    private const int RetryMs = 500;

    private const string Exclusive = "The database is being dropped, renamed or copied.";

    /// <summary>Behind a pooler the server can change without a new connection.</summary>
    private const int BeatsPerOrigin = 20;

    public static readonly TimeSpan DownAfter = TimeSpan.FromSeconds(5);

    private readonly TimeProvider _time = time;
    private readonly ConcurrentDictionary<SqlSlot, bool> _held = [];
    private readonly CancellationTokenSource _stopping = new();
    private volatile FailureDetector _seen = FailureDetector.AtStart;
    private volatile bool _hasSeenNoOrphan;
    private int _beats, _oldCopyEvidenceCount;

    /// <summary>What the latest heartbeats have shown.</summary>
    public FailureDetector Seen => _seen;

    public FailoverCheck Failover { get; } = new(table, databases.StoreSql, reports);

    /// <summary>True when each slot was free at the last heartbeat, or had a living owner.</summary>
    public bool HasSeenNoOrphan => _hasSeenNoOrphan;

    /// <summary>True from evidence of an old copy until all slots are marked. Nothing may be taken meanwhile.</summary>
    public bool HasPendingOldCopyMark => Volatile.Read(ref _oldCopyEvidenceCount) > 0;

    public void Add(SqlSlot slot) => _held[slot] = true;

    public void Remove(SqlSlot slot) => _held.TryRemove(slot, out _);

    public bool Holds(string node) => _held.Any(one => one.Key.Node == node);

    /// <summary>Records that the store has lost a write. It may then have lost records of any slot (SEM-6).</summary>
    /// <param name="evidence">The text to report, or null to report nothing.</param>
    public void SawOldCopy(string? evidence)
    {
        Interlocked.Increment(ref _oldCopyEvidenceCount);
        Failover.Forget();
        if (evidence is not null)
        {
            reports.OldCopy(evidence);
        }
    }

    /// <summary>
    /// Checks the store. While a transaction waits for it, the store's tables are created even in an empty database.
    /// </summary>
    public override async Task CheckAsync(bool isNeeded = false)
    {
        databases.AddWaiting(isNeeded ? 1 : 0);
        await base.CheckAsync(isNeeded).ConfigureAwait(false);
        databases.AddWaiting(isNeeded ? -1 : 0);
    }

    /// <summary>
    /// Marks all slots after <see cref="SawOldCopy"/>. Returns false if there was no evidence of an old copy.
    /// </summary>
    public bool MarkSlotsAsOldCopy(CancellationToken cancel)
    {
        int evidenceCount = Volatile.Read(ref _oldCopyEvidenceCount);
        if (evidenceCount > 0)
        {
            table.DistrustAll(cancel);
            Interlocked.CompareExchange(ref _oldCopyEvidenceCount, 0, evidenceCount);
        }

        return evidenceCount > 0;
    }

    public ValueTask DisposeAsync() => new(Task.WhenAll(StopAsync(), _stopping.CancelAsync()));

    /// <summary>
    /// Confirms the slots by a read instead of a heartbeat, because the number of heartbeats measures time.
    /// </summary>
    protected override bool TryConfirm()
    {
        if (Failure is not null)
        {
            return false;
        }

        try
        {
            SqlSlot[] held = [.. _held.Keys.Where(one => !one.IsLost)];
            List<long> marks = table.Marks(_stopping.Token);
            Status = Status with { NeedsRecheck = !held.All(one => marks.Contains(one.Mark)) };
        }
        catch (IOException e) when (e.InnerException is TimeoutException)
        {
            Status = Failed(e);
            return true; // a heartbeat would keep the callers waiting once more
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            Status = Interrupted();
        }

        return !Status.NeedsRecheck;
    }

    protected override void Send()
    {
        bool wasUp = Status is { AnsweredAt: not null, Failure: null };
        try
        {
            Beat(_stopping.Token);
        }
        catch (Exception e) when (wasUp && e.InnerException is not (TimeoutException or OperationCanceledException))
        {
            Status = Interrupted();
            Beat(_stopping.Token); // only the connection may have been broken
        }
    }

    protected override StoreStatus Failed(IOException failure)
    {
        if (Failure is null)
        {
            reports.Down(failure.Message);
        }

        _held.Keys.Where(one => IsClosing || one.IsClosing).ToList().ForEach(slot => slot.StopWaiting());
        Exception cause = failure.InnerException ?? failure;
        return Interrupted() with
        {
            Failure = failure,
            IsMissing = cause is StoreMissingException || databases.StoreSql.IsMissing(cause),
            Denial = cause as StoreDeniedException,
        };
    }

    private StoreStatus Interrupted()
    {
        Failover.Interrupted();
        (_seen, _beats) = (FailureDetector.AfterFailure, 0);
        return Status with { NeedsRecheck = true };
    }

    private void Beat(CancellationToken stop)
    {
        if (_beats++ % BeatsPerOrigin == 0)
        {
            table.ReadOrigin(isHeartbeat: true, stop);
        }

        (SqlSlot Slot, long Position, long Filled)[] own =
            [.. _held.Select(one => (one.Key, one.Key.Position, one.Key.LastFilled))];
        string started = table.Server.Started;
        long sentAt = _time.GetTimestamp();
        List<SlotRow> rows = table.Beat([.. own.Select(one => (one.Slot.Node, one.Slot.Mark))], stop);
        if (table.Server.IsExclusive)
        {
            table.Dispose(); // a new connection waits until that statement has ended
            throw new IOException(Exclusive, new StoreMissingException(Exclusive));
        }

        if (started.Length > 0 && table.Server.Started != started)
        {
            table.ReadOrigin(isHeartbeat: true, stop);
        }

        if (Failure is not null) // this comes first, because a lost slot may still query the outcome of its last batch
        {
            reports.Up();
            Status = new StoreStatus(Status.AnsweredAt, NeedsRecheck: true);
        }

        foreach ((SqlSlot slot, long position, long filled) in own)
        {
            slot.Check(rows.Find(row => row.Node == slot.Node), position, filled, stop);
        }

        SlotRow[] raised = [.. rows.Where(row => own.Any(one => one.Slot.Mark == row.Mark && !one.Slot.IsLost))];

        // After a pause of this process, the response may be older than a takeover.
        long now = _time.GetTimestamp();
        Status = new StoreStatus(now, NeedsRecheck: _time.GetElapsedTime(sentAt, now) > DownAfter);
        if (MarkSlotsAsOldCopy(stop))
        {
            _seen = FailureDetector.AfterFailure;
            return;
        }

        _seen = _seen.With(rows);
        _hasSeenNoOrphan = rows.TrueForAll(
            row => row.Status == SlotRow.Free || (row.Status == SlotRow.Taken && !_seen.IsOverdue(row)));
        Failover.OnHeartbeat(rows, raised, stop);
    }
}
