using System.Buffers.Binary;
using System.Security.Cryptography;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Databases;

/// <summary>
/// Takes one slot: decides whether its log can be trusted here, fences the old owner, and only then reads the log.
/// </summary>
internal sealed class SlotTakeover(StoreParts parts, StoreWatch watch)
{
    /// <summary>An owner that sleeps through more takeovers cannot learn what became of its last batch.</summary>
    private const int TakeoversKept = 16;

    /// <summary>Null when the row has changed, or must not be taken. The latter is reported.</summary>
    /// <param name="row">A row with its details, whose owner has stopped or is overdue.</param>
    /// <param name="mayRenew">True: a free slot that cannot be trusted gets a new log.</param>
    /// <param name="directory">Makes the directory of the manager's socket.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="IOException">The store does not answer.</exception>
    public async Task<SqlSlot?> TryAsync(
        SlotRow row, bool mayRenew, Func<SocketDirectory> directory, CancellationToken cancel)
    {
        string origin = parts.Table.ReadOrigin(isHeartbeat: false, cancel);
        parts.Databases.Recall(row);
        bool isTrusted = row.Origin == SlotRow.Accepted || Fingerprint.AreSame(row.Origin, origin);
        if (await parts.Databases.HasLaterEpochAsync(row, cancel).ConfigureAwait(false) && isTrusted)
        {
            // If the row still has its mark, nobody has raised the epoch in this store.
            if (parts.Table.TryDistrust(row.Node, row.Mark, SlotRow.OldCopy, cancel))
            {
                parts.Heartbeat.SawOldCopy($"the databases have transactions from a later start of {row.Node}");
            }

            return null;
        }

        string? objection = !isTrusted ? Distrusted(row)
            : parts.Databases.MissingOf(row) is { } missing
                ? $"The slot {row.Node} may have unfinished transactions in the database {missing}, and this program "
                    + "has none of that name at the same place. Start a replica that has it. If it has only moved, "
                    + $"run: {Accepting(row)}"
            : null;
        if (objection is not null && !(mayRenew && row.Status == SlotRow.Free))
        {
            parts.Reports.Set(SubjectOf(row), objection);
            return null;
        }

        SlotRow taken = Next(objection is null ? row : Renewed(row, isTrusted), origin);
        if (parts.Heartbeat.HasUnsavedSign || !TryFence(row, taken, cancel))
        {
            return null;
        }

        if (!isTrusted && row.Origin.Length > 0)
        {
            parts.Reports.OldCopy(
                $"the slot {row.Node} was last written in another copy, and gets a new log", showsLoss: false);
        }

        watch.EndSessions(row.Status == SlotRow.Free ? [] : taken.Takeovers.Select(one => one.Owner));
        return Open(taken, directory, cancel);
    }

    /// <summary>Names the report about a row, which ends when the row changes.</summary>
    public static string SubjectOf(SlotRow row) => $"slot {row.Node} {row.Mark} {row.Origin}";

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
            Owner = parts.Databases.Tag,
            IsDirect = parts.Table.IsDirect,
            Resources = SqlSlot.ResourcesOf(parts.Databases, row),
            Takeovers =
            [
                .. isCopy ? [] : row.Takeovers.TakeLast(TakeoversKept - 1),
                Takeover.Parse(ended.ToString()) ?? ended with { Owner = "" },
            ],
        };
    }

    private bool TryFence(SlotRow row, SlotRow taken, CancellationToken cancel)
    {
        try
        {
            return parts.Table.TryTake(row, taken, cancel);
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
            taken.FirstPosition == 0 ? [] : parts.Table.ReadLog(taken.Node, taken.FirstPosition, cancel);
        if (!Fingerprint.AreSame(taken.Origin, parts.Table.ReadOrigin(isHeartbeat: false, cancel))
            || !parts.Table.TryConfirm(taken.Node, taken.Mark, cancel))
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
                ? new SqlSlot(parts, taken, batches.Select(one => one.Batch), directory)
                : throw new InvalidDataException("its batches are not those that the slot names");
        }
        catch (InvalidDataException e)
        {
            directory.Dispose();
            parts.Reports.Lost($"The log of {taken.Node} is damaged: {e.Message}.");
            parts.Table.TryDistrust(taken.Node, taken.Mark, SlotRow.Damaged, cancel);
            parts.Table.Release(taken.Node, taken.Mark, SlotRow.Unfinished, cancel);
            return null;
        }

        parts.Heartbeat.Add(slot);
        try
        {
            using CancellationTokenRegistration closing = cancel.Register(slot.BeginClose);
            slot.Log.WriteSnapshot();
            return slot;
        }
        catch (LogFailedException e)
        {
            slot.Dispose();
            throw new IOException(e.Message, e);
        }
    }

    private string Distrusted(SlotRow row)
    {
        string delete = $"finish its prepared branches manually, and run: DELETE FROM {parts.Databases.StoreSql.Slots} "
            + $"WHERE node = '{row.Node}'";
        return row.Origin == SlotRow.Damaged
            ? $"The log of the slot {row.Node} is damaged, and is not recovered. Please {delete}"
            : $"The slot {row.Node} is not recovered, because the store is an old copy: it was restored, cloned or "
                + "failed over, and commit records may be missing. If it has lost nothing and is no clone, run: "
                + $"{Accepting(row)}. Otherwise {delete}";
    }

    private string Accepting(SlotRow row) =>
        $"UPDATE {parts.Databases.StoreSql.Slots} SET origin = '{SlotRow.Accepted}' WHERE node = '{row.Node}'";
}
