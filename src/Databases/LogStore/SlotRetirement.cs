using System.Collections.Concurrent;
using Ccr.CcrManager;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Frees a slot that this process cannot recover, if nothing is left to recover (ADR 0030). It ends no branch and no
/// session, and the slot keeps its log and its origin. So this is also safe in an old copy and in a clone.
/// </summary>
internal sealed class SlotRetirement(SqlSlotStore store, TimeProvider time)
{
    /// <summary>After a failover, a living owner may need this long to reach the new server.</summary>
    private static readonly TimeSpan OwnerGracePeriod = TimeSpan.FromSeconds(15);

    private readonly ConcurrentDictionary<string, (string Version, long Since)> _finished = new(StringComparer.Ordinal);

    /// <summary>True while the slot was found finished, and its owner may still come back.</summary>
    public bool IsWaiting(SlotRow row) => _finished.GetValueOrDefault(row.Node) is var (version, since)
        && version == row.Version && time.GetElapsedTime(since) < OwnerGracePeriod;

    /// <summary>Frees the slot, now or at a later call. Returns false if something may be unfinished.</summary>
    /// <param name="row">A slot without a living owner.</param>
    /// <param name="isTrusted">The store is not a copy of the one in which the slot was written.</param>
    /// <param name="scan">A scan that began after the row was read.</param>
    /// <param name="cancel">Ends the wait.</param>
    public bool TryRetire(SlotRow row, bool isTrusted, SlotScan scan, CancellationToken cancel)
    {
        if (scan.HasBranches || LiveRecordsOf(row, cancel) is not { } live
            || !live.All(one => ConcernsOnlyDatabases(one, row.Resources)))
        {
            return false;
        }

        // In a clone the databases are at other addresses too. Only the original could use a commit record.
        bool isClone = !isTrusted && live.Length == 0 && row.Origin != SlotRow.OldCopy
            && !Fingerprint.HaveOneAddress(row.Origin, store.Table.Origin);
        Dictionary<string, DatabaseDefinition> found = store.Databases.Match(row);
        IReadOnlyDictionary<string, string> own = store.Databases.Places;
        bool IsEmpty(string name, string place) => scan.Empty.Contains(place)
            || (own.GetValueOrDefault(found.GetValueOrDefault(name)?.Name ?? name) is { } now
                && (isClone ? scan.Scanned : scan.Empty).Contains(now) // the original may be on the same server
                && (found.ContainsKey(name) || isClone || (!isTrusted && Fingerprint.HaveOneAddress(now, place))));
        if (!row.Resources.All(one => IsEmpty(one.Key, one.Value)))
        {
            return false;
        }

        if (row.Status == SlotRow.Taken && _finished.GetValueOrDefault(row.Node).Version != row.Version)
        {
            _finished[row.Node] = (row.Version, time.GetTimestamp());
        }

        if (!IsWaiting(row))
        {
            Free(row, cancel);
        }

        return true;
    }

    /// <summary>
    /// Frees a slot. An owner fills reserved batches without changing its row. So if batches can be reserved, this call
    /// only fences the owner. The slot is then freed after its log was read again.
    /// </summary>
    public void Free(SlotRow row, CancellationToken cancel)
    {
        if (row.Status == SlotRow.Taken && store.Databases.StoreSql.OldestSnapshot is not null)
        {
            store.Table.TryFence(row, SlotRow.Unfinished, cancel);
        }
        else if (store.Table.TryFence(row, SlotRow.Free, cancel))
        {
            store.Reports.Retired(row.Node);
        }
    }

    public bool HasNoRecords(SlotRow row, CancellationToken cancel) => LiveRecordsOf(row, cancel) is [];

    /// <summary>
    /// True for a commit record that names only these databases. The record that forgets a commit is not flushed, so
    /// the last commit usually seems unfinished.
    /// </summary>
    public static bool ConcernsOnlyDatabases(LogContent record, IReadOnlyDictionary<string, string> databases) =>
        record is LogCommit { Superior: null, Subordinates.Count: 0 } commit
            && commit.Servers.All(one => databases.ContainsKey(one.Server));

    /// <summary>
    /// Reads the live records of a slot. Returns null if the log is damaged, or has changed since the row was read.
    /// </summary>
    public LogContent[]? LiveRecordsOf(SlotRow row, CancellationToken cancel)
    {
        try
        {
            using BatchLog log = new(row.Identity, row.BatchesOf(store.Table.ReadLog(row, cancel)), null!);
            return [.. log.Recovered.Where(one => !one.NeedsNoWork)];
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }
}
