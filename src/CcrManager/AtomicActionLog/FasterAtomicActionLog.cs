using System.Diagnostics.CodeAnalysis;
using Ccr.AtomicActionLog.Recovery;
using Ccr.AtomicActionLog.Storage;
using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActionLog;

/// <summary>
/// The atomic-action log on FasterLog, with our own device and our own recovery
/// (docs/internals/adr/0003-log-on-faster.md).
/// FasterLog lays the entries out and writes pages; what is durable, whole and complete is decided here (SEM-18), and
/// the log stays under its limit (SEM-19). One caller at a time owns it.
/// </summary>
internal sealed class FasterAtomicActionLog : IAtomicActionLog
{
    /// <summary>The high-water mark is forced at most so often.</summary>
    internal const int HighWaterIntervalMs = 100;

    private readonly LogFiles _files;
    private readonly LogOptions _options;
    private readonly LogGeometry _geometry;
    private readonly LogSpace _space;
    private readonly IDisposable _lock;
    private readonly HighWaterMark _mark;
    private readonly LogTail _tail;
    private readonly LogReserve _reserve;
    private readonly LiveRecords _live;
    private readonly StartsFile _starts;
    private readonly LogHistory _history;
    private readonly BerWriter _writer = new(4096);
    private List<LogContent> _recovered;
    private long _sequence;
    private long _forcedSequence;
    private long _room;
    private int _firstSegment;
    private string? _failure;
    private int _inUse;
    private bool _disposed;

    private FasterAtomicActionLog(
        LogOptions options, LogFiles files, IDisposable claim, LogIdentityFile identity, RecoveredLog found)
    {
        _options = options;
        _files = files;
        _lock = claim;
        _geometry = identity.Geometry;
        _space = new LogSpace(options.LimitBytes, _geometry);
        _live = found.Live;
        _recovered = found.Live.Snapshot();
        _sequence = found.LastSequence;
        _forcedSequence = found.LastSequence;
        _firstSegment = found.FirstSegment;
        Notices = found.Notices;
        uint epoch = found.Epoch == 0 ? options.FirstEpoch : found.Epoch + 1;
        Self = new ManagerIdentity(options.Node, identity.Log, epoch)
        {
            Start = new LogStart(options.DrawMark(), found.LastSequence + 1),
        };
        _reserve = new LogReserve(files, _geometry);
        _starts = new StartsFile(files);
        _history = new LogHistory(Self, _starts);
        HighWaterSlot? last = HighWaterMark.Read(files, identity.Log);
        _mark = HighWaterMark.Open(options.Disk, files, identity.Log, options.Time, last?.Generation ?? 0);
        _tail = new LogTail(options.Disk, files, _geometry, LogTruncation.Apply(options.Disk, files, _geometry, found));
    }

    /// <inheritdoc/>
    public ManagerIdentity Self { get; }

    /// <inheritdoc/>
    public long Position => Volatile.Read(ref _forcedSequence);

    /// <summary>What an operator should know about how the log was found, in sentences.</summary>
    public IReadOnlyList<string> Notices { get; }

    /// <inheritdoc/>
    public IReadOnlyList<LogContent> Recovered
    {
        get
        {
            List<LogContent> recovered = _recovered;
            _recovered = [];
            return recovered;
        }
    }

    /// <inheritdoc/>
    public bool IsFull => _space.IsFull(UsedOctets, _live.Octets);

    /// <summary>The bytes of the live records, and how many fill the log. Any thread may ask.</summary>
    public (long Bytes, long Limit) LiveSize => (_live.Octets, _space.LiveBytesMax);

    /// <summary>Octets that the log takes on the disk.</summary>
    public long UsedOctets => _tail.Address - _geometry.StartOf(_firstSegment);

    /// <summary>The bytes of <see cref="LogOptions.WantedRoom"/> at the last flush. Any thread may ask.</summary>
    public long Room => Volatile.Read(ref _room);

    /// <summary>The sequence number of the last record appended.</summary>
    public long LastSequence => _sequence;

