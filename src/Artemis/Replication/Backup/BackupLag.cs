namespace Ccr.Artemis;

/// <summary>
/// Knows whether a backup lacks a checkpoint that the primary has released, as after its disk was put back to a
/// snapshot. The primary names that checkpoint on each connection.
/// </summary>
internal static class BackupLag
{
    /// <summary>The newest committed checkpoint, or 0.</summary>
    internal static long NewestIn(GroupStore store) =>
        store.Read(state => state.Candidates.LastOrDefault()?.Number ?? 0);

    /// <summary>Remembers a missing checkpoint durably, because the primary may be lost before it sends one.</summary>
    internal static void Note(GroupFolder folder, GroupStore store, long released)
    {
        if (!Has(store, released) && released > folder.MissedCheckpoint)
        {
            folder.MissedCheckpoint = released;
        }
    }

    /// <summary>What a restart on this node would lose, or null.</summary>
    internal static string? Loss(GroupFolder folder, GroupStore store) =>
        folder.MissedCheckpoint is var missed && !Has(store, missed)
        && store.Read(state => state.Candidates.LastOrDefault()) is { } last
            ? FormattableString.Invariant(
                $"This node has only checkpoint {last.Number}, but the primary had released checkpoint {missed}. ")
                + FormattableString.Invariant(
                    $"Resuming it would lose all acknowledged writes since {TimeOf(last):yyyy-MM-dd HH:mm:ss} UTC.")
            : null;

    private static bool Has(GroupStore store, long number) =>
        number == 0 || store.Read(state => state.Candidates.Concat(state.InDoubt).Any(one => one.Number >= number));

    private static DateTimeOffset TimeOf(CheckpointRecord checkpoint) =>
        DateTimeOffset.FromUnixTimeMilliseconds(checkpoint.Figures.TakenAtMs);
}
