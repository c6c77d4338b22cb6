using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActionLog;

/// <summary>
/// Who writes the atomic-action log: one thread at a time. Lanes hand over batches through a bounded queue; a thread of
/// its own appends all that waits, forces once, and tells each lane how far its own records are durable (SEM-13). A
/// lane that has nothing else to do writes by itself when the log is free, which saves two changes of threads.
/// </summary>
/// <remarks>
/// The callbacks run on whoever writes: they only post, for a lane may itself be waiting for room here.
/// </remarks>
internal sealed class LogWriter : IDisposable
{
    /// <summary>Records that may wait for the log; a lane that hands over more waits for room.</summary>
    public const int QueuedRecordsMax = 65_536;

    /// <summary>The shortest idle time after which unflushed records and the high-water mark are flushed.</summary>
    public const int IdleMs = 100;

    /// <summary>So many unforced records wake the thread.</summary>
    private const int UnforcedRecordsMax = 256;

    /// <summary>A slow disk has a longer idle time, because an idle flush would delay the next forced record.</summary>
    private const int SlowFlushMs = 50, IdleFlushTimes = 8, IdleMsMax = 1_000;

    private readonly IAtomicActionLog _log;
    private readonly Action<int, long> _forced;
    private readonly Action<string> _failed;
    private readonly object _gate = new();
    private readonly Thread _thread;
    private readonly long[] _appended;
    private readonly long[] _reported;
    private List<Handed> _inbox = [];
    private List<Handed> _batch = [];
    private int _waitingForRoom;
    private long _forces;
    private long _unforced;
    private long _lastFlushMs;
    private int _idleMs = IdleMs;
    private bool _waitingForWork;
    private bool _waitsUntilIdle;
    private bool _isWriterWanted;
    private bool _writing;
    private bool _stopping;
    private bool _failedAlready;
    private bool _restless;
    private volatile bool _isFull;

