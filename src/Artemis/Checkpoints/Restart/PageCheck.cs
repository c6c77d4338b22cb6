using System.Runtime.CompilerServices;

namespace Ccr.Artemis;

/// <summary>A stored page whose content does not match its hash.</summary>
/// <param name="Segment">The name of the segment file.</param>
/// <param name="Offset">The page's offset in that file.</param>
/// <param name="Address">The page's address in memory, or its offset in a file of the program.</param>
internal sealed record DamagedPage(string Segment, long Offset, ulong Address);

/// <summary>
/// Verifies pages against their hashes on all CPUs, before a restart and for 'artemis verify'. Pages that are adjacent
/// or nearly so are read in one call.
/// </summary>
internal sealed class PageCheck
{
    private const int Page = JacketProtocol.PageBytes;
    private const int PartPages = 128; // what is read is hashed while the processor still has it
    private const int GapPages = 8;

    private readonly SegmentStore _segments;
    private readonly Action<long>? _progress;
    private readonly CancellationToken _cancellation;
    private readonly List<(ReadOnlyMemory<PageEntry> Table, ReadOnlyMemory<int> Lines)> _parts = [];
    private readonly List<DamagedPage> _damaged = [];
    private int _next = -1;

    private PageCheck(SegmentStore segments, Action<long>? progress, CancellationToken cancellation)
    {
        _segments = segments;
        _progress = progress;
        _cancellation = cancellation;
    }

    /// <summary>Checks the places that page tables name; one that many lines of a table name is read once.</summary>
    /// <param name="tables">The tables.</param>
    /// <param name="segments">Where the bodies are.</param>
    /// <param name="progress">Told the bytes that were checked since the last call.</param>
    /// <param name="cancellation">Ends it.</param>
    internal static IReadOnlyList<DamagedPage> Run(
        IEnumerable<ReadOnlyMemory<PageEntry>> tables, SegmentStore segments, Action<long>? progress,
        CancellationToken cancellation)
    {
        PageCheck check = new(segments, progress, cancellation);
        foreach (ReadOnlyMemory<PageEntry> table in tables)
        {
            foreach (int[] lines in BySegment(table.Span))
            {
                check.AddParts(table, lines);
            }
        }

        Parallel.For(0, Environment.ProcessorCount, _ => check.Work());
        cancellation.ThrowIfCancellationRequested();
        return check._damaged;
    }

    /// <summary>The lines that have bodies, for each segment in the order in which they lie there.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static IEnumerable<int[]> BySegment(ReadOnlySpan<PageEntry> table)
    {
        Dictionary<long, List<int>> segments = [];
        long file = 0;
        List<int> lines = [];
        for (int i = 0; i < table.Length; i++)
        {
            PagePlace place = table[i].Place;
            if (place.IsZero)
            {
                continue;
            }

            if (place.File != file)
            {
                file = place.File;
                if (!segments.TryGetValue(file, out lines!))
                {
                    segments[file] = lines = [];
                }
            }

            lines.Add(i);
        }

        List<int[]> ordered = [];
        foreach (List<int> ofSegment in segments.Values)
        {
            ordered.Add(InOrder(table, [.. ofSegment]));
        }

        return ordered;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int[] InOrder(ReadOnlySpan<PageEntry> table, int[] lines)
    {
        for (int i = 1; i < lines.Length; i++)
        {
            if (table[lines[i - 1]].Place.Offset > table[lines[i]].Place.Offset)
            {
                long[] offsets = new long[lines.Length];
                for (int k = 0; k < lines.Length; k++)
                {
                    offsets[k] = table[lines[k]].Place.Offset;
                }

                Array.Sort(offsets, lines);
                break;
            }
        }

        return lines;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddParts(ReadOnlyMemory<PageEntry> table, int[] lines)
    {
        ReadOnlySpan<PageEntry> entries = table.Span;
        int start = 0;
        for (int i = 1; i <= lines.Length; i++)
        {
            bool joins = i < lines.Length
                && entries[lines[i]].Place.Offset - entries[lines[start]].Place.Offset < PartPages * Page
                && entries[lines[i]].Place.Offset - entries[lines[i - 1]].Place.Offset <= (GapPages + 1) * Page;
            if (!joins)
            {
                _parts.Add((table, lines.AsMemory(start, i - start)));
                start = i;
            }
        }
    }

    private void Work()
    {
        byte[] buffer = new byte[PartPages * Page];
        for (int i; !_cancellation.IsCancellationRequested && (i = Interlocked.Increment(ref _next)) < _parts.Count;)
        {
            (ReadOnlyMemory<PageEntry> table, ReadOnlyMemory<int> lines) = _parts[i];
            int pages = Check(table.Span, lines.Span, buffer);
            _progress?.Invoke((long)pages * Page);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private int Check(ReadOnlySpan<PageEntry> table, ReadOnlySpan<int> lines, byte[] buffer)
    {
        long first = table[lines[0]].Place.Offset;
        Span<byte> bytes = buffer.AsSpan(0, (int)(table[lines[^1]].Place.Offset - first) + Page);
        bool isRead = _segments.TryRead(table[lines[0]].Place, bytes);
        long hashed = -1;
        int pages = 0;
        UInt128 hash = default;
        foreach (int line in lines)
        {
            ref readonly PageEntry entry = ref table[line];
            Span<byte> page = bytes.Slice((int)(entry.Place.Offset - first), Page);
            if (entry.Place.Offset != hashed && (isRead || _segments.TryRead(entry.Place, page)))
            {
                hash = PageHash.Of(page);
                hashed = entry.Place.Offset;
                pages++;
            }

            if (entry.Place.Offset != hashed || hash != entry.Hash)
            {
                string name = SegmentFile.NameOf(entry.Place.File);
                lock (_damaged)
                {
                    _damaged.Add(new DamagedPage(name, entry.Place.Offset, entry.Address));
                }
            }
        }

        return pages;
    }
}
