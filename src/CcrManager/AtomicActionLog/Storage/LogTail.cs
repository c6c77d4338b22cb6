using System.Runtime.CompilerServices;
using FASTER.core;

namespace Ccr.AtomicActionLog.Storage;

/// <summary>
/// FasterLog at the growing end of the log. Only the log's owner calls it, and with our device everything happens in
/// that thread: enqueuing from several threads while one commits was measured to hang.
/// </summary>
/// <remarks>
/// FasterLog lays the entries out, and gives each full page to the device. A force gives it the open page as far as
/// that is filled: FasterLog's own commit would wake a thread each time, for a result that nobody reads.
/// </remarks>
internal sealed unsafe class LogTail : IDisposable
{
    private const int PagesInMemory = 4;
    private const int TurnsMax = 1_000_000;
    private readonly SegmentDevice _device;
    private readonly FasterLog _log;
    private readonly LogGeometry _geometry;
    private readonly Entry _last = new();
    private long _lastAddress;

    /// <summary>Goes on at an address where a sector begins, with nothing behind it.</summary>
    internal LogTail(IDisk disk, LogFiles files, LogGeometry geometry, long address)
    {
        _device = new SegmentDevice(disk, files, geometry, address);
        _geometry = geometry;
        FasterLogSettings settings = new()
        {
            LogDevice = _device,
            LogCommitManager = new NoCommitFiles(),
            PageSize = geometry.PageOctets,
            SegmentSize = geometry.SegmentOctets,
            MemorySize = (long)geometry.PageOctets * PagesInMemory,
            MutableFraction = 0, // a page is written when the next one is begun
            LogChecksum = LogChecksumType.None,
            TryRecoverLatest = false,
        };
        _log = new FasterLog(settings);
        if (address != LogGeometry.FirstAddress)
        {
            _log.Initialize(address, address);
        }
    }

    /// <summary>Where the next entry will begin, or the next page.</summary>
    internal long Address => _log.TailAddress;

    /// <summary>Why the tail is broken.</summary>
    internal string Failure => _device.Failure ?? "FasterLog did not write what it was given.";

    /// <summary>Puts an envelope behind the others; false when the log is broken.</summary>
    internal bool TryAppend(ReadOnlyMemory<byte> envelope)
    {
        _last.Envelope = envelope;
        try
        {
            for (int turn = 0; _device.Failure is null && turn < TurnsMax; turn++)
            {
                if (_log.TryEnqueue(_last, out _lastAddress))
                {
                    return _device.Failure is null;
                }

                Thread.Yield();
            }
        }
        catch (CommitFailureException failure)
        {
            _device.Fail(failure.Message);
        }

        return false;
    }

    /// <summary>After an append: writes all entries and makes them durable; false when the log is broken.</summary>
    internal bool TryForce()
    {
        long page = _geometry.PageOf(_lastAddress);
        for (int turn = 0; _log.FlushedUntilAddress < page; turn++)
        {
            if (_device.Failure is not null || turn == TurnsMax)
            {
                return false;
            }

            Thread.Yield();
        }

        // The open page is pinned, and zero behind its last entry.
        byte* memory = _last.Place - LogGeometry.EntryHeaderOctets - (_lastAddress - page);
        long end = _lastAddress + LogGeometry.EntryOctets(_last.SerializedLength);
        _device.Write(new ReadOnlySpan<byte>(memory, _geometry.PageOctets), page, end);
        _device.Force();
        return _device.Failure is null;
    }

    /// <summary>Nothing more is appended: the last file ends with its records. False when the log is broken.</summary>
    internal bool TryTrim()
    {
        _device.Trim();
        return _device.Failure is null;
    }

    public void Dispose()
    {
        _log.Dispose();
        _device.Dispose();
    }

    /// <summary>An envelope that remembers where FasterLog has put it.</summary>
    private sealed class Entry : ILogEnqueueEntry
    {
        public ReadOnlyMemory<byte> Envelope { get; set; }

        public byte* Place { get; private set; }

        public int SerializedLength => Envelope.Length;

        public void SerializeTo(Span<byte> dest)
        {
            Envelope.Span.CopyTo(dest);
            Place = (byte*)Unsafe.AsPointer(ref dest[0]);
        }
    }
}
