namespace Ccr.Artemis;

/// <summary>The result of verifying all hashes of a group's checkpoints.</summary>
/// <param name="Octets">The number of bytes read.</param>
/// <param name="Damaged">The pages that do not match their hashes.</param>
/// <param name="Segments">An error message for each segment that cannot be read at all.</param>
/// <param name="Lost">The checkpoints that cannot be restored because of the damage.</param>
internal sealed record VerifyReport(
    long Octets, IReadOnlyList<DamagedPage> Damaged, IReadOnlyList<string> Segments, IReadOnlyList<long> Lost)
{
    /// <summary>True if nothing is damaged.</summary>
    public bool IsWhole => Damaged.Count == 0 && Segments.Count == 0 && Lost.Count == 0;

    /// <summary>Verifies every page that a committed checkpoint of a group needs.</summary>
    /// <param name="folder">The group. It must not be served meanwhile.</param>
    /// <param name="progress">Receives the number of bytes verified so far.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    public static VerifyReport Run(GroupFolder folder, Action<long>? progress, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(folder);
        GroupState home = folder.ReadState();
        VerifyReport all = Run(folder, home, progress, cancellation);
        foreach (GroupFolder partFolder in folder.PartFolders)
        {
            GroupState state = partFolder.ReadState();
            long before = all.Octets;
            VerifyReport part = Run(partFolder, state, done => progress?.Invoke(before + done), cancellation);
            string inside = Path.GetRelativePath(folder.Root, partFolder.Segments);

            // A part counts its checkpoints by itself: what can be chosen are the home's of the same transactions.
            IEnumerable<long> lost = home.Checkpoints.Where(c => c.Status == CheckpointStatus.Committed
                && part.Lost.Any(number => c.Action!.Equals(state[number]!.Action))).Select(c => c.Number);
            all = new VerifyReport(
                before + part.Octets,
                [.. all.Damaged, .. part.Damaged.Select(page => page with { Segment = $"{inside}/{page.Segment}" })],
                [.. all.Segments, .. part.Segments.Select(words => $"{inside}: {words}")],
                [.. all.Lost.Union(lost).Order()]);
        }

        return all;
    }

    private static VerifyReport Run(
        GroupFolder folder, GroupState state, Action<long>? progress, CancellationToken cancellation)
    {
        List<SegmentBuffer> logged = folder.ReadLoggedSegments(state);
        using SegmentStore segments = SegmentStore.Open(new DiskDirectory(folder.Segments), readOnly: true);
        segments.AddLogged(logged);
        Dictionary<long, PageEntry[]> entries = [];
        List<long> lost = [];
        foreach (CheckpointRecord one in state.Checkpoints.Where(c => c.Status == CheckpointStatus.Committed))
        {
            try
            {
                CheckpointImage image = segments.ImageOf(one.Number);
                entries[one.Number] =
                [
                    .. image.Pages.InOrder().Span,
                    .. FilePacks.TablesOf(image, segments).SelectMany(table => table.ToArray()),
                ];
            }
            catch (InvalidDataException)
            {
                lost.Add(one.Number);
            }
        }

        long bytes = 0;
        IReadOnlyList<DamagedPage> damaged = PageCheck.Run(
            [entries.Values.SelectMany(e => e).DistinctBy(e => (e.Place, e.Hash)).ToArray()], segments,
            part =>
            {
                long now = Interlocked.Add(ref bytes, part);
                progress?.Invoke(now);
            },
            cancellation);
        HashSet<(string, long)> bad = [.. damaged.Select(d => (d.Segment, d.Offset))];
        lost.AddRange(entries.Where(e => e.Value.Any(
            p => bad.Contains((SegmentFile.NameOf(p.Place.File), p.Place.Offset)))).Select(e => e.Key));
        return new VerifyReport(bytes, damaged, [.. segments.Damaged.Values], [.. lost.Order()]);
    }
}
