using System.Buffers;
using System.Runtime.CompilerServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis.Storage.Files;

/// <summary>Gives a file the content of a checkpoint. Adjacent blocks are read and written in one call.</summary>
internal static class FileBlocks
{
    private const int Page = JacketProtocol.PageBytes;
    private const int RunPages = 256;

    /// <summary>Rewrites the blocks that differ, and sets the length. Holes stay holes.</summary>
    /// <param name="file">The file.</param>
    /// <param name="image">What it is to have.</param>
    /// <param name="known">The blocks that it has. If they are null, the file is read.</param>
    /// <param name="segments">Where the blocks are. Each is verified before it is written.</param>
    /// <param name="cancellation">Leaves the file half written.</param>
    /// <returns>Whether the file was changed.</returns>
    internal static bool Write(
        SafeFileHandle file, FileImage image, ReadOnlyMemory<PageEntry>? known, SegmentStore segments,
        CancellationToken cancellation)
    {
        long size = image.Version.Size, before = RandomAccess.GetLength(file);
        if (before != size)
        {
            RandomAccess.SetLength(file, size);
        }

        ReadOnlySpan<PageEntry> blocks = image.Blocks.InOrder().Span;
        (List<PageEntry> bodies, List<long> holes) = Differences(known.GetValueOrDefault().Span, blocks, size);
        holes = known is null ? DataInHoles(file, Math.Min(before, size), blocks) : holes;
        holes.ForEach(Empty);
        bool isChanged = before != size || holes.Count > 0;
        using IMemoryOwner<byte> room = MemoryPool<byte>.Shared.Rent(2 * RunPages * Page);
        for (int first = 0, count; first < bodies.Count; first += count)
        {
            cancellation.ThrowIfCancellationRequested();
            count = RunLength(bodies, first);
            long offset = (long)bodies[first].Address;
            Span<byte> then = room.Memory.Span[..(count * Page)];
            Read(bodies, first, segments, then, image.Version.Path);
            then = then[..(int)Math.Min(then.Length, size - offset)];
            Span<byte> now = room.Memory.Span.Slice(RunPages * Page, then.Length);
            if (known is not null || offset >= before || !now[..FileRanges.Fill(file, now, offset)].SequenceEqual(then))
            {
                isChanged = true;
                RandomAccess.Write(file, then, offset);
            }
        }

        return isChanged;

        void Empty(long offset)
        {
            const int Hole = Libc.FallocatePunchHole | Libc.FallocateKeepSize;
            int length = (int)Math.Min(Page, size - offset);
            if (Libc.fallocate(file, Hole, offset, length) != 0)
            {
                RandomAccess.Write(file, new byte[length], offset);
            }
        }
    }

    /// <summary>The blocks that a file lacks, and the offsets at which it has data instead of zeros.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal static (List<PageEntry> Bodies, List<long> Holes) Differences(
        ReadOnlySpan<PageEntry> has, ReadOnlySpan<PageEntry> wanted, long size)
    {
        (List<PageEntry> bodies, List<long> holes) = ([], []);
        for (int old = 0, next = 0; old < has.Length || next < wanted.Length;)
        {
            ulong address = Math.Min(
                old < has.Length ? has[old].Address : ulong.MaxValue,
                next < wanted.Length ? wanted[next].Address : ulong.MaxValue);
            PageEntry from = old < has.Length && has[old].Address == address ? has[old++] : default;
            PageEntry to = next < wanted.Length && wanted[next].Address == address ? wanted[next++] : default;
            if (!to.Place.IsZero && (from.Place.IsZero || from.Hash != to.Hash))
            {
                bodies.Add(to);
            }
            else if (to.Place.IsZero && !from.Place.IsZero && address < (ulong)size)
            {
                holes.Add((long)address);
            }
        }

        return (bodies, holes);
    }

    private static List<long> DataInHoles(SafeFileHandle file, long size, ReadOnlySpan<PageEntry> blocks)
    {
        byte[] now = new byte[Page];
        List<long> found = [];
        int next = 0;
        foreach ((long start, long end) in FileRanges.DataOf(file, size))
        {
            for (long offset = start; offset < end; offset += Page)
            {
                while (next < blocks.Length && blocks[next].Address < (ulong)offset)
                {
                    next++;
                }

                if ((next == blocks.Length || blocks[next].Address != (ulong)offset || blocks[next].Place.IsZero)
                    && now.AsSpan(0, FileRanges.Fill(file, now, offset)).ContainsAnyExcept((byte)0))
                {
                    found.Add(offset);
                }
            }
        }

        return found;
    }

    /// <summary>How many blocks follow each other, in the file and in their segment.</summary>
    private static int RunLength(List<PageEntry> bodies, int first)
    {
        (PageEntry start, int count) = (bodies[first], 1);
        while (count < RunPages && first + count < bodies.Count
            && bodies[first + count].Address == start.Address + (ulong)(count * Page)
            && bodies[first + count].Place == new PagePlace(start.Place.File, start.Place.Offset + (count * Page)))
        {
            count++;
        }

        return count;
    }

    private static void Read(List<PageEntry> bodies, int first, SegmentStore segments, Span<byte> run, string path)
    {
        bool isRead = segments.TryRead(bodies[first].Place, run);
        for (int i = 0; i < run.Length / Page; i++)
        {
            PageEntry block = bodies[first + i];
            if (!isRead || PageHash.Of(run.Slice(i * Page, Page)) != block.Hash)
            {
                throw new InvalidDataException(
                    $"A block of '{path}' (segment {block.Place.File}, byte {block.Place.Offset}) is damaged. Choose "
                    + "another checkpoint with --at.");
            }
        }
    }
}
