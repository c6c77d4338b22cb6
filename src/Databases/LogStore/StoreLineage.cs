using Ccr.Databases.Recovery;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Databases.LogStore;

/// <summary>Finds the lineage of a SQL log store from its slots.</summary>
/// <param name="store">The store.</param>
/// <param name="self">The manager that asks. It has a slot in the store.</param>
internal sealed class StoreLineage(SqlSlotStore store, ManagerIdentity self) : IStoreLineage
{
    public SqlDatabase Database => store.Databases.Store;

    public IEnumerable<ManagerIdentity> Logs => store.Seen.Where(slot => slot.IsTrusted).Select(slot => slot.Identity)
        .Prepend(self).DistinctBy(one => one.Log);

    public IEnumerable<SqlDatabase> Deciders =>
        store.Databases.CallDeciders.Select(one => store.Databases.Catalog[one]);

    public SqlDatabase? DeciderAt(long place) => store.Databases.CallDeciderAt(place);

    /// <summary>
    /// After a failover, the database also has a start whose owner had freed the slot. The status "free" alone proves
    /// nothing, because a clone frees copied slots too.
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