    /// <summary>
    /// Opens the log of a node, making it in an empty directory. It has been read and judged, and the next epoch is
    /// durable, when this returns.
    /// </summary>
    /// <exception cref="LogFailedException">It cannot be used; the message says why and what to do.</exception>
    public static FasterAtomicActionLog Open(LogOptions options)
    {
        options.Check();
        LogFiles files = new(options.Directory, options.Disk);
        options.Disk.Prepare(files, options);
        IDisposable claim = options.Disk.Claim(files);
        try
        {
            OldCopyFile.Refuse(files);
            LogIdentityFile identity = LogDirectory.IdentityOf(files, options);
            RecoveredLog found = LogRecovery.Run(files, identity);
            if (identity.NamedFormat < LogIdentityFile.Format)
            {
                identity.Create(options.Disk, files);
            }

            return Start(new FasterAtomicActionLog(options, files, claim, identity, found));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            claim.Dispose();
            throw new LogFailedException(
                $"The log in '{files.Root}' could not be started ({Printable.Clause(failure.Message)}): check the "
                + "disk, then start again.",
                failure);
        }
        catch (LogFailedException)
        {
            claim.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public void Append(LogContent content)
    {
        Enter();
        try
        {
            if (_space.WantsCheckpoint(UsedOctets, _live.Octets))
            {
                WriteCheckpoint();
            }

            AppendRecord(content);
            _options.Appended?.Invoke(_sequence);
        }
        finally
        {
            Leave();
        }
    }

    /// <inheritdoc/>
    public void Force()
    {
        Enter();
        try
        {
            ForceRecords();
            if (_mark.Sequence < _forcedSequence
                && _options.Time.GetElapsedTime(_mark.Written).TotalMilliseconds >= HighWaterIntervalMs)
            {
                WriteHighWater(cleanStop: false);
            }

            TakeRoom();
        }
        finally
        {
            Leave();
        }
    }

    /// <inheritdoc/>
    public string? WhyOld(ManagerIdentity seen) => _history.WhyOld(seen, Position);

    /// <inheritdoc/>
    public void GiveUp(string why) => OldCopyFile.Write(_files, why);

    /// <summary>Forces what was appended and notes a clean stop, unless the log has failed; gives up the log.</summary>
    public void Dispose()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        try
        {
            if (_failure is null)
            {
                ForceRecords();
                WriteHighWater(cleanStop: _tail.TryTrim());
            }
        }
        catch (LogFailedException)
        {
            // The high-water mark does not tell of a clean stop, so the next start will.
            _failure ??= "The last flush failed.";
        }
        finally
        {
            _tail.Dispose();
            _mark.Dispose();
            _lock.Dispose();
        }
    }

    private static FasterAtomicActionLog Start(FasterAtomicActionLog log)
    {
        try
        {
            log._starts.Write(log.Self.Epoch, new KeptStart(log.Self.Start!.Value.Mark, log._sequence));
            log.AppendRecord(new EpochRecord(log.Self, LogIdentityFile.Format));
            log.ForceRecords();
            log.WriteHighWater(cleanStop: false);
            log.TakeRoom();
            return log;
        }
        catch (LogFailedException)
        {
            log.Dispose();
            throw;
        }
    }

    private void AppendRecord(LogContent content)
    {
        _writer.Reset();
        new LogRecord(Self.Log, _sequence + 1, content, _sequence - _forcedSequence).Write(_writer);
        ReadOnlyMemory<byte> envelope = _writer.WrittenMemory;
        Invariant.Holds(envelope.Length <= _geometry.EnvelopeOctetsMax, "a log record fits a page of the log");
        int octets = LogGeometry.EntryOctets(envelope.Length);
        if (!_space.Fits(UsedOctets, octets))
        {
            Fail(
                $"The log in '{_files.Root}' has reached its limit of {_options.LimitBytes} bytes, including its "
                + "reserve: restart the manager with a higher limit, then resolve the transactions that are in doubt.");
        }

        if (!_tail.TryAppend(envelope))
        {
            Fail(_tail.Failure);
        }

        _sequence++;
        _live.Apply(content, octets);
    }

    private void ForceRecords()
    {
        if (_forcedSequence == _sequence)
        {
            return;
        }

        if (!_tail.TryForce())
        {
            Fail(_tail.Failure);
        }

        Volatile.Write(ref _forcedSequence, _sequence);
    }

    private void WriteCheckpoint()
    {
        int segment = _geometry.SegmentOf(_tail.Address);
        foreach (Checkpoint part in CheckpointParts.Of(_live.Snapshot(), Self, _geometry.EnvelopeOctetsMax))
        {
            AppendRecord(part);
        }

        ForceRecords();
        WriteHighWater(cleanStop: false);
        try
        {
            for (; _firstSegment < segment; _firstSegment++)
            {
                _options.Disk.Remove(_files.Segment(_firstSegment));
            }

            _options.Disk.SyncDirectory(_files.Root);
        }
        catch (IOException failure)
        {
            Fail(failure.Message);
        }
    }

    private void TakeRoom()
    {
        try
        {
            if (_options.WantedRoom is { } wanted)
            {
                Volatile.Write(ref _room, _reserve.Take(_tail.Address, wanted(_live.Octets)));
            }
        }
        catch (IOException failure)
        {
            Fail(failure.Message);
        }
    }

    private void WriteHighWater(bool cleanStop)
    {
        try
        {
            _mark.Write(_forcedSequence, cleanStop);
        }
        catch (IOException failure)
        {
            Fail(failure.Message);
        }
    }

    [DoesNotReturn]
    private void Fail(string reason)
    {
        _failure ??= $"The transaction log of {_options.Node} in '{_files.Root}' has failed: {reason} It is unknown "
            + $"what is durable, so nothing more is written. Check the disk, then restart the {_options.Program}: it "
            + "recovers from the records on disk.";
        throw new LogFailedException(_failure);
    }

    private void Enter()
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        Invariant.Holds(Interlocked.Exchange(ref _inUse, 1) == 0, "the log has one owner at a time");
        if (_failure is not null)
        {
            Leave();
            throw new LogFailedException(_failure);
        }
    }

    private void Leave() => Volatile.Write(ref _inUse, 0);
}
