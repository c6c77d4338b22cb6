namespace Ccr.Artemis;

/// <summary>
/// Decides for <see cref="GroupStore"/> which checkpoints and segments must be kept, and which to compact.
/// </summary>
internal static class Retention
{
    /// <summary>
    /// A base lists every page, so it costs as much as the program is large. A large base therefore waits until the
    /// segments after it are so many times its tables, or until the chain is so many times its usual length.
    /// </summary>
    private const int Amortization = 8;

    private const long LargeTablesBytes = 1 << 20;

    /// <summary>
    /// The last committed ones (those of the program's present first), what is in doubt, and the one that was taken
    /// last, for the next builds on it.
    /// </summary>
    internal static IReadOnlySet<long> Kept(GroupState state, int keep)
    {
        HashSet<long> present = [.. state.Candidates.Select(c => c.Number)];
        IEnumerable<long> committed = state.Checkpoints
            .Where(c => c.Status == CheckpointStatus.Committed)
            .Select(c => c.Number)
            .OrderByDescending(n => present.Contains(n) ? 2 : n <= state.RestartedFrom ? 1 : 0)
            .ThenByDescending(n => n)
            .Take(Math.Max(1, keep));
        HashSet<long> kept = [.. committed, .. state.InDoubt.Select(c => c.Number)];
        if (state[state.LastNumber] is not null)
        {
            kept.Add(state.LastNumber);
        }

        if (state[state.RestartedFrom] is not null && state.LastNumber == state.RestartedAfter)
        {
            kept.Add(state.RestartedFrom);
        }

        return kept;
    }

    /// <summary>
    /// The segments that some checkpoints need, and all checkpoints on the way; null: one is damaged.
    /// </summary>
    internal static Needs? Needed(HashSet<long> kept, SegmentStore segments)
    {
        if (segments.Damaged.Count > 0)
        {
            return null;
        }

        Needs needed = new([], []);
        foreach (long number in kept)
        {
            // Chains share their older part: it is walked once.
            for (long at = number; at != 0 && needed.Numbers.Add(at);)
            {
                if (segments.Of(at) is not { } file)
                {
                    return null;
                }

                needed.Ids.UnionWith(file.References);
                needed.Ids.Add(file.Footer.Id);
                at = file.Footer.Kind == SegmentKind.Base ? 0 : file.Footer.Previous;
            }
        }

        return needed;
    }

    /// <summary>
    /// The oldest kept checkpoint before which more lie that are not kept than should. It may be the newest one: where
    /// none is committed any more, its chain grows all the same.
    /// </summary>
    internal static long? FoldTarget(GroupState state, SegmentStore segments, GroupSettings settings, bool always)
    {
        IReadOnlySet<long> kept = Kept(state, settings.Keep);
        if (kept.Count == 0 || segments.Damaged.Count > 0)
        {
            return null;
        }

        try
        {
            IReadOnlyList<SegmentFile> chain = segments.ChainOf(kept.Max());
            long between = 0, bytes = 0, tables = chain[0].Footer.MetadataLength;
            foreach (SegmentFile file in chain)
            {
                if (!kept.Contains(file.Footer.Number))
                {
                    between++;
                    bytes += file == chain[0] ? 0 : file.Length;
                }
                else if (always ? between > 0 : IsWorthABase(between, bytes, tables, settings.ChainMax))
                {
                    return file.Footer.Number;
                }
                else
                {
                    (between, bytes) = (0, 0);
                }
            }

            return null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>Whether so many segments, with so many bytes, should become a base with tables of that size.</summary>
    internal static bool IsWorthABase(long count, long bytes, long tables, long chainMax) => count >= chainMax
        && (tables < LargeTablesBytes || bytes >= Amortization * tables || count >= Amortization * chainMax);

    /// <summary>What some checkpoints need.</summary>
    internal sealed record Needs(HashSet<long> Numbers, HashSet<long> Ids);
}
