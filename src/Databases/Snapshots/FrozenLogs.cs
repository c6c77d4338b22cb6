using System.Formats.Asn1;
using Ccr.AtomicActions;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The slots in the paused databases. Their logs cannot change during a pause.</summary>
internal sealed class FrozenLogs
{
    private readonly PausedDatabase[] _paused;
    private readonly ILookup<ulong, (PausedDatabase Store, SlotRow Row)> _byLog;
    private readonly SlotRow[] _all, _inUse;
    private readonly Dictionary<ulong, ILookup<AtomicActionId?, LogContent>> _records = [];

    private FrozenLogs(PausedDatabase[] paused, List<SlotRow>[] rows)
    {
        _paused = paused;
        _all = [.. rows.SelectMany(some => some)];
        _inUse = Array.FindAll(_all, row => row.Status != SlotRow.Free);
        _byLog = paused.Zip(rows).SelectMany(pair => pair.Second.Select(row => (Store: pair.First, Row: row)))
            .Where(one => one.Row.IsUsable).ToLookup(one => AssistedName.HashOf(one.Row.Log));
    }

    /// <summary>The hashes of the logs.</summary>
    public IEnumerable<ulong> Logs => _byLog.Select(one => one.Key);

    public static async Task<FrozenLogs> ReadAsync(PausedDatabase[] paused, CancellationToken cancel) =>
        new(paused, await Task.WhenAll(paused.Select(one => one.SlotsAsync(cancel))).ConfigureAwait(false));

    /// <summary>Identifies the log of a branch. Null if Ccr has not named the branch.</summary>
    public static ulong? LogOf(PreparedBranch branch) =>
        branch.Managed is { } name ? AssistedName.HashOf(name.Manager.Log) : branch.Assisted?.LogHash;

    public bool Has(ulong log) => _byLog.Contains(log);

    /// <summary>True for the tag of a process that owns one of the slots, or has lost one to a takeover.</summary>
    public bool HasOwner(string tag) =>
        _all.Any(slot => slot.Owner == tag || slot.Takeovers.Any(earlier => earlier.Owner == tag));

    public bool HasApplicationOf(NodeName node) =>
        _all.Any(slot => slot.IsUsable && SlotNames.AreOfOneApplication(slot.Identity.Node, node));

    /// <summary>
    /// Finds a slot whose owner has not listed its one-phase databases, where it could decide during a pause. Releases
    /// up to 0.3.0 have stored such slots.
    /// </summary>
    public SlotRow? UnlistedOwner(PausedDatabase[] read, SnapshotSetup setup) => _inUse.FirstOrDefault(
        slot => slot.Status == SlotRow.Taken && slot.Owner != setup.Tag && (setup.IsOwn(slot) || UsesTwoOf(read, slot))
            && !_inUse.Any(same => same.Owner == slot.Owner && DirectDatabases.IsOfOwner(same)));

    /// <summary>The tags of the processes that the pause stops, and that share no session in the database.</summary>
    public IEnumerable<string> OwnersIn(PausedDatabase database) =>
        from slot in _inUse
        where OnePhaseNames.Of(slot) is [] && DirectDatabases.Of(slot)
            .Any(name => slot.Resources.GetValueOrDefault(name) is { } place && IsAt(database, place))
        select slot.Owner;

    /// <summary>True for a branch of Ccr whose decision the pause does not prevent.</summary>
    public bool IsUncontrolled(PreparedBranch branch) =>
        branch.IsOfNewerRelease || (LogOf(branch) is { } log && !Has(log)) || OutcomeTable.MayDecide(branch.DecidedAt);

