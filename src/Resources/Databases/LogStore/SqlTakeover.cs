using System.Buffers.Binary;
using System.Security.Cryptography;
using Ccr.CcrManager;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Databases;

/// <summary>The steps of a takeover in a database, for a row whose owner has stopped or is overdue.</summary>
internal sealed class SqlTakeover(SqlSlotStore store, TakeoverWatch watch, SlotRow row, CancellationToken cancel)
    : SlotTakeover<SqlSlot>(watch)
{
    private readonly TakeoverWatch _watch = watch;
    private SlotRow _taken = null!;
    private List<(long Position, byte[] Batch)> _batches = [];

    public bool IsOwn { get; init; }

    protected override IEnumerable<string> EarlierOwners =>
        row.Status == SlotRow.Free ? [] : _taken.Takeovers.Select(one => one.Owner);

    /// <summary>Null when the row has changed, or must not be taken. The latter is reported.</summary>
    public async Task<SqlSlot?> TryAsync()
    {
        string origin = store.Table.ReadOrigin(isHeartbeat: false, cancel);
        store.Databases.Recall(row);
        bool isTrusted = row.Origin == SlotRow.Accepted || Fingerprint.AreSame(row.Origin, origin);
        if (await store.Databases.HasLaterEpochAsync(row, cancel).ConfigureAwait(false) && isTrusted)
        {
            // If the row still has its mark, nobody has raised the epoch in this store.
            if (store.Table.TryDistrust(row.Node, row.Mark, SlotRow.OldCopy, cancel))
            {
                store.Heartbeat.SawOldCopy($"the databases have transactions from a later start of {row.Node}");
            }

            return null;
        }

        StoreProblem? objection = row.Origin == SlotRow.Damaged ? new(StoreProblemKind.SlotDamaged, row.Node)
            : !isTrusted ? new(StoreProblemKind.SlotInOldCopy, row.Node)
            : store.Databases.MissingOf(row) is { } missing ? new(StoreProblemKind.DatabaseMissing, row.Node, missing)
            : null;
        if (objection is not null && !(IsOwn && row.Status == SlotRow.Free && !_watch.HasBranches(row.Identity)))
        {
            store.Reports.Reject(row, objection);
            return null;
        }

        _taken = Next(objection is null ? row : Renewed(row, isTrusted), origin);
        SqlSlot? slot = store.Heartbeat.HasPendingOldCopyMark ? null : TryTake(IsOwn, cancel);
        if (slot is not null && !isTrusted && row.Origin.Length > 0)
        {
            store.Reports.OldCopy(
                $"the slot {row.Node} was last written in another copy, and gets a new log", showsLoss: false);
        }

        return slot;
    }

    protected override bool TryFence()
    {
        try
        {
            return store.Table.TryTake(row, _taken, cancel);
        }
        catch (IOException) when (row.Status == SlotRow.Taken)
        {
            _watch.EndSessions([row.Owner]); // one of them may hold the lock on the row
            throw;
        }
    }

    protected override bool TryReadLog()
    {
        _batches = _taken.FirstPosition == 0 ? [] : store.Table.ReadLog(row.Node, _taken.FirstPosition, cancel);
        return Fingerprint.AreSame(_taken.Origin, store.Table.ReadOrigin(isHeartbeat: false, cancel))
            && store.Table.TryConfirm(row.Node, _taken.Mark, cancel);
    }

    protected override SqlSlot Open()
    {
        bool isComplete = _taken.FirstPosition == 0 || (_batches.Count == row.Position - row.FirstPosition + 1
            && _batches[^1].Position == row.Position);
        SqlSlot slot = isComplete
            ? new SqlSlot(store, _taken, _batches.Select(one => one.Batch), IsOwn)
            : throw new InvalidDataException("its batches are not those that the slot names");
        store.Heartbeat.Add(slot);
        return slot;
    }

    protected override void MarkDamaged(string why)
    {
        store.Reports.Lost($"The log of {row.Node} is damaged: {why}.");
        store.Table.TryDistrust(row.Node, _taken.Mark, SlotRow.Damaged, cancel);
        store.Table.Release(row.Node, _taken.Mark, SlotRow.Unfinished, cancel);
    }

    /// <summary>The original of a cloned store may go on with the old log, so the two must not share one.</summary>
    private static SlotRow Renewed(SlotRow row, bool isTrusted) => row with
    {
        Log = LogIdentity.Read(RandomNumberGenerator.GetBytes(LogIdentity.Octets)),
        FirstPosition = 0,
        Resources = new Dictionary<string, string>(),
        State = new Dictionary<string, string>(),
        Takeovers = isTrusted ? row.Takeovers : [],
    };

    private SlotRow Next(SlotRow row, string origin)
    {
        // What a copy says of an owner's last batch may not be what the original said.
        bool isCopy = !Fingerprint.AreSame(row.Origin, origin);
        Takeover ended = new(isCopy ? 0 : row.Mark, row.Position, row.Status == SlotRow.Taken ? row.Owner : "");
        return row with
        {
            Epoch = row.Epoch + 1,
            Mark = (BinaryPrimitives.ReadInt64BigEndian(RandomNumberGenerator.GetBytes(8)) & long.MaxValue) | 1,
            Beat = row.Beat + 1,
            Origin = origin,
            Owner = store.Databases.Tag,
            IsDirect = store.Table.IsDirect,
            Resources = SqlSlot.ResourcesOf(store.Databases, row),
            Takeovers =
            [
                .. isCopy ? [] : row.Takeovers.TakeLast(SharedSlot.TakeoversKept - 1),
                Takeover.Parse(ended.ToString()) ?? ended with { Owner = "" },
            ],
        };
    }
}
