using FASTER.core;

namespace Ccr.AtomicActionLog.Storage;

/// <summary>
/// FasterLog's device: writes at once, in the caller's thread. It makes nothing durable by itself, the log's owner
/// calls <see cref="Force"/> for each force: one fdatasync, however many pages. After a failure it writes no more
/// (a second fdatasync would report success for pages that the kernel has thrown away).
/// </summary>
internal sealed unsafe class SegmentDevice : StorageDeviceBase
{
    private const uint Refused = 1;
    private const int StepsOfAPage = 32;
    private readonly IDisk _disk;
    private readonly LogFiles _files;
    private readonly LogGeometry _geometry;
    private long _written;
    private long _fileEnd;
    private IDiskFile? _open;
    private int _openSegment = -1;
    private bool _unforced;
    private bool _newNames;

    /// <summary>A device whose files end at this address.</summary>
    internal SegmentDevice(IDisk disk, LogFiles files, LogGeometry geometry, long address)
        : base(Path.Combine(files.Root, "records"), LogGeometry.SectorOctets, Devices.CAPACITY_UNSPECIFIED)
    {
        _disk = disk;
        _files = files;
        _geometry = geometry;
        _written = _fileEnd = address;
    }

    /// <summary>Why this device writes no more, or null.</summary>
    internal string? Failure { get; private set; }

    /// <inheritdoc/>
    public override void WriteAsync(
        IntPtr sourceAddress,
        int segmentId,
        ulong destinationAddress,
        uint numBytesToWrite,
        DeviceIOCompletionCallback callback,
        object context)
    {
        long address = _geometry.StartOf(segmentId) + (long)destinationAddress;
        Write(new ReadOnlySpan<byte>((byte*)sourceAddress, (int)numBytesToWrite), address, address + numBytesToWrite);
        callback(Failure is null ? 0 : Refused, Failure is null ? numBytesToWrite : 0, context);
    }

    /// <summary>Recovery reads the segments itself, so FasterLog has nothing to read.</summary>
    public override void ReadAsync(
        int segmentId,
        ulong sourceAddress,
        IntPtr destinationAddress,
        uint readLength,
        DeviceIOCompletionCallback callback,
        object context) => callback(Refused, 0, context);

    /// <summary>Segments are removed by the log's owner, never by FasterLog's own threads.</summary>
    public override void RemoveSegmentAsync(int segment, AsyncCallback callback, IAsyncResult result) =>
        callback(result);

    /// <inheritdoc/>
    public override void Dispose()
    {
        _open?.Dispose();
        _open = null;
    }

    /// <summary>Writes those sectors of a page that have something new, or sets <see cref="Failure"/>.</summary>
    /// <param name="sectors">The sectors of a page, up to its end.</param>
    /// <param name="address">Where the first begins.</param>
    /// <param name="end">Where their entries end; zeros follow.</param>
    internal void Write(ReadOnlySpan<byte> sectors, long address, long end)
    {
        try
        {
            if (Failure is null && end > _written)
            {
                long from = LogGeometry.SectorOf(_written);
                long until = WithZerosAhead(LogGeometry.SectorAtOrAfter(end));
                WriteAt(sectors[(int)(from - address)..(int)(until - address)], from);
                _fileEnd = Math.Max(_fileEnd, until);
                _written = end;
            }
        }
        catch (IOException failure)
        {
            Failure = failure.Message;
        }
    }

    /// <summary>Cuts the zeros behind the last record off, or sets <see cref="Failure"/>.</summary>
    internal void Trim()
    {
        long end = LogGeometry.SectorAtOrAfter(_written);
        try
        {
            if (Failure is null && _fileEnd > end)
            {
                _open!.SetLength(end - _geometry.StartOf(_openSegment));
                _fileEnd = end;
            }
        }
        catch (IOException failure)
        {
            Failure = failure.Message;
        }
    }

    /// <summary>Makes all that was written durable, or sets <see cref="Failure"/>.</summary>
    internal void Force()
    {
        try
        {
            if (Failure is null)
            {
                ForceUnchecked();
            }
        }
        catch (IOException failure)
        {
            Failure = failure.Message;
        }
    }

    /// <summary>Notes a failure of the log's other files, so that nothing is written any more.</summary>
    internal void Fail(string reason) => Failure ??= reason;

    private void WriteAt(ReadOnlySpan<byte> octets, long address)
    {
        // A page is durable before the next is begun, so that a stop of the machine leaves no hole between pages.
        ForceUnchecked();
        int segment = _geometry.SegmentOf(address);
        if (segment != _openSegment)
        {
            _open?.Dispose();
            _open = null;
            string path = _files.Segment(segment);
            _newNames |= !_disk.Exists(path);
            _open = _disk.Open(path);
            _openSegment = segment;
        }

        _unforced = true;
        _open!.Write(octets, address - _geometry.StartOf(segment));
    }

    // The force of a file that has grown writes the file system's journal too, so it grows seldom. A page's last sector
    // gets no zeros: a reader beside us knows an open page by its being short.
    private long WithZerosAhead(long end)
    {
        long room = _geometry.PageOf(end - 1) + _geometry.PageOctets - LogGeometry.SectorOctets - end;
        long step = LogGeometry.SectorAtOrAfter(_geometry.PageOctets / StepsOfAPage);
        return end <= _fileEnd ? end : end + Math.Clamp(room, 0, step);
    }

    private void ForceUnchecked()
    {
        if (_unforced)
        {
            _open!.Sync();
            _unforced = false;
        }

        if (_newNames)
        {
            _disk.SyncDirectory(_files.Root);
            _newNames = false;
        }
    }
}
