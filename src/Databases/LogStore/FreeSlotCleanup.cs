using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Runs the <see cref="DecisionCleanup"/> for the logs of free slots, whose last owner had to keep the youngest
/// decisions. The owner of the first taken slot runs the cleanup.
/// </summary>
internal sealed class FreeSlotCleanup(SqlSlotStore store)
{
    private static readonly long SweepForMs = (long)(DecisionTable.Kept.TotalMilliseconds * 1.5);

    private Dictionary<long, long> _freeSinceMs = [];
    private HashSet<long> _swept = [];

    /// <summary>Runs one cleanup. It does nothing while a database does not respond.</summary>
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

        try
        {
            foreach (SlotRow row in due)
            {
                using Deadline deadline = new(DatabaseLimits.Patience, store.Time, stop);
                await CleanUpAsync(row, deadline.Token).ConfigureAwait(false);
                _ = now - _freeSinceMs[row.Mark] > SweepForMs && _swept.Add(row.Mark);
            }
        }
        catch (Exception) when (!stop.IsCancellationRequested)
        {
            // The rows do no harm, and the next turn tries again. Recovery reports a database that is down.
        }
    }

    private async Task CleanUpAsync(SlotRow row, CancellationToken cancel)
    {
        DatabaseCatalog catalog = store.Databases.Catalog;
        if (store.Databases.Tenants is not null)
        {
            store.Databases.Recall(store.Table.Find(row.Node, cancel) ?? row);
        }

        IEnumerable<KnownDatabase> all = catalog.Definitions.Select(one => new KnownDatabase(catalog[one]));
        DecisionCleanup cleanup = new(
            AssistedName.HashOf(row.Log), all, catalog.Options.OnePhase,
            deadline => Task.FromResult<KnownDatabase[]?>(IsFree(row, deadline) ? [.. all] : null));
        if (await cleanup.RunAsync(cancel).ConfigureAwait(false) is { } shown
            && !shown.Any(one => StoreBranches.EpochOf(one, row.Log) is not null))
        {
            // No branch name refers to the slot's identities of its deciding databases any more.
            foreach (SqlDatabase one in all.Select(known => (SqlDatabase)known.Database!)
                .Where(one => cleanup.Tables.Contains(one.Decisions)))
            {
                await one.RunAsync(
                    c => one.Store!.DeleteIdentitiesAsync(c, one.Name, row.Log, () => IsFree(row, cancel), cancel),
                    cancel).ConfigureAwait(false);
            }
        }
    }

    private bool IsFree(SlotRow row, CancellationToken cancel) => store.Table.Find(row.Node, cancel) is { } now
        && now.Mark == row.Mark && Fingerprint.AreSame(now.Origin, store.Table.Origin)
        && store.Databases.MissingOf(now) is null;
}
