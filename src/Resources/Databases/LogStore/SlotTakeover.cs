using System.Buffers.Binary;
using System.Security.Cryptography;
using Ccr.CcrManager;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Databases;

/// <summary>
/// Takes one slot: decides whether its log can be trusted here, fences the old owner, and only then reads the log.
/// </summary>
internal sealed class SlotTakeover(SqlSlotStore store, TakeoverWatch watch)
{
    /// <summary>Null when the row has changed, or must not be taken. The latter is reported.</summary>
    /// <param name="row">A row with its details, whose owner has stopped or is overdue.</param>
    /// <param name="mayRenew">True: a free slot that cannot be trusted gets a new log.</param>
    /// <param name="directory">Makes the directory of the manager's socket.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="IOException">The store does not answer.</exception>
    public async Task<SqlSlot?> TryAsync(
        SlotRow row, bool mayRenew, Func<SocketDirectory> directory, CancellationToken cancel)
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
        if (objection is not null && !(mayRenew && row.Status == SlotRow.Free))
        {
            store.Reports.Reject(row, objection);
            return null;
        }

        SlotRow taken = Next(objection is null ? row : Renewed(row, isTrusted), origin);
        if (store.Heartbeat.HasPendingOldCopyMark || !TryFence(row, taken, cancel))
        {
            return null;
        }

        if (!isTrusted && row.Origin.Length > 0)
        {
            store.Reports.OldCopy(
                $"the slot {row.Node} was last written in another copy, and gets a new log", showsLoss: false);
        }

        watch.EndSessions(row.Status == SlotRow.Free ? [] : taken.Takeovers.Select(one => one.Owner));
        return Open(taken, directory, cancel);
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

    private bool TryFence(SlotRow row, SlotRow taken, CancellationToken cancel)
    {
        try
        {
            return store.Table.TryTake(row, taken, cancel);
        }
        catch (IOException) when (row.Status == SlotRow.Taken)
        {
            watch.EndSessions([row.Owner]); // one of them may hold the lock on the row
            throw;
        }
    }

    private SqlSlot? Open(SlotRow taken, Func<SocketDirectory> makeDirectory, CancellationToken cancel)
    {
        List<(long Position, byte[] Batch)> batches =
            taken.FirstPosition == 0 ? [] : store.Table.ReadLog(taken.Node, taken.FirstPosition, cancel);
        if (!Fingerprint.AreSame(taken.Origin, store.Table.ReadOrigin(isHeartbeat: false, cancel))
            || !store.Table.TryConfirm(taken.Node, taken.Mark, cancel))
        {
            return null; // a failover or another takeover came in between, so the batches may not be those of the row
        }

        SocketDirectory directory = makeDirectory();
        SqlSlot slot;
        try
        {
            bool isComplete = taken.FirstPosition == 0 || (batches.Count == taken.Position - taken.FirstPosition + 1
                && batches[^1].Position == taken.Position);
            slot = isComplete
                ? new SqlSlot(store, taken, batches.Select(one => one.Batch), directory)
                : throw new InvalidDataException("its batches are not those that the slot names");
        }
        catch (InvalidDataException e)
        {
            directory.Dispose();
            store.Reports.Lost($"The log of {taken.Node} is damaged: {e.Message}.");
            store.Table.TryDistrust(taken.Node, taken.Mark, SlotRow.Damaged, cancel);
            store.Table.Release(taken.Node, taken.Mark, SlotRow.Unfinished, cancel);
            return null;
        }

        store.Heartbeat.Add(slot);
        using CancellationTokenRegistration closing = cancel.Register(slot.BeginClose);
        if (slot.TryWriteSnapshot())
        {
            return slot;
        }

        slot.Dispose();
        throw new IOException(slot.Failure);
    }
}
