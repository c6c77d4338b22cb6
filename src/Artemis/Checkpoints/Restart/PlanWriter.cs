using System.Runtime.InteropServices;

namespace Ccr.Artemis;

/// <summary>
/// Writes the plan from which a restarted process restores itself: its checkpoint's header, and the locations of its
/// pages. A restart calls it once for each process.
/// </summary>
internal static class PlanWriter
{
    private const int Alignment = 8;
    private const int BufferBytes = 1 << 16;
    private const long InPlan = -1; // in place of a segment's identifier

    /// <summary>Writes a plan.</summary>
    /// <param name="root">Where this process sees the root directory of the restarted one.</param>
    /// <param name="path">The file to write, as the restarted process sees it.</param>
    /// <param name="head">The slab's head of the checkpoint, word for word.</param>
    /// <param name="pages">Its pages, by ascending address.</param>
    /// <param name="edits">What differs from the checkpoint. The plan itself holds those pages.</param>
    /// <param name="segments">Where the pages are.</param>
    /// <param name="folder">The directory of the segments.</param>
    /// <param name="files">Where captures are opened now, by 1 + their index.</param>
    /// <param name="library">What the program had loaded; null: its memory says nothing of it.</param>
    internal static void Write(
        string root, string path, byte[] head, ReadOnlySpan<PageEntry> pages, MemoryEdits edits, SegmentStore segments,
        string folder, IReadOnlyDictionary<int, string> files, PinnedJacket? library)
    {
        SlabView view = new(head);
        MemoryStream strings = new();
        strings.Write(view[Section.Strings]);
        if (strings.Length == 0)
        {
            strings.WriteByte(0);
        }

        CaptureBody[] captures = view.Captures.ToArray();
        foreach ((int capture, string file) in files)
        {
            // One inode may be captured twice, mapped and open: both are opened at the same place.
            CaptureBody named = captures[capture - 1];
            uint name = GroupHead.AddString(strings, file);
            for (int i = 0; i < captures.Length; i++)
            {
                if (captures[i].Device == named.Device && captures[i].Inode == named.Inode)
                {
                    captures[i].Path = name;
                }
            }
        }

        RegionBody[] regions = [.. view.Regions.ToArray().Concat(edits.Regions).OrderBy(region => region.Start)];
        if (library is not null)
        {
            LeadTo(library, regions, GroupHead.AddString(strings, library.SeenAs));
        }

        using FileStream plan = new(root + path, FileMode.Create, FileAccess.Write, FileShare.Read, BufferBytes);
        plan.Position = Marshal.SizeOf<SlabHead>();
        Dictionary<long, uint> indexes = [];
        List<SourceBody> sources = [];
        SlabHead laid = view.Head;
        pages = WriteEdited(plan, pages, edits);
        laid.Sections[(int)Section.Extents] = WriteExtents(plan, pages, file =>
        {
            if (!indexes.TryGetValue(file, out uint index))
            {
                indexes[file] = index = (uint)sources.Count;
                string name = file == InPlan ? path : Path.Combine(folder, segments.ById(file)!.Name);
                sources.Add(new SourceBody { Path = GroupHead.AddString(strings, name) });
            }

            return index;
        });
        for (Section i = 0; i < Section.Count; i++)
        {
            if (i != Section.Extents)
            {
                laid.Sections[(int)i] = WriteSection(plan, i switch
                {
                    Section.Process => ProcessOf(view),
                    Section.Dirty when HeadEditor.NeedsHashes(view) => HashesOf(pages),
                    Section.Strings => strings.ToArray(),
                    Section.Regions => MemoryMarshal.AsBytes(regions.AsSpan()),
                    Section.Captures => MemoryMarshal.AsBytes(captures.AsSpan()),
                    Section.Sources => MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(sources)),
                    _ => view[i],
                });
            }
        }