    /// <summary>Starts the thread, which owns the log until <see cref="Dispose"/> has returned.</summary>
    /// <param name="log">The log; it stays the caller's to dispose of, after this writer.</param>
    /// <param name="lanes">How many lanes there are.</param>
    /// <param name="forced">Told (lane, position): the lane's records up to that position are durable.</param>
    /// <param name="failed">Told once, why: what is durable is unknown, and nothing is reported any more.</param>
    public LogWriter(IAtomicActionLog log, int lanes, Action<int, long> forced, Action<string> failed)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(lanes);
        _log = log;
        _forced = forced;
        _failed = failed;
        _appended = new long[lanes];
        _reported = new long[lanes];
        _isFull = log.IsFull;
        _thread = new Thread(Run) { Name = "ccr-log", IsBackground = true };
        _thread.Start();
    }

    /// <summary>How often it has forced what was handed over: flushes of the log's device.</summary>
    public long Forces => Volatile.Read(ref _forces);

    /// <summary>True while new actions are to be refused (SEM-19), as of the last batch.</summary>
    public bool IsFull => _isFull;

    /// <summary>Hands over a lane's next records, in their order; position 1 is its first. Waits for room.</summary>
    /// <param name="lane">The lane.</param>
    /// <param name="records">The records.</param>
    /// <param name="writes">True: this thread may write them itself, and so wait for the disk.</param>
    /// <remarks>After a failure it takes nothing and says nothing: the failure was reported once.</remarks>
    public void Hand(int lane, IReadOnlyList<(LogContent Content, bool Forced)> records, bool writes = false)
    {
        lock (_gate)
        {
            if (!WaitForRoom())
            {
                return;
            }

            bool isForced = false;
            for (int i = 0; i < records.Count; i++)
            {
                _inbox.Add(new Handed(lane, records[i].Forced, records[i].Content));
                isForced |= records[i].Forced;
            }

            if (!isForced && _waitsUntilIdle && _inbox.Count < UnforcedRecordsMax)
            {
                return; // they join the next batch, or the flush that the thread's timeout begins
            }

            if (!writes || _writing || _isWriterWanted)
            {
                WakeWriter();
                return;
            }

            TakeInbox();
        }

        Write(idle: false);
    }

    /// <summary>Hands over a lane's next records, in their order; position 1 is its first. Waits for room.</summary>
    /// <remarks>After a failure it takes nothing and says nothing: the failure was reported once.</remarks>
    public void Hand(int lane, ReadOnlySpan<(LogContent Content, bool Forced)> records)
    {
        lock (_gate)
        {
            if (WaitForRoom())
            {
                foreach ((LogContent content, bool forced) in records)
                {
                    _inbox.Add(new Handed(lane, forced, content));
                }

                WakeWriter();
            }
        }
    }

    /// <summary>Appends and forces what was handed over, reports it, and ends the thread.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _stopping = true;
            Monitor.PulseAll(_gate);
        }

        if (Thread.CurrentThread != _thread)
        {
            _thread.Join();
        }
    }

    private bool WaitForRoom()
    {
        // The writer's own thread, which may hand over from within a callback, is the one that makes room.
        while (_inbox.Count >= QueuedRecordsMax && !_stopping && !_failedAlready && Thread.CurrentThread != _thread)
        {
            _waitingForRoom++;
            Monitor.Wait(_gate);
            _waitingForRoom--;
        }

        ObjectDisposedException.ThrowIf(_stopping, this);
        return !_failedAlready;
    }

    private void WakeWriter()
    {
        _isWriterWanted = true;
        if (_waitingForWork && !_writing)
        {
            _waitingForWork = false;
            Monitor.PulseAll(_gate);
        }
    }

    private void Run()
    {
        while (Take(out bool idle))
        {
            if (!Write(idle))
            {
                return;
            }
        }
    }

    // False when there will be nothing more. An idle turn comes once after work, then the thread sleeps.
    private bool Take(out bool idle)
    {
        lock (_gate)
        {
            idle = false;
            while (_writing || (_inbox.Count == 0 && !_stopping && !_failedAlready && !idle))
            {
                (_waitingForWork, _waitsUntilIdle) = (true, _restless);
                bool rested = !Monitor.Wait(_gate, _restless ? _idleMs : Timeout.Infinite);
                idle = rested && !_isWriterWanted && !_writing;
                (_waitingForWork, _waitsUntilIdle) = (false, false);
            }

            bool last = _failedAlready || (_stopping && _inbox.Count == 0);
            idle |= last;
            if (_failedAlready || (last && !_restless))
            {
                return false;
            }

            TakeInbox();
            return true;
        }
    }

    private void TakeInbox()
    {
        (_writing, _isWriterWanted) = (true, false);
        (_inbox, _batch) = (_batch, _inbox);
        if (_waitingForRoom > 0)
        {
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Writes what was taken, reports it, and gives the log up; false when the log has failed.</summary>
    private bool Write(bool idle)
    {
        bool forced;
        long beganMs = Environment.TickCount64;
        try
        {
            forced = WriteBatch(idle);
        }
        catch (Exception failure)
        {
            Fail(failure.Message); // whatever it is: what is durable is unknown
            return false;
        }

        if (forced && !idle)
        {
            long tookMs = Environment.TickCount64 - beganMs;
            long usualMs = Math.Min(tookMs, _lastFlushMs); // one slow flush alone changes nothing
            _idleMs = usualMs < SlowFlushMs ? IdleMs : (int)Math.Min(IdleFlushTimes * usualMs, IdleMsMax);
            _lastFlushMs = tookMs;
        }

        if (forced)
        {
            Report();
        }

        lock (_gate)
        {
            bool wasRestless = _restless;
            _restless = !idle;
            _writing = false;
            if (_waitingForWork && (_isWriterWanted || _stopping || (_restless && !wasRestless)))
            {
                Monitor.PulseAll(_gate); // more has come meanwhile, or the thread has to look again after a while
            }
        }

        return true;
    }

    private bool WriteBatch(bool force)
    {
        foreach (Handed handed in _batch)
        {
            _log.Append(handed.Content);
            _appended[handed.Lane]++;
            _unforced++;
            force |= handed.Forced;
        }

        _batch.Clear();
        if (force)
        {
            _log.Force();
            Volatile.Write(ref _forces, _forces + (_unforced > 0 ? 1 : 0));
            _unforced = 0;
        }

        _isFull = _log.IsFull;
        return force;
    }

    private void Report()
    {
        for (int lane = 0; lane < _appended.Length; lane++)
        {
            if (_appended[lane] > _reported[lane])
            {
                _reported[lane] = _appended[lane];
                _forced(lane, _appended[lane]);
            }
        }
    }

    private void Fail(string reason)
    {
        lock (_gate)
        {
            _failedAlready = true;
            _writing = false;
            _inbox.Clear();
            Monitor.PulseAll(_gate);
        }

        _failed(reason);
    }

    private readonly record struct Handed(int Lane, bool Forced, LogContent Content);
}
