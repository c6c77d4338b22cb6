using System.Buffers;
using System.Security.Cryptography;

namespace Ccr.Artemis;

/// <summary>
/// A preallocated file in which one write and one flush commit a small checkpoint. Its two halves are filled in turn.
/// Only entries of the generation that the journal names for a half are valid, so a new generation empties that half.
/// <see cref="GroupStore"/> serializes all calls.
/// </summary>
internal sealed class CommitLog(IStoreFile file, int halfBytes) : IDisposable
{
    internal const string FileName = "commit-log";
    internal const int DefaultHalfBytes = 16 << 20;

    private readonly List<SegmentBuffer>[] _segments = [[], []];
    private readonly long[] _used = new long[2];
    private int _active;

    /// <summary>Set when the state of the file, or of the journal's reference to it, is unknown.</summary>
    internal bool IsSealed { get; set; }

    /// <summary>The half to empty now. Until now, most of its segments could still be compacted away.</summary>
    internal int? HalfToEmpty => _used[1 - _active] > 0 && _used[_active] > halfBytes / 2 ? 1 - _active : null;

    /// <summary>Unpredictable, so that nothing in a program's memory can pass for an entry.</summary>
    internal static long NewGeneration() => BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long)));

    /// <summary>Writes every block, because the first write to a block would need a flush of metadata too.</summary>
    internal static void Allocate(IStoreDirectory directory, int halfBytes)
    {
        using IStoreFile file =
            directory.List().Contains(FileName) ? directory.Open(FileName) : directory.Create(FileName);
        byte[] zeros = new byte[64 << 10];
        for (long at = file.Length; at < 2L * halfBytes; at += zeros.Length)
        {
            file.WriteAt(at, zeros);
        }

        file.Flush();
        directory.Flush();
    }

    /// <summary>False if the entry does not fit. Otherwise it is durable.</summary>
    /// <exception cref="IOException">Whether it is durable is unknown.</exception>
    internal bool TryAppend(DirectCommitsAgreed agreement, JournalRecord[] records, SegmentBuffer[] segments)
    {
        long length = CommitLogEntry.LengthFor(segments.Sum(segment => segment.Length));
        bool fits = _used[_active] + length <= halfBytes;
        if (IsSealed || length > halfBytes / 2 || segments.Length > CommitLogEntry.SegmentsMax
            || (!fits && _used[1 - _active] > 0))
        {
            return false;
        }

        _active = fits ? _active : 1 - _active;
        byte[] entry = ArrayPool<byte>.Shared.Rent((int)length);
        int end = CommitLogEntry.HeaderBytes;
        foreach (SegmentBuffer segment in segments)
        {
            segment.ReadAt(0, entry.AsSpan(end, (int)segment.Length));
            end += (int)segment.Length;
        }

        entry.AsSpan(end..(int)length).Clear();
        UInt128 hash = PageHash.Of(entry.AsSpan(CommitLogEntry.HeaderBytes..end));
        new CommitLogEntry(hash, Array.ConvertAll(segments, one => (one.Id, (int)one.Length)), records)
            .Write(entry, agreement.GenerationOf(_active));
        IsSealed = true;
        file.WriteAt(((long)_active * halfBytes) + _used[_active], entry.AsSpan(0, (int)length));
        file.Flush();
        IsSealed = false;
        ArrayPool<byte>.Shared.Return(entry);
        _used[_active] += length;
        _segments[_active].AddRange(segments);
        return true;
    }

    internal SegmentBuffer[] SegmentsIn(int half) => [.. _segments[half]];

    /// <summary>The journal has a new generation for this half.</summary>
    internal void Emptied(int half)
    {
        _segments[half].Clear();
        _used[half] = 0;
    }

    public void Dispose() => file.Dispose();
}