        laid.HeadLength = (ulong)plan.Position;
        laid.PagesOffset = 0;
        laid.PagesCount = 0;
        plan.Position = 0;
        plan.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<SlabHead>(in laid)));
    }

    /// <summary>
    /// After a restart under another kernel the vDSO is a copy in plain memory. The jacket of release 0.1 still names
    /// that kernel's own by its hash, and would look for its data pages at the next restart; without a hash it patches
    /// the copy again. Its process_state has the vDSO's start, end and hash in a row.
    /// </summary>
    private static byte[] ProcessOf(SlabView view)
    {
        const int ReleasedBytes = 2_520, StartAt = 56, HashAt = 72, HashBytes = 16;
        byte[] state = view[Section.Process].ToArray();
        if (state.Length == ReleasedBytes && view.Regions.ToArray().Any(region =>
            region.Start == BitConverter.ToUInt64(state, StartAt) && region.Kind.HasFlag(RegionKind.Anonymous)))
        {
            Array.Clear(state, HashAt, HashBytes);
        }

        return state;
    }

    /// <summary>
    /// The jacket maps its own changed pages from its library, where that is now, and compares size and time of change.
    /// </summary>
    private static void LeadTo(PinnedJacket library, RegionBody[] regions, uint path)
    {
        FileState file = FileState.Under(library.File) ?? throw new IOException($"'{library.File}' no longer exists.");
        for (int i = 0; i < regions.Length; i++)
        {
            if (regions[i].Kind.HasFlag(RegionKind.Jacket))
            {
                regions[i].Path = path;
                regions[i].FileSize = (ulong)file.Size;
                regions[i].FileMtimeNs = file.WrittenNs;
            }
        }
    }

    /// <summary>Writes the edited pages, and returns the locations of all pages by ascending address.</summary>
    private static ReadOnlySpan<PageEntry> WriteEdited(
        FileStream plan, ReadOnlySpan<PageEntry> pages, MemoryEdits edits)
    {
        if (edits.Pages.Count == 0)
        {
            return pages;
        }

        List<PageEntry> all = new(pages.Length + edits.Pages.Count);
        int next = 0;
        foreach ((ulong address, byte[] page) in edits.Pages)
        {
            for (; next < pages.Length && pages[next].Address <= address; next++)
            {
                all.AddRange(pages.Slice(next, pages[next].Address == address ? 0 : 1));
            }

            all.Add(new PageEntry(address, PageHash.Of(page), new PagePlace(InPlan, plan.Position)));
            plan.Write(page);
        }

        all.AddRange(pages[next..]);
        return CollectionsMarshal.AsSpan(all);
    }

    /// <summary>Of the pages that are not all zeros.</summary>
    private static ReadOnlySpan<byte> HashesOf(ReadOnlySpan<PageEntry> pages)
    {
        UInt128[] hashes = new UInt128[pages.Length];
        int count = 0;
        foreach (ref readonly PageEntry entry in pages)
        {
            if (!entry.Place.IsZero)
            {
                hashes[count++] = entry.Hash;
            }
        }

        return MemoryMarshal.AsBytes(hashes.AsSpan(0, count));
    }

    private static SectionEntry WriteSection(FileStream plan, ReadOnlySpan<byte> section)
    {
        SectionEntry entry = new() { Offset = (ulong)plan.Position, Length = (ulong)section.Length };
        plan.Write(section);
        plan.Write(stackalloc byte[(Alignment - (section.Length % Alignment)) % Alignment]);
        return entry;
    }

    /// <summary>
    /// Writes the runs of pages that are contiguous in a segment, or all zeros. There may be as many runs as pages, so
    /// each is written as it is found.
    /// </summary>
    private static SectionEntry WriteExtents(FileStream plan, ReadOnlySpan<PageEntry> pages, Func<long, uint> sourceOf)
    {
        long start = plan.Position;
        ExtentBody run = default;
        foreach (ref readonly PageEntry entry in pages)
        {
            uint source = entry.Place.IsZero ? 0 : sourceOf(entry.Place.File);
            uint zero = entry.Place.IsZero ? 1u : 0u;
            bool joins = run.Length > 0 && entry.Address == run.Address + run.Length && zero == run.Zero
                && (zero == 1 || (source == run.Source && (ulong)entry.Place.Offset == run.FileOffset + run.Length));
            if (!joins)
            {
                Write(run);
                run = new ExtentBody
                {
                    Address = entry.Address,
                    FileOffset = (ulong)entry.Place.Offset,
                    Source = source,
                    Zero = zero,
                };
            }

            run.Length += JacketProtocol.PageBytes;
        }

        Write(run);
        return new SectionEntry { Offset = (ulong)start, Length = (ulong)(plan.Position - start) };

        void Write(in ExtentBody run)
        {
            if (run.Length > 0)
            {
                plan.Write(MemoryMarshal.AsBytes(new ReadOnlySpan<ExtentBody>(in run)));
            }
        }
    }
}
