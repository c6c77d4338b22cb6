using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Databases.LogStore;

/// <summary>The database of a log store, and the logs whose transactions have run in that very database.</summary>
/// <param name="store">The store.</param>
/// <param name="self">The manager that asks. It has a slot in the store.</param>
internal sealed class StoreLineage(SqlSlotStore store, ManagerIdentity self)
{
    public SqlDatabase Database => store.Databases.Store;

    /// <summary>The logs of the slots that were last written here, and not in the original of a copy.</summary>
    public IEnumerable<ManagerIdentity> Logs => store.Seen.Where(slot => slot.IsTrusted).Select(slot => slot.Identity)
        .Prepend(self).DistinctBy(one => one.Log);

    /// <summary>
    /// True if the database has all that a start of a slot has committed. After a failover, that also holds for a start
    /// whose owner had freed the slot. The status "free" proves nothing, because a clone frees copied slots too.
    /// </summary>
    public async Task<bool> HasHadAsync(NodeName node, ulong logHash, uint epoch, CancellationToken cancel)
    {
        return Logs.Any(Covers)
            || (await Task.Run(() => store.Table.Find(node.Value, cancel), cancel).ConfigureAwait(false)
                    is { IsUsable: true } row
                && Fingerprint.HaveOneAddress(row.Origin, store.Table.Origin)
                && FinishedSlots.NotedIn(row) is { } finished && Covers(finished));

        bool Covers(ManagerIdentity start) => start.Node == node && start.Log.Hash == logHash && start.Epoch >= epoch;
    }
}
