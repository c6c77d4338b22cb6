using System.Runtime.ExceptionServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Reads a file for <see cref="FileReader"/>, piece by piece. It skips holes, and keeps only what differs from the
/// previous checkpoint.
/// </summary>
internal static class FileContent
{
    private const int Page = JacketProtocol.PageBytes;
    private const int PieceBytes = 128 << 10; // it is hashed while it is in the processor's cache
    private const long ShareBytesLeast = 4 << 20; // worth a processor of its own

    [ThreadStatic]
    private static byte[]? s_piece;

    /// <summary>Reads a file, and keeps what differs from an earlier one.</summary>
    /// <param name="file">The file.</param>
    /// <param name="size">Its length.</param>
    /// <param name="before">What it held at the checkpoint before, or null.</param>
    /// <param name="room">For what is kept.</param>
    /// <param name="parts">Takes it.</param>
    internal static void Read(
        SafeFileHandle file, long size, FileImage? before, FileChunkBuffer room, List<FileChunk> parts)
    {
        ReadOnlyMemory<PageEntry> blocks = before?.Blocks.InOrder() ?? default;
        int shares = (int)Math.Min(size / ShareBytesLeast, Environment.ProcessorCount);
        if (shares < 2)
        {
            parts.AddRange(Read(file, 0, size, new KnownBlocks(blocks, 0), room));
            return;
        }

        long each = FileVersion.EndOf((size / shares) + 1);
        List<FileChunk>[] read = new List<FileChunk>[shares];
        try
        {
            Parallel.For(0, shares, share => read[share] = Read(
                file, share * each, Math.Min(size, (share + 1) * each), new KnownBlocks(blocks, share * each), room));
        }
        catch (AggregateException all)
        {
            ExceptionDispatchInfo.Throw(all.InnerExceptions[0]);
        }

        parts.AddRange(read.SelectMany(share => share));
    }

    /// <summary>Keeps the blocks that some ranges touch, each once.</summary>
    internal static void ReadRanges(
        SafeFileHandle file, long size, IEnumerable<(long Start, long End)> ranges, FileChunkBuffer room,
        List<FileChunk> parts)
    {
        byte[] piece = s_piece ??= new byte[PieceBytes];
        long at = 0;
        foreach ((long start, long end) in ranges.Where(one => one.Start < one.End).OrderBy(one => one.Start))
        {
            long until = Math.Min(FileVersion.EndOf(end), size);
            for (at = Math.Max(at, start / Page * Page); at < until;)
            {
                int length = (int)Math.Min(PieceBytes, until - at);
                Span<byte> bytes = piece.AsSpan(0, (int)FileVersion.EndOf(length));
                bytes[FileRanges.Fill(file, bytes[..length], at)..].Clear();
                parts.Add(room.Take(at, bytes));
                at += bytes.Length;
            }
        }
    }

    private static List<FileChunk> Read(
        SafeFileHandle file, long from, long to, KnownBlocks known, FileChunkBuffer room)
    {
        List<FileChunk> parts = [];
        byte[] piece = s_piece ??= new byte[PieceBytes];
        foreach ((long start, long end) in FileRanges.DataOf(file, to, from))
        {
            AddHole(known, start, room, parts);
            for (long at = start; at < end;)
            {
                int length = (int)Math.Min(PieceBytes, end - at);
                Span<byte> bytes = piece.AsSpan(0, (int)FileVersion.EndOf(length));
                bytes[FileRanges.Fill(file, bytes[..length], at)..].Clear();
                AddChanged(known, at, bytes, room, parts);
                at += length;
            }
        }

        AddHole(known, to, room, parts);
        return parts;
    }

    /// <summary>Where something was, zeros are now.</summary>
    private static void AddHole(KnownBlocks known, long to, FileChunkBuffer room, List<FileChunk> parts)
    {
        while (known.NextBody(to) is { } body)
        {
            parts.Add(room.Take(body, new byte[Page]));
        }
    }

    /// <summary>Runs of blocks whose hashes are others than they were.</summary>
    private static void AddChanged(
        KnownBlocks known, long at, ReadOnlySpan<byte> bytes, FileChunkBuffer room, List<FileChunk> parts)
    {
        int from = -1;
        for (int i = 0; i <= bytes.Length; i += Page)
        {
            bool isChanged = i < bytes.Length && !IsAsBefore(known.At(at + i), bytes.Slice(i, Page));
            if (isChanged && from < 0)
            {
                from = i;
            }
            else if (!isChanged && from >= 0)
            {
                parts.Add(room.Take(at + from, bytes[from..i]));
                from = -1;
            }
        }
    }

    private static bool IsAsBefore(PageEntry known, ReadOnlySpan<byte> page) =>
        known.Place.IsZero ? !page.ContainsAnyExcept((byte)0) : PageHash.Of(page) == known.Hash;

    /// <summary>The blocks of the file before, met in their order from an offset on.</summary>
    private sealed class KnownBlocks(ReadOnlyMemory<PageEntry> all, long from)
    {
        private readonly ReadOnlyMemory<PageEntry> _blocks = all;
        private int _next = PageMap.IndexOf(all.Span, (ulong)from);

        /// <summary>The block of an offset; one that there was not is one of zeros.</summary>
        internal PageEntry At(long offset)
        {
            ReadOnlySpan<PageEntry> blocks = _blocks.Span;
            while (_next < blocks.Length && blocks[_next].Address < (ulong)offset)
            {
                _next++;
            }

            return _next < blocks.Length && blocks[_next].Address == (ulong)offset ? blocks[_next++] : default;
        }

        /// <summary>The next one before an offset that is not of zeros, or null.</summary>
        internal long? NextBody(long to)
        {
            ReadOnlySpan<PageEntry> blocks = _blocks.Span;
            while (_next < blocks.Length && blocks[_next].Address < (ulong)to)
            {
                if (!blocks[_next++].Place.IsZero)
                {
                    return (long)blocks[_next - 1].Address;
                }
            }

            return null;
        }
    }
}
