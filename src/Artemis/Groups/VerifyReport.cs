namespace Ccr.Artemis;

/// <summary>What a check of all hashes of a group found.</summary>
/// <param name="Octets">How much was read.</param>
/// <param name="Damaged">Pages that are not what they were.</param>
/// <param name="Segments">Segments that cannot be read at all, in words.</param>
/// <param name="Lost">Checkpoints that cannot be restarted from because of that.</param>
public sealed record VerifyReport(
    long Octets, IReadOnlyList<DamagedPage> Damaged, IReadOnlyList<string> Segments, IReadOnlyList<long> Lost)
{
    /// <summary>True when everything is as it was written.</summary>
    public bool IsWhole => Damaged.Count == 0 && Segments.Count == 0 && Lost.Count == 0;

    /// <summary>Checks every hash that a committed checkpoint of a group needs, end to end.</summary>
    /// <param name="folder">The group; nobody may be serving it.</param>
    /// <param name="progress">Told octets that were checked.</param>
    /// <param name="cancellation">Ends it.</param>
    public static VerifyReport Run(GroupFolder folder, Action<long>? progress, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(folder);
        GroupState home = GroupReport.StateOf(folder);
        VerifyReport all = Run(folder, home, progress, cancellation);
        foreach (GroupFolder lodging in folder.Lodgings)
        {
            GroupState state = GroupReport.StateOf(lodging);
            long before = all.Octets;
            VerifyReport part = Run(lodging, state, done => progress?.Invoke(before + done), cancellation);
            string inside = Path.GetRelativePath(folder.Root, lodging.Segments);

            // A part counts its checkpoints by itself: what can be chosen are the home's of the same actions.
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
        using SegmentStore segments = SegmentStore.Open(new DiskFolder(folder.Segments), readOnly: true);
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
                    .. image.Files.Values.SelectMany(f => f.Blocks.InOrder().ToArray()),
                ];
            }
            catch (InvalidDataException)
            {
                lost.Add(one.Number);
            }
        }

        long octets = 0;
        IReadOnlyList<DamagedPage> damaged = PageCheck.Run(
            [entries.Values.SelectMany(e => e).DistinctBy(e => (e.Place, e.Hash)).ToArray()], segments,
            part =>
            {
                long now = Interlocked.Add(ref octets, part);
                progress?.Invoke(now);
            },
            cancellation);
        HashSet<(string, long)> bad = [.. damaged.Select(d => (d.Segment, d.Offset))];
        lost.AddRange(entries.Where(e => e.Value.Any(
            p => bad.Contains((SegmentFile.NameOf(p.Place.File), p.Place.Offset)))).Select(e => e.Key));
        return new VerifyReport(octets, damaged, [.. segments.Damaged.Values], [.. lost.Order()]);
    }
}
