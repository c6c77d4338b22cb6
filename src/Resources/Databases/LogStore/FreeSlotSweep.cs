using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Deletes the decisions that free slots have left in deciding databases (ADR 0012). Their last owner had to keep the
/// youngest ones. The steps are those of <see cref="DecisionSweep"/>. The owner of the first taken slot does it.
/// </summary>
internal sealed class FreeSlotSweep(SqlSlotStore store)
{
    private static readonly long LastsMs = (long)(DecisionTable.Kept.TotalMilliseconds * 1.5);

    private Dictionary<long, long> _freeSinceMs = [];
    private HashSet<long> _swept = [];

    /// <summary>Does nothing while a database does not answer.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        SlotRow[] rows = [.. store.Heartbeat.Seen.Rows.Where(row => row.IsUsable)];
        SlotRow[] free = [.. rows.Where(row => row is { Status: SlotRow.Free, Epoch: > 0 })];
        long now = store.Time.NowMs();
        _freeSinceMs = free.DistinctBy(row => row.Mark)
            .ToDictionary(row => row.Mark, row => _freeSinceMs.GetValueOrDefault(row.Mark, now));
        _swept = [.. _swept.Where(_freeSinceMs.ContainsKey)];
        SlotRow[] due = [.. free.Where(row => !_swept.Contains(row.Mark))];
        if (due.Length == 0 || rows.Where(row => row.Status == SlotRow.Taken && store.Heartbeat.Seen.IsAlive(row.Owner))
            .MinBy(row => row.Node, StringComparer.Ordinal)?.Owner != store.Databases.Tag)
        {
            return;
        }

        Dictionary<string, IDatabase> databases = [];
        using Deadline late = new(DatabaseLimits.Patience, store.Time, stop);
        try
        {
            foreach (SlotRow row in due.Where(_ => store.Databases.Tenants is not null))
            {
                store.Databases.Recall(store.Table.Find(row.Node, late.Token) ?? row);
            }

            await SweepAsync(databases = store.Databases.OpenAll(), due, late.Token).ConfigureAwait(false);
            _swept.UnionWith(due.Select(row => row.Mark).Where(mark => now - _freeSinceMs[mark] > LastsMs));
        }
        catch (Exception) when (!stop.IsCancellationRequested)
        {
            // The rows do no harm, and the next turn tries again. Recovery reports a database that is down.
        }
        finally
        {
            foreach (IDatabase database in databases.Values)
            {
                await database.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private async Task SweepAsync(Dictionary<string, IDatabase> databases, SlotRow[] due, CancellationToken cancel)
    {
        List<(string Name, IDecisions Decisions, string Clock)> deciding = [];
        foreach ((string name, IDatabase database) in databases)
        {
            if (database.Decisions is { } decisions
                && await decisions.ClockAsync(cancel).ConfigureAwait(false) is { } clock)
            {
                deciding.Add((name, decisions, clock));
            }
        }

        // After the clocks were read: a later owner's decisions are younger, and may concern other databases.
        SlotRow[] free = [.. due.Where(row => deciding.Count > 0 && IsFree(row, cancel))];
        List<PreparedBranch> shown = [];
        foreach (IDatabase database in databases.Values.Where(_ => free.Length > 0))
        {
            shown.AddRange(await database.ScanAsync(cancel).ConfigureAwait(false));
            await database.AwaitStandbysAsync(cancel).ConfigureAwait(false);
        }

        HashSet<Guid> prepared = [.. shown.Select(one => one.DecidedAt?.Action).OfType<Guid>()];
        foreach (SlotRow row in free)
        {
            foreach ((string name, IDecisions decisions, string clock) in deciding)
            {
                if (!shown.Exists(one => StoreBranches.EpochOf(one, row.Log) is not null))
                {
                    await decisions.DeleteRecordedIdsAsync(name, row.Log, () => IsFree(row, cancel), cancel)
                        .ConfigureAwait(false);
                }

                await decisions.SweepAsync(row.Log, clock, prepared, cancel).ConfigureAwait(false);
            }
        }
    }

    private bool IsFree(SlotRow row, CancellationToken cancel) => store.Table.Find(row.Node, cancel) is { } now
        && now.Mark == row.Mark && Fingerprint.AreSame(now.Origin, store.Table.Origin)
        && store.Databases.MissingOf(now) is null;
}
