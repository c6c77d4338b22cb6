namespace Ccr.Artemis;

/// <summary>Reads a <see cref="CommitLog"/> after a crash, or while another process writes it.</summary>
internal sealed class CommitLogReader : IDisposable
{
    private readonly IStoreFile _file;
    private readonly List<(long Offset, CommitLogEntry Entry)> _entries = [];

    private CommitLogReader(IStoreFile file) => _file = file;

    /// <summary>Null if the journal names no log.</summary>
    /// <param name="directory">The group's.</param>
    /// <param name="state">From the journal.</param>
    /// <param name="searches">Looks at every page, so that a damaged entry does not hide the later ones.</param>
    internal static CommitLogReader? Open(IStoreDirectory directory, GroupState state, bool searches)
    {
        if (state.Agreement is not { } agreement)
        {
            return null;
        }

        CommitLogReader reader = new(directory.Open(CommitLog.FileName));
        try
        {
            reader.FindEntries(agreement, 0, searches);
            reader.FindEntries(agreement, 1, searches);
            reader._entries.Sort((one, other) => one.Entry.Number.CompareTo(other.Entry.Number));
            return reader;
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    /// <summary>The records that the journal lacks. Only the last entry can be torn, and is then left out.</summary>
    internal List<JournalRecord> RecordsAfter(long lastNumber)
    {
        bool isTorn = _entries is [.., var (offset, last)] && ContentOf(offset, last) is null;
        return [.. _entries.SkipLast(isTorn ? 1 : 0).Where(one => one.Entry.Number > lastNumber)
            .SelectMany(one => one.Entry.Records)];
    }

    /// <summary>The segments of all intact entries, including those that are no longer needed.</summary>
    internal List<SegmentBuffer> ReadSegments()
    {
        List<SegmentBuffer> segments = [];
        foreach ((long offset, CommitLogEntry entry) in Enumerable.Reverse(_entries))
        {
            ReadOnlySpan<byte> content = ContentOf(offset, entry);
            foreach ((long id, int length) in content.IsEmpty ? [] : entry.Segments)
            {
                segments.Add(new SegmentBuffer(id, length));
                segments[^1].WriteAt(0, content[..length]);
                content = content[length..];
            }
        }

        return segments;
    }

    /// <summary>
    /// The last server may have left a complete entry that is not durable. If its flush has failed, no later one writes
    /// it. So it is written again.
    /// </summary>
    internal void Flush()
    {
        if (_entries is [.., var (offset, last)])
        {
            byte[] entry = new byte[CommitLogEntry.LengthFor(last.ContentBytes)];
            _file.ReadAt(offset, entry);
            _file.WriteAt(offset, entry);
        }

        _file.Flush();
    }

    public void Dispose() => _file.Dispose();

    private void FindEntries(DirectCommitsAgreed agreement, int half, bool searches)
    {
        byte[] page = new byte[CommitLogEntry.HeaderBytes];
        for (long at = (long)half * agreement.HalfBytes, end = at + agreement.HalfBytes; at < end;)
        {
            _file.ReadAt(at, page);
            if (CommitLogEntry.Read(page, agreement.GenerationOf(half)) is { } entry)
            {
                _entries.Add((at, entry));
                at += CommitLogEntry.LengthFor(entry.ContentBytes);
            }
            else
            {
                at = searches ? at + page.Length : end;
            }
        }
    }

    private byte[]? ContentOf(long offset, CommitLogEntry entry)
    {
        byte[] content = GC.AllocateUninitializedArray<byte>(entry.ContentBytes);
        _file.ReadAt(offset + CommitLogEntry.HeaderBytes, content);
        return PageHash.Of(content) == entry.Hash ? content : null;
    }
}
