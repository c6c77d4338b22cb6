using System.Collections.Concurrent;
using System.Diagnostics;

namespace Ccr.Resources.Databases;

/// <summary>A thread that raises the beat of this process's slots about once a second, and reads all.</summary>
internal sealed class Heartbeat(SlotTable table, StoreReports reports) : IAsyncDisposable
{
    /// <summary>MySQL needs two statements for a heartbeat, and an idle replica stays below three a second.</summary>
    private const int IntervalMs = 1_200;
    private const int RetryMs = 500;

    private const string Exclusive = "The database is being dropped, renamed or copied.";

    /// <summary>Behind a pooler the server can change without a new connection.</summary>
    private const int BeatsPerOrigin = 20;

    public static readonly TimeSpan DownAfter = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<SqlSlot, bool> _held = [];
    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _wake = new(0);
    private readonly FailoverCheck _failover = new(table, reports);
    private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Suspicion _seen = Suspicion.AtStart;
    private volatile IOException? _failure;
    private volatile bool _isClosing, _isUnsure, _isAlone;
    private TaskCompletionSource? _asked;
    private Task _running = Task.CompletedTask;
    private long _answeredAt;
    private int _beats, _signs;

    /// <summary>What the latest heartbeats have shown.</summary>
    public Suspicion Seen => _seen;

    /// <summary>Ends when the first heartbeat has succeeded or failed.</summary>
    public Task First => _first.Task;

    /// <summary>Why the last heartbeat failed, or null.</summary>
    public IOException? Failure => _failure;

    /// <summary>True when no heartbeat has succeeded for some seconds: others may take over now.</summary>
    public bool IsDown => Silence > DownAfter;

    /// <summary>The time since the last heartbeat that has succeeded.</summary>
    public TimeSpan Silence =>
        Volatile.Read(ref _answeredAt) is not 0 and long at ? Stopwatch.GetElapsedTime(at) : TimeSpan.MaxValue;

    /// <summary>True from any error until the next heartbeat has checked the slots.</summary>
    public bool IsUnsure => _isUnsure;

    /// <summary>True until the program begins its first transaction, where it says so.</summary>
    public bool IsUnused { get; set; }

    /// <summary>True when neither this process nor another one can have had a transaction in the store.</summary>
    public bool HasSeenNoWork => IsUnused && _isAlone;

    /// <summary>Called on the heartbeat's thread after each heartbeat.</summary>
    public Action? AfterBeat { get; set; }

    /// <summary>True from a sign of an old copy until all slots are marked. Nothing may be taken meanwhile.</summary>
    public bool HasUnsavedSign => Volatile.Read(ref _signs) > 0;

    public void Start() => _running = Task.Factory.StartNew(
        Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public void Add(SqlSlot slot) => _held[slot] = true;

    public void Remove(SqlSlot slot) => _held.TryRemove(slot, out _);

    public bool Holds(string node) => _held.Any(one => one.Key.Node == node);

    /// <summary>The store has lost something, so it may have lost records of any slot (SEM-6).</summary>
    /// <param name="evidence">What is reported; null: nothing.</param>
    public void SawOldCopy(string? evidence)
    {
        Interlocked.Increment(ref _signs);
        _failover.Forget();
        if (evidence is not null)
        {
            reports.OldCopy(evidence);
        }
    }

    /// <summary>Ends when the store was asked, after this call, whether it still has this process's slots.</summary>
    public Task LookAsync()
    {
        TaskCompletionSource mine = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (Interlocked.CompareExchange(ref _asked, mine, null) is { } other)
        {
            return other.Task;
        }

        _wake.Release();
        return mine.Task;
    }

    /// <summary>Marks all slots after <see cref="SawOldCopy"/>; false when there was no sign.</summary>
    public bool SaveSigns(CancellationToken cancel)
    {
        int signs = Volatile.Read(ref _signs);
        if (signs > 0)
        {
            table.DistrustAll(cancel);
            Interlocked.CompareExchange(ref _signs, 0, signs);
        }

        return signs > 0;
    }

    /// <summary>The process is stopping: from now on no write waits for a store that is down.</summary>
    public void BeginClose() => _isClosing = true;

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        _wake.Release();
        await _running.ConfigureAwait(false);
        _wake.Dispose();
        _stopping.Dispose();
    }

