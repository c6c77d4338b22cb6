namespace Ccr.AtomicActionLog.Storage;

/// <summary>
/// Takes disk space ahead of the log's end, by filling segments with zeros. Unlike <c>fallocate</c>, that also works
/// on NFS and FUSE. Recovery skips the zeros.
/// </summary>
internal sealed class LogReserve(LogFiles files, LogGeometry geometry)
{
    private long _until;

    /// <summary>Takes as much of the wanted room as the disk has, and returns the room that there is now.</summary>
    /// <param name="end">The log's end. All before it is flushed.</param>
    /// <param name="wanted">Bytes.</param>
    /// <exception cref="IOException">The directory could not be flushed.</exception>
    internal long Take(long end, long wanted)
    {
        _until = Math.Max(_until, LogGeometry.SectorAtOrAfter(end));
        while (_until - end < wanted && TryFill(geometry.SegmentOf(_until)))
        {
            _until = geometry.StartOf(geometry.SegmentOf(_until) + 1);
        }

        return _until - end;
    }

    private bool TryFill(int segment)
    {
        string path = files.Segment(segment);
        long offset = _until - geometry.StartOf(segment);
        try
        {
            using IDiskFile file = files.Disk.Open(path);
            file.Write(new byte[geometry.SegmentOctets - offset], offset);
            file.Sync();
            return true;
        }
        catch (IOException)
        {
            return false; // only zeros are lost
        }
        finally
        {
            // The device flushes only the names of the files that it has created itself.
            files.Disk.SyncDirectory(files.Root);
        }
    }
}