    /// <summary>Says which replica could decide in a database that is not paused, or returns null.</summary>
    public async Task<string?> WhyIncompleteAsync(PausedDatabase[] read, SnapshotSetup setup, CancellationToken cancel)
    {
        foreach (SlotRow slot in _inUse)
        {
            bool isOwn = setup.IsOwn(slot);
            if (isOwn && !slot.IsUsable)
            {
                return $"The slot {slot.Node} belongs to a newer release of Ccr.";
            }

            if (!isOwn && !UsesTwoOf(read, slot))
            {
                continue;
            }

            if (read.Length > 1 && OnePhaseNames.Of(slot) is [string local, ..])
            {
                return $"{slot.Node} also uses the one-phase database {Printable.Clause(local)}, whose commits Ccr "
                    + "cannot pause. Stop that replica first. If it was killed, start it, and stop it cleanly.";
            }

            foreach ((string name, string place) in slot.Resources)
            {
                if (!_paused.Any(one => IsAt(one, place) || (isOwn && IsNamed(one, name, place)))
                    && !(isOwn && await setup.NeverDecidesAsync(name, cancel).ConfigureAwait(false)))
                {
                    return _paused.Any(one => one.Name == name)
                        ? $"The slot {slot.Node} has another database under the name {name}. After the restore of "
                            + "a backup of Ccr, first run 'ccrctl after-restore BACKUP-DIR --production --store "
                            + "env:CCR_STORE'. If the original still runs, replace --production by --copy. In "
                            + "another restore or a clone, delete the copied slots with 'ccrctl recover --store "
                            + "env:CCR_STORE --discard'."
                        : $"{slot.Node} also uses the database {name}, and can decide transactions there. Add that "
                            + "database to the reader.";
                }
            }
        }

        return null;
    }

    /// <summary>
    /// True if the branch's transaction may commit while the logs are frozen. That needs a commit record, or a vote
    /// that was given to a coordinator whose log is somewhere else.
    /// </summary>
    public async Task<bool> MayCommitAsync(PreparedBranch branch, CancellationToken cancel)
    {
        if (branch.Managed?.Call is { } call && !Has(call.CallerLog))
        {
            return true; // the database of that log decides, and is not paused
        }

        ulong first = LogOf(branch)!.Value;
        AtomicActionId action =
            branch.Managed?.Action ?? branch.Assisted!.Value.ActionAt(_byLog[first].First().Row.Identity.Node);
        List<ulong> logs = [first];
        for (int next = 0; next < logs.Count; next++)
        {
            foreach (LogContent record in (await RecordsAsync(logs[next], cancel).ConfigureAwait(false))[action])
            {
                if (record is not LogReady ready || AssistedName.HashOf(ready.Superior.Log) is var log && !Has(log))
                {
                    return true;
                }

                logs = [.. logs.Union([log])];
            }
        }

        return false;
    }

    private static bool IsAt(PausedDatabase database, string place) => Fingerprint.AreSame(place, database.Place);

    private static bool UsesTwoOf(PausedDatabase[] read, SlotRow slot) =>
        read.Count(one => slot.Resources.Values.Any(place => IsAt(one, place))) >= 2;

    /// <summary>
    /// True if a slot's database matches a paused one by name. The replica may not have reached it yet, or may have
    /// last seen it before a failover.
    /// </summary>
    private static bool IsNamed(PausedDatabase database, string name, string place) =>
        name.Equals(database.Name, StringComparison.OrdinalIgnoreCase)
        && (!Fingerprint.IsKnown(place) || Fingerprint.IdentityOf(place) == Fingerprint.IdentityOf(database.Place));

    /// <exception cref="InvalidDataException">The log is damaged.</exception>
    internal static List<LogContent> LiveRecordsOf(SlotRow slot, List<(long Position, byte[] Batch)> batches)
    {
        LiveRecords live = new();
        foreach (byte[] batch in slot.BatchesOf(batches))
        {
            for (ReadOnlySpan<byte> rest = batch; !rest.IsEmpty;)
            {
                if (!AsnDecoder.TryReadEncodedValue(rest, AsnEncodingRules.BER, out _, out _, out _, out int size)
                    || LogRecord.Decode(rest[..size], slot.Log, out _) is not { } record)
                {
                    throw new InvalidDataException("one of its records cannot be read");
                }

                live.Apply(record.Content);
                rest = rest[size..];
            }
        }

        return live.Snapshot();
    }

    /// <summary>A copied store can have the same log as its original, so all slots with that log count.</summary>
    private async Task<ILookup<AtomicActionId?, LogContent>> RecordsAsync(ulong log, CancellationToken cancel)
    {
        if (_records.TryGetValue(log, out ILookup<AtomicActionId?, LogContent>? known))
        {
            return known;
        }

        List<LogContent> records = [];
        foreach ((PausedDatabase store, SlotRow slot) in _byLog[log])
        {
            try
            {
                records.AddRange(LiveRecordsOf(slot, await store.BatchesAsync(slot, cancel).ConfigureAwait(false)));
            }
            catch (InvalidDataException e)
            {
                throw SnapshotRequest.NotNow($"The log of {slot.Node} is damaged: {Printable.Clause(e.Message)}.", e);
            }
        }

        return _records[log] = records.ToLookup(BranchOutcome.ActionOf);
    }
}