    private void Run()
    {
        bool wasUp = false;
        for (long dueMs = 0; !_stopping.IsCancellationRequested;)
        {
            _wake.Wait((int)Math.Max(0, dueMs - Environment.TickCount64), CancellationToken.None);
            TaskCompletionSource? asked = Interlocked.Exchange(ref _asked, null);
            if (Environment.TickCount64 < dueMs && (asked is null || (wasUp && HasAllSlots())))
            {
                asked?.SetResult(); // no heartbeat: their number stands for time
                continue;
            }

            IOException? failure = TryBeat();
            if (failure is not null && wasUp && failure.InnerException is not TimeoutException)
            {
                failure = TryBeat(); // only the connection may have been broken
            }

            if (_stopping.IsCancellationRequested)
            {
                break;
            }

            Report(failure);
            _first.TrySetResult();
            asked?.SetResult();
            AfterBeat?.Invoke();
            wasUp = failure is null;
            dueMs = Environment.TickCount64 + (wasUp ? IntervalMs : RetryMs);
        }

        _first.TrySetResult();
    }

    private bool HasAllSlots()
    {
        try
        {
            SqlSlot[] held = [.. _held.Keys.Where(one => !one.IsLost)];
            List<long> marks = table.Marks(_stopping.Token);
            _isUnsure = !held.All(one => marks.Contains(one.Mark));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            (_seen, _beats, _isUnsure) = (Suspicion.AfterFailure, 0, true);
        }

        return !_isUnsure;
    }

    private void Report(IOException? failure)
    {
        if (failure is not null && _failure is null)
        {
            reports.Down(failure.Message);
        }
        else if (failure is null && _failure is not null)
        {
            reports.Up();
        }

        _failure = failure;
        foreach (SqlSlot slot in _held.Keys.Where(one => failure is not null && (_isClosing || one.IsClosing)))
        {
            slot.BeginClose();
        }
    }

    /// <summary>One heartbeat. The simulator calls this in place of <see cref="Start"/>.</summary>
    internal IOException? TryBeat()
    {
        try
        {
            Beat(_stopping.Token);
            return null;
        }
        catch (Exception e)
        {
            (_seen, _beats, _isUnsure) = (Suspicion.AfterFailure, 0, true);
            return e as IOException ?? new IOException(e.Message, e);
        }
    }

    private void Beat(CancellationToken stop)
    {
        if (_beats++ % BeatsPerOrigin == 0)
        {
            table.ReadOrigin(isHeartbeat: true, stop);
        }

        (SqlSlot Slot, long Position)[] own = [.. _held.Select(one => (one.Key, one.Key.Position))];
        string started = table.Server.Started;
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

        Report(null); // first: a slot that is found to be lost may still ask what became of its last batch
        foreach ((SqlSlot slot, long position) in own)
        {
            slot.Check(rows.Find(row => row.Node == slot.Node), position);
        }

        Volatile.Write(ref _answeredAt, Stopwatch.GetTimestamp());
        SlotRow[] raised = [.. rows.Where(row => own.Any(one => one.Slot.Mark == row.Mark && !one.Slot.IsLost))];
        _isAlone = rows.TrueForAll(row => row.Status == SlotRow.Free || row.Owner == table.Tag);
        _isUnsure = false;
        if (SaveSigns(stop))
        {
            _seen = Suspicion.AfterFailure;
            return;
        }

        _seen = _seen.With(rows);
        _failover.Saw(rows, raised, stop);
    }
}
