using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>
/// Judges the <see cref="StandbyGap"/>s of other processes in one database. Those processes may have ended, and their
/// lists of commits with them.
/// </summary>
internal sealed class InheritedGaps(XaDatabase database, GapTables tables)
{
    /// <summary>After a failover, a process that still runs needs some seconds to judge its own gap.</summary>
    private const int OwnerFirstMs = 10_000;

    private StandbyWatch.View? _before;
    private long? _lostAtMs;

    private StandbyWatch Watch => database.Standbys!;

    /// <param name="stored">The gaps of the other processes, in any database.</param>
    /// <param name="view">A reading that is newer than that list.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task UpdateAsync(StandbyGap[] stored, StandbyWatch.View view, CancellationToken cancel)
    {
        (string name, ServerTimeline now) = (database.Name, view.Reign.Timeline);
        StandbyGap[] open = [.. stored.Where(one => one.IsOpen && one.PromotionsUntil(name, now) == 0)];
        StandbyGap[] earlier = [.. stored.Where(one => one.PromotionsUntil(name, now) > 0)];
        StandbyGap[] lost = [.. earlier.Where(one => !one.IsKeptBy(name, now))];
        if (lost.Any(one => one.HasBegunIn(name, now)) && await FollowsShutdownAsync(now, cancel).ConfigureAwait(false))
        {
            lost = [.. lost.Where(one => !one.HasBegunIn(name, now))];
        }

        StandbyGap[] over = [.. open.Where(one => IsOver(one, view))];
        (_before, _lostAtMs) = (view, lost is [] ? null : _lostAtMs ?? database.Time.NowMs());
        Watch.Inherited = lost is [_, ..] ? TextOfLoss(lost)
            : open.Except(over).ToArray() is [_, ..] left
                ? $"Since {SinceOf(left)} UTC, another process has committed in {name} without a standby, which has "
                    + "not caught up yet. Its promotion can split transactions."
            : null;

        // This process may not know the standby that was left out. So the gap stays, with a position for its end.
        await tables.ChangeAsync(
            database, [.. over.Select(one => one.ClosedAt(view.Flushed)).Distinct()],
            [.. over, .. earlier.Except(lost)], cancel).ConfigureAwait(false);
        if (database.Time.NowMs() - _lostAtMs >= OwnerFirstMs)
        {
            using Deadline deadline = new(Databases.DatabaseLimits.Patience, database.Time, cancel);
            await database.Repair.ReportAsync(database.Client!, TextOfLoss(lost), deadline.Token).ConfigureAwait(false);
            await tables.ChangeAsync(database, [], lost, cancel).ConfigureAwait(false);
            (Watch.Inherited, _lostAtMs) = (null, null);
        }
    }

    private static string SinceOf(StandbyGap[] gaps) => EndedBranches.TextOf(gaps.Min(one => one.Since));

    private async Task<bool> FollowsShutdownAsync(ServerTimeline now, CancellationToken cancel)
    {
        bool follows = false;
        return await tables.TryUseAsync(
            database,
            async (connection, limit) => follows = await database.TwoPhase!.Standbys!
                .FollowsShutdownAsync(connection, now.Number - 1, limit).ConfigureAwait(false),
            cancel).ConfigureAwait(false) && follows;
    }

    private bool IsOver(StandbyGap gap, StandbyWatch.View view) => Watch.WhyLeftOut is null && (view.HasStandbys
        ? _before?.Reign == view.Reign && view.Confirmed >= _before.Flushed
        : (database.Time.GetUtcNow() - gap.Since).TotalMilliseconds >= KnownStandby.ForgottenMs);

    private string TextOfLoss(StandbyGap[] lost) =>
        $"A failover of {database.Name} may have promoted a standby that another process had left out. The "
        + $"transactions that it committed from {SinceOf(lost)} UTC until the failover may be missing there, while "
        + "other databases keep them and their messages were sent. Compare the data.";
}
