namespace Ccr.Artemis;

/// <summary>How the memory of a restored process differs from its checkpoint.</summary>
/// <param name="Pages">The changed and added pages, by address.</param>
/// <param name="Regions">The added regions.</param>
internal sealed record MemoryEdits(SortedDictionary<ulong, byte[]> Pages, RegionBody[] Regions);

/// <summary>
/// Adapts the processes of a checkpoint to a CPU with other registers, or another XSAVE layout. The server does it,
/// because a checkpoint is restored by the jacket that took it, which may be of any release.
/// </summary>
/// <param name="image">The checkpoint.</param>
/// <param name="segments">Where its pages are.</param>
/// <param name="processor">The registers of this CPU, as bits of XCR0.</param>
internal sealed class CpuMigration(CheckpointImage image, SegmentStore segments, uint processor)
{
    private const ulong Page = JacketProtocol.PageBytes;
    private const ulong ArenaBase = 0x6000_0000_0000; // ARENA_BASE of wire.h; programs rarely map anything near it
    private const uint ReadAndWrite = 3; // PROT_READ and PROT_WRITE

    private readonly Dictionary<(string Path, ulong Offset, ulong Length), List<LoaderBuffer>> _searched = [];

    /// <summary>Whether any process has needed it.</summary>
    internal bool HasEdited { get; private set; }

    /// <param name="head">The header of one process, with the paths that its files have now.</param>
    /// <param name="start">The address under which the checkpoint stores its address 0.</param>
    /// <param name="root">Where this process sees the root directory of that one.</param>
    internal MemoryEdits Adapt(SlabView head, ulong start, string root)
    {
        ProcessMemory memory = new(image, segments, start);
        if (SignalFrames.First(head, memory) is not { } saved)
        {
            return new MemoryEdits(memory.Written, []);
        }

        // A kernel may leave the protection keys disabled. If it does not, they change the size.
        int size = XsaveArea.SizeHere(saved.Features | ~XsaveArea.TileData);
        if (size == saved.Size && (saved.Features & ~processor) == 0
            && (processor & ~(saved.Features | XsaveArea.TileData | XsaveArea.ProtectionKeys)) == 0)
        {
            return new MemoryEdits(memory.Written, []);
        }

        HasEdited = true;
        EnlargeLoaderBuffers(head, memory, root);
        return new MemoryEdits(memory.Written, [MoveRegisters(head, memory, size)]);
    }

    /// <summary>A frame has no room to grow, so the converted registers go into a new region.</summary>
    private RegionBody MoveRegisters(SlabView head, ProcessMemory memory, int size)
    {
        List<SignalFrame> frames = SignalFrames.All(head, memory);
        ulong stride = (ulong)(size + sizeof(uint) + 63) / 64 * 64;
        RegionBody region = FreeRegion(head, ((stride * (ulong)frames.Count) + Page - 1) / Page * Page);
        foreach ((int index, SignalFrame frame) in frames.Index())
        {
            ulong address = region.Start + ((ulong)index * stride);
            memory.Write(address, frame.Registers.Within(processor).Convert(size).Bytes);
            memory.Write(frame.PointerAt, BitConverter.GetBytes(address));
        }

        return region;
    }

    /// <summary>A free page on each side keeps the kernel from merging it with a neighbor.</summary>
    private static RegionBody FreeRegion(SlabView head, ulong length)
    {
        ulong end = ArenaBase - Page;
        foreach (RegionBody used in head.Regions.ToArray().OrderByDescending(region => region.Start))
        {
            end = used.Start <= end && used.End >= end - length ? used.Start - Page : end;
        }

        return new() { Start = end - length, End = end, Protection = ReadAndWrite, Kind = RegionKind.Anonymous };
    }

    /// <summary>All code is searched, because a static program contains a loader of its own.</summary>
    private void EnlargeLoaderBuffers(SlabView head, ProcessMemory memory, string root)
    {
        foreach (RegionBody code in head.Regions)
        {
            if (!code.IsExecutable || !NamedResources.IsOfFile(code))
            {
                continue;
            }

            foreach (LoaderBuffer buffer in Search(root + head.Text(code.Path), code.FileOffset, code.End - code.Start))
            {
                ulong address = code.Start + (ulong)buffer.SizeAt;
                long size = BitConverter.ToInt64(memory.Read(address, sizeof(long)));
                if (size > 0 && size < buffer.SizeHere)
                {
                    memory.Write(address, BitConverter.GetBytes(buffer.SizeHere));
                }
            }
        }
    }

    private List<LoaderBuffer> Search(string path, ulong offset, ulong length)
    {
        try
        {
            return _searched.TryGetValue((path, offset, length), out List<LoaderBuffer>? found)
                ? found
                : _searched[(path, offset, length)] = LoaderBuffer.Find(path, (long)offset, (long)length);
        }
        catch (IOException) when (!File.Exists(path))
        {
            return []; // the restart fails when the jacket maps the file, and its message names it
        }
    }
}
