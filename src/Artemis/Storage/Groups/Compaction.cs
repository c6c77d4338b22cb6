using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>
/// Merges a checkpoint and its chain into one base segment, when <see cref="GroupStore.Compact"/> finds the chain too
/// long. Pages in mostly unused segments are copied, and the others are referenced in place. The old segments stay
/// until the base is durable.
/// </summary>
internal static class Compaction
{
    private const double CopyBelow = 0.5;

    /// <summary>Writes the base.</summary>
    internal static void Fold(GroupStore store, long number)
    {
        SegmentStore segments = store.Segments;
        SegmentFile top = segments.Of(number)!;
        CheckpointImage image = segments.ImageOf(number);
        HashSet<long> sparse = SparseSegments(store, image, number);
        using SegmentDraft draft = segments.Begin();
        Dictionary<PagePlace, PagePlace> moved = [];
        PageEntry Settled(PageEntry entry)
        {
            if (!sparse.Contains(entry.Place.File))
            {
                return entry;
            }

            if (!moved.TryGetValue(entry.Place, out PagePlace place))
            {
                moved[entry.Place] = place = Moved(segments, draft, entry);
            }

            return entry with { Place = place };
        }

        draft.Table.AddRange(WithBodies(image.Pages));
        Span<PageEntry> table = CollectionsMarshal.AsSpan(draft.Table);
        List<(PagePlace Place, int Line)> moving = [];
        for (int line = 0; line < table.Length; line++)
        {
            if (sparse.Contains(table[line].Place.File))
            {
                moving.Add((table[line].Place, line));
            }
        }

        foreach ((_, int line) in moving.OrderBy(one => one.Place.File).ThenBy(one => one.Place.Offset))
        {
            table[line] = Settled(table[line]);
        }

        foreach (FileImage file in image.Files.Values)
        {
            PageEntry[] blocks = [.. WithBodies(file.Blocks)];
            foreach (ref PageEntry block in blocks.AsSpan())
            {
                block = Settled(block);
            }

            draft.Files.Add(file.Version with { Changed = blocks });
        }

        (SegmentFile written, _) =
            draft.Finish(SegmentKind.Base, number, 0, top.ReadMetadata().Head);
        segments.Add(written, draft.Fresh);
    }

    private static ReadOnlySpan<PageEntry> WithBodies(PageMap map)
    {
        ReadOnlySpan<PageEntry> all = map.InOrder().Span;
        Span<PageEntry> lines = PageTableMemory.Of(all.Length);
        int count = 0;
        foreach (ref readonly PageEntry line in all)
        {
            if (!line.Place.IsZero)
            {
                lines[count++] = line;
            }
        }

        return lines[..count];
    }

    /// <summary>A body on its way is checked: damage must not be copied under a fresh trailer.</summary>
    private static PagePlace Moved(SegmentStore segments, SegmentDraft draft, PageEntry entry)
    {
        byte[] page = new byte[JacketProtocol.PageBytes];
        return segments.TryRead(entry.Place, page) && PageHash.Of(page) == entry.Hash
            ? draft.Copy(page, entry.Hash)
            : throw new InvalidDataException(
                $"A page of checkpoint {draft.Id} (segment {entry.Place.File}, byte {entry.Place.Offset}) is damaged. "
                + "Compaction is skipped, so that older checkpoints can still be restored.");
    }

    private static HashSet<long> SparseSegments(GroupStore store, CheckpointImage image, long number)
    {
        IReadOnlySet<long> kept = store.Kept();
        HashSet<long> staying = [.. kept.SelectMany(store.Segments.ChainOf)
            .Where(file => file.Footer.Number > number).SelectMany(file => file.References)];
        Dictionary<long, bool[]> needed = store.Segments.All
            .Where(file => !file.IsPack && !staying.Contains(file.Footer.Id))
            .ToDictionary(file => file.Footer.Id, file => new bool[file.Footer.BodiesCount]);
        foreach (PageMap map in image.Files.Values.Select(file => file.Blocks).Append(image.Pages))
        {
            foreach (ref readonly PageEntry line in map.InOrder().Span)
            {
                if (needed.TryGetValue(line.Place.File, out bool[]? bodies))
                {
                    bodies[(line.Place.Offset / JacketProtocol.PageBytes) - 1] = true;
                }
            }
        }

        return [.. needed.Where(one => one.Value.AsSpan().Count(true) < CopyBelow * one.Value.Length)
            .Select(one => one.Key)];
    }
}
