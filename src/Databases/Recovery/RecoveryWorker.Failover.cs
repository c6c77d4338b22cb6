using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <content>Watches for failovers, and judges a branch that is missing after one.</content>
internal sealed partial class RecoveryWorker
{
    /// <summary>About 25 s, in which the store's heartbeat reaches the new server.</summary>
    private const int FailoverDeferralsMax = 30;

    private volatile bool _isLookWanted;

    /// <summary>Null where nothing is known about failovers.</summary>
    public IDatabaseSlot? Slot { get; set; }

    private SqlDatabase? Watched => database is SqlDatabase { HasTimeline: true } sql ? sql : null;

    private bool IsDeclared => parts.Options.IsDeclaredLossless(Watched!.Name)
        || Slot?.IsDeclaredLossless(parts.Registry, name) == true;

    /// <summary>
    /// Called when a branch begins. A failover can leave the branch in doubt, so the last reading of the server has to
    /// be recent.
    /// </summary>
    public void Used()
    {
        if (Watched is { Failovers.Replicated: not null } sql)
        {
            parts.Options.Catalog.Use(sql);
            if (!_isLookWanted && sql.Failovers.IsDue)
            {
                _isLookWanted = true;
                _wake.Set();
            }
        }
    }

    /// <summary>
    /// Reads the server's state if a reading is due. Runs after a scan, or after a call of <see cref="Used"/>.
    /// </summary>
    private async Task LookIfDueAsync(CancellationToken stop)
    {
        try
        {
            if (Watched is { } sql && (sql.Failovers.IsDue || sql.Failovers.Started != sql.Started))
            {
                await LookAsync(sql, stop).ConfigureAwait(false);
            }

            await (Watched?.RefreshStandbysAsync(isWanted: false, stop) ?? Task.CompletedTask).ConfigureAwait(false);
            if (database is SqlDatabase server && server.TakeWalWarning())
            {
                DatabasesLog.WalFunctionsRejected(parts.Logger, name);
            }
        }
        catch (Exception e)
            when (!stop.IsCancellationRequested && (XaDialect.IsOfDriver(e) || e is OperationCanceledException))
        {
            // The next scan reports a database that cannot be reached.
        }
        finally
        {
            _isLookWanted = false;
        }
    }

    private async Task LookAsync(SqlDatabase sql, CancellationToken stop)
    {
        sql.Failovers.Postpone(sql.Started);
        sql.Standbys?.IsDeclaredLossless |= IsDeclared;
        using Deadline deadline = new(DatabaseLimits.ConnectTimeout, parts.Time, stop);
        if (await sql.UseAsync(
                connection => sql.Failovers.LookAsync(connection, IsDeclared, deadline.Token), deadline.Token)
            .ConfigureAwait(false) is { } proof)
        {
            DatabasesLog.FailedOver(parts.Logger, name, proof);
        }

        if (sql.Failovers.WaitsForSomeStandbys && !IsDeclared && sql.Failovers.TakeAdvice())
        {
            DatabasesLog.FailoverUnproven(parts.Logger, name);
        }
    }

    /// <summary>
    /// Determines the outcome of a branch that is missing after a failover. The branch's transaction ID is valid on a
    /// new timeline if the failover has lost nothing, or if the new server is known to have got the branch.
    /// </summary>
    private async Task<TransactionFate> ResolveDoubtAsync(PendingOrder order, CancellationToken stop)
    {
        (long timeline, bool mayChange) =
            Slot?.FollowFailovers(parts.Registry, name, order.Note.Timeline) ?? (order.Note.Timeline, false);
        if (Watched is { } sql)
        {
            await LookAsync(sql, stop).ConfigureAwait(false);
            await sql.RefreshStandbysAsync(isWanted: false, stop).ConfigureAwait(false);
            timeline = sql.Failovers.Follow(sql.Standbys?.Ended.KeptOn(order.Branch.Action) ?? timeline);
        }

        TransactionFate outcome = timeline == order.Note.Timeline
            ? TransactionFate.Doubtful
            : (await database.FatesAsync([order.Note with { Timeline = (int)timeline }], stop)
                .ConfigureAwait(false))[0];
        return outcome == TransactionFate.Doubtful && mayChange && order.Deferrals < FailoverDeferralsMax
            ? TransactionFate.InProgress
            : outcome;
    }
}
