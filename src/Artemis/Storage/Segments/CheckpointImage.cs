namespace Ccr.Artemis;

/// <summary>One file of a <see cref="CheckpointImage"/>, with its blocks by offset. Missing blocks are zeros.</summary>
internal sealed record FileImage(FileVersion Version, PageMap Blocks)
{
    /// <summary>A restart has given it a key that no segment has. Its next version lists all of its blocks.</summary>
    internal bool HasNewKey { get; init; }

    /// <summary>True for the jacket's library, which is no file of the program's.</summary>
    internal bool IsLibrary => Version.Flags.HasFlag(CaptureFlags.Library);

    internal bool IsShape => Version.Flags.HasFlag(CaptureFlags.Shape);

    internal bool IsManifest => Version.Flags.HasFlag(CaptureFlags.Manifest);

    /// <summary>One of the program's, with a content.</summary>
    internal bool IsOrdinary => !IsLibrary && !IsShape && !IsManifest;
}

/// <summary>
/// The complete content of one checkpoint: every page's location and every file's blocks. The store builds it by
/// applying a chain of segments, oldest first, for a restart and as the base of the next increment.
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
    internal void Apply(SegmentMetadata parts)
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
            FileImage? before = Files.GetValueOrDefault(version.Key);
            files[version.Key] = Laid(before is { HasNewKey: true } ? null : before, version);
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

    internal static FileImage Laid(FileImage? before, FileVersion version)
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
