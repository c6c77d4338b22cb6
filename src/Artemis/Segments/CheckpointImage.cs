namespace Ccr.Artemis;

/// <summary>A file of an image, with its blocks by their offsets; those that it does not have are zeros.</summary>
internal sealed record FileImage(FileVersion Version, PageMap Blocks)
{
    /// <summary>True for the jacket's library, which is no file of the program's.</summary>
    internal bool IsLibrary => Version.Flags.HasFlag(CaptureFlags.Library);

    internal bool IsShape => Version.Flags.HasFlag(CaptureFlags.Shape);

    /// <summary>One of the program's, with a content.</summary>
    internal bool IsOrdinary => !IsLibrary && !IsShape;
}

/// <summary>
/// Everything that one checkpoint holds: each page with its place, each file with its blocks. Made by laying the
/// segments of a chain one over the other, the oldest first.
/// </summary>
internal sealed class CheckpointImage
{
    /// <summary>The checkpoint; 0: none yet.</summary>
    internal long Number { get; private set; }

    /// <summary>The pages that exist and differ from zero or from the mapped file, by address.</summary>
    internal PageMap Pages { get; private set; } = new();

    /// <summary>The addresses that exist.</summary>
    internal PageRun[] Populated { get; private set; } = [];

    /// <summary>The files.</summary>
    internal Dictionary<FileKey, FileImage> Files { get; private set; } = [];

    /// <summary>Lays the next segment of the chain over this image.</summary>
    internal void Apply(SegmentParts parts)
    {
        if (parts.Footer.Previous == 0 || parts.Footer.Kind == SegmentKind.Base)
        {
            Pages = new PageMap();
            Files = [];
            Populated = [];
        }

        PageRun[] populated = new SlabView(parts.Head).Populated.ToArray();
        if (!populated.AsSpan().SequenceEqual(Populated))
        {
            Drop(Populated, populated);
            Populated = populated;
        }

        Pages.Set(parts.Table);
        Dictionary<FileKey, FileImage> files = [];
        foreach (FileVersion version in parts.Files)
        {
            files[version.Key] = Laid(Files.GetValueOrDefault(version.Key), version);
        }

        Files = files;
        Number = parts.Footer.Number;
    }

    /// <summary>True when an address lies in one of some ascending runs.</summary>
    internal static bool Contains(ReadOnlySpan<PageRun> runs, ulong address)
    {
        int low = 0, high = runs.Length;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (runs[middle].End <= address)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low < runs.Length && runs[low].Start <= address;
    }

    private static FileImage Laid(FileImage? before, FileVersion version)
    {
        PageMap blocks = before?.Blocks ?? new PageMap();
        if (before is not null && version.Size < before.Version.Size)
        {
            blocks.Remove((ulong)FileVersion.EndOf(version.Size), (ulong)FileVersion.EndOf(before.Version.Size));
        }

        blocks.Set(version.Changed);
        return new FileImage(version with { Changed = [] }, blocks);
    }

    /// <summary>Drops the pages of addresses that existed before and do not exist any more.</summary>
    private void Drop(PageRun[] before, PageRun[] now)
    {
        int next = 0;
        foreach (PageRun run in before)
        {
            for (ulong at = run.Start; at < run.End;)
            {
                while (next < now.Length && now[next].End <= at)
                {
                    next++;
                }

                ulong gap = next < now.Length ? Math.Min(run.End, now[next].Start) : run.End;
                if (at < gap)
                {
                    Pages.Remove(at, gap);
                    at = gap;
                }
                else
                {
                    at = Math.Min(run.End, now[next].End);
                }
            }
        }
    }
}
