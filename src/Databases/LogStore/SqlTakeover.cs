using System.Security.Cryptography;
using Ccr.CcrManager;
using Ccr.CcrManager.Links;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The steps of a takeover in a database, for a row whose owner has stopped or is overdue.</summary>
internal sealed class SqlTakeover(SqlSlotStore store, TakeoverWatch watch, SlotRow row, CancellationToken cancel)
    : SlotTakeover<SqlSlot>(watch)
{
    private readonly TakeoverWatch _watch = watch;
    private SlotRow _taken = null!;
    private Dictionary<string, DatabaseDefinition>? _found;
    private List<(long Position, byte[] Batch)> _batches = [];

    public bool IsOwn { get; init; }

    protected override IEnumerable<string> EarlierOwners =>
        row.Status == SlotRow.Free ? [] : _taken.Takeovers.Select(one => one.Owner);

    /// <summary>
    /// True if the log has had peers. A peer can be in doubt about a transaction that has left no record, and query
    /// this log.
    /// </summary>
    private bool HasPeers => row.State.ContainsKey(PeerFile.Name) && row.Origin != SlotRow.Damaged;

    /// <summary>
    /// True if an earlier owner was fenced. That owner may wake up and prepare a branch, so the log must not forget any
    /// database.
    /// </summary>
    private bool HasFencedOwner => row.Takeovers.Any(one => one.Owner.Length > 0);

    /// <summary>
    /// A database of the slot that this program has at another location, or null. The store may then be an undetected
    /// clone.
    /// </summary>
    private string? MovedDatabase =>
        row.Resources.Keys.Except(store.Databases.Match(row).Keys).Intersect(store.Databases.Places.Keys)
            .FirstOrDefault();

    /// <summary>
    /// Takes the slot. Returns null if the row has changed, or must not be taken. The latter is reported.
    /// </summary>
    public async Task<SqlSlot?> TryAsync()
    {
        string origin = store.Table.ReadOrigin(isHeartbeat: false, cancel);
        store.Databases.Recall(row);
        bool isTrusted = row.Origin == SlotRow.Accepted || Fingerprint.AreSame(row.Origin, origin);
        if (!isTrusted && row.Epoch > 0 && store.Heartbeat.Failover.IsPending(origin))
        {
            return null; // the next heartbeat may prove that nothing was lost
        }

        if (!isTrusted)
        {
            store.Finished.Read(row);
            if (!IsOwn && row.Status == SlotRow.Free && store.Finished.Suffices(row)
                && !_watch.HasBranches(row.Identity))
            {
                return null; // only a peer needs the slot, and the stored note answers that peer
            }
        }

        if (IsOwn && row.Status == SlotRow.Free && HasPeers
            && (!isTrusted || (HasFencedOwner && row.Resources.Keys.Except(store.Databases.Places.Keys).Any())))
        {
            return Keep(); // no scan here, because every start skips such slots
        }

        bool hasLaterEpoch = await store.Databases.HasLaterEpochAsync(row, cancel).ConfigureAwait(false);
        if (hasLaterEpoch && isTrusted)
        {
            // If the row still has its mark, nobody has raised the epoch in this store.
            if (store.Table.TryDistrust(row.Node, row.Mark, SlotRow.OldCopy, cancel))
            {
                store.Heartbeat.SawOldCopy($"the databases have transactions from a later start of {row.Node}");
            }

            return null;
        }

        if (isTrusted && store.Databases.MissingOf(row) is null)
        {
            return Take(row, origin);
        }

        if (IsOwn && row.Status == SlotRow.Free && !_watch.HasBranches(row.Identity))
        {
            return Renew(isTrusted, origin);
        }

        if (isTrusted)
        {
            return IsOwn ? null : await TakePartlyAsync(origin).ConfigureAwait(false);
        }

        if (row.Origin == SlotRow.Damaged)
        {
            store.Reports.Reject(row, new(StoreProblemKind.SlotDamaged, row.Node));
        }
        else if (hasLaterEpoch || row.Status == SlotRow.Free || !await TryRetireAsync().ConfigureAwait(false))
        {
            store.Reports.Reject(row, new(StoreProblemKind.SlotInOldCopy, row.Node));
        }

        return null;
    }

    protected override bool TryFence()
    {
        try
        {
            return store.Table.TryTake(row, _taken, cancel);
        }
        catch (IOException) when (row.Status == SlotRow.Taken)
        {
            _watch.EndSessions([row.Owner]); // one of the owner's sessions may hold the row's lock
            throw;
        }
    }

    protected override bool TryReadLog()
    {
        _batches = store.Table.ReadLog(_taken, cancel);
        return Fingerprint.AreSame(_taken.Origin, store.Table.ReadOrigin(isHeartbeat: false, cancel))
            && store.Table.TryConfirm(row.Node, _taken.Mark, cancel);
    }

    protected override SqlSlot Open()
    {
        SqlSlot slot = new(store, _taken, _taken.BatchesOf(_batches), IsOwn)
        {
            Found = _found,
            WasFree = row.Status == SlotRow.Free,
            IsJustTaken = row.Status != SlotRow.Unfinished,
            Inherited = LosslessFailover.Of(row, ReadTimeline),
        };
        store.Heartbeat.Add(slot);
        return slot;
    }

    protected override void MarkDamaged(string why)
    {
        store.Reports.Lost($"The log of {row.Node} is damaged: {why}.");
        store.Table.TryDistrust(row.Node, _taken.Mark, SlotRow.Damaged, cancel);
        store.Table.Release(row.Node, _taken.Mark, SlotRow.Unfinished, cancel);
    }

    private SqlSlot? Take(SlotRow kept, string origin)
    {
        _taken = Next(kept, origin);
        return store.Heartbeat.HasPendingOldCopyMark ? null : TryTake(IsOwn, cancel);
    }

    /// <summary>
    /// Tries to free a slot that may lack records. It commits decided branches only if the store is no clone, because a
    /// clone must not commit the branches of its original.
    /// </summary>
    private async Task<bool> TryRetireAsync()
    {
        if (store.Heartbeat.Failover.HasFollowed(row.Origin)
            && store.Retirement.LiveRecordsOf(row, cancel) is { } live
            && await store.Databases.CommitDecidedAsync(row, live.OfType<LogCommit>(), cancel).ConfigureAwait(false)
                is > 0 and int count)
        {
            store.Reports.CommittedDecided(row.Node, count);
        }

        SlotScan scan = await store.Databases.ScanAsync(row, cancel).ConfigureAwait(false);
        return store.Retirement.TryRetire(row, isTrusted: false, scan, cancel);
    }

    private long ReadTimeline()
    {
        try
        {
            return store.Databases.StoreSql.TimelineOf(
                query => store.Table.QueryText(query, isHeartbeat: false, cancel));
        }
        catch (IOException)
        {
            return 0; // some cloud databases reject the WAL functions
        }
    }

    private SqlSlot? Keep()
    {
        store.KeepForPeers(row);
        return null;
    }

    /// <summary>Makes a free slot usable for a program with another store or other databases.</summary>
    private SqlSlot? Renew(bool isTrusted, string origin)
    {
        if (HasPeers)
        {
            bool isUsable = isTrusted && !HasFencedOwner && MovedDatabase is null
                && store.Retirement.HasNoRecords(row, cancel);
            return !isUsable ? Keep() : Take(
                row with
                {
                    Resources = new Dictionary<string, string>(),
                    State = row.State.Where(one => one.Key != DatabaseRegistry.StateName).ToDictionary(),
                },
                origin);
        }

        SqlSlot? slot = Take(Renewed(row, isTrusted), origin);
        if (slot is not null && row.Epoch > 0)
        {
            store.Reports.Renewed(row.Node);
        }

        return slot;
    }

    /// <summary>Takes the slot of a program with other databases, if this program can recover a part of it.</summary>
    private async Task<SqlSlot?> TakePartlyAsync(string origin)
    {
        if (MovedDatabase is { } moved)
        {
            store.Reports.Reject(row, new(StoreProblemKind.DatabaseMoved, row.Node, moved));
            return null;
        }

        _found = store.Databases.Match(row);
        if (row.Status != SlotRow.Unfinished
            || row.Resources.Keys.FirstOrDefault(name => !_found.ContainsKey(name)) is not { } missing)
        {
            return Take(row, origin);
        }

        SlotScan scan = await store.Databases.ScanAsync(row, cancel).ConfigureAwait(false);
        if (store.Retirement.TryRetire(row, isTrusted: true, scan, cancel))
        {
            return null;
        }

        bool givesWay = store.GivesWay(row); // the head start also runs while the slot is rejected
        if ((scan.HasBranches || store.IsWanted(row)) && !store.WasHeldPartly(row, _found.Count))
        {
            return givesWay ? null : Take(row, origin);
        }

        store.Reports.Reject(row, new(StoreProblemKind.DatabaseMissing, row.Node, missing));
        return null;
    }

    /// <summary>
    /// Gives the row a new log. The original of a cloned store may continue the old log, and the two stores must not
    /// share a log.
    /// </summary>
    private static SlotRow Renewed(SlotRow row, bool isTrusted) => row with
    {
        Log = LogIdentity.Read(RandomNumberGenerator.GetBytes(LogIdentity.Octets)),
        FirstPosition = 0,
        Resources = new Dictionary<string, string>(),
        State = ReplacedLogs.StateAfter(row),
        Takeovers = isTrusted ? row.Takeovers : [],
    };

    /// <summary>Keeps another program's list of databases, and updates only their fingerprints.</summary>
    private Dictionary<string, string> PlacesOf(Dictionary<string, DatabaseDefinition> found)
    {
        IReadOnlyDictionary<string, string> own = store.Databases.Places;
        return row.Resources.ToDictionary(one => one.Key, one => found.GetValueOrDefault(one.Key) is { } database
            && own.GetValueOrDefault(database.Name) is { } now && Fingerprint.IsKnown(now) ? now : one.Value);
    }

    private SlotRow Next(SlotRow row, string origin)
    {
        // A copy and its original may disagree about an owner's last batch.
        bool isCopy = !Fingerprint.AreSame(row.Origin, origin);
        Takeover ended = new(isCopy ? 0 : row.Mark, row.Position, row.Status == SlotRow.Taken ? row.Owner : "");
        return row with
        {
            Epoch = row.Epoch + 1,
            Mark = SlotRow.NewMark(),
            Beat = row.Beat + 1,
            Origin = origin,
            Owner = store.Databases.Tag,
            IsDirect = store.Table.IsDirect,
            Resources = _found is null ? store.Databases.PlacesFor(row) : PlacesOf(_found),
            Takeovers =
            [
                .. isCopy ? [] : row.Takeovers.TakeLast(SharedSlot.TakeoversKept - 1),
                Takeover.Parse(ended.ToString()) ?? ended with { Owner = "" },
            ],
        };
    }
}
