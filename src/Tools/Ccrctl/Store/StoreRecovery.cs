using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Ccr.Clustering;
using Ccr.Common.Time;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Store;

/// <summary>
/// ccrctl recover of a log store: an operator accepts or discards the slots that Ccr does not trust (SEM-6). It ends no
/// branch itself. An accepted slot goes through the usual takeover, which fences the old owner and the deciders.
/// </summary>
/// <param name="request">The store, and perhaps one slot.</param>
/// <param name="discards">The slots are deleted instead, as in a clone.</param>
internal sealed class StoreRecovery(StoreRequest request, bool discards)
{
    /// <summary>A replica needs five heartbeats for a takeover. A branch in doubt can take much longer.</summary>
    private const int WaitMs = 30_000, LookMs = 250;

    /// <param name="confirm">Gets the risk, the subject and the verb, and throws unless the operator agrees.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task<int> RunAsync(Action<string, string, string> confirm, CancellationToken cancel)
    {
        await using ReadOnlyDatabase? store = await request.ConnectUnlessClusterAsync(cancel);
        await using StoreOrphans databases = new(request, store);
        await databases.ConnectAsync(null, cancel);
        (StoredSlot Slot, bool IsAlive)[] seen = await WatchAsync(store, cancel);
        StoredSlot[] idle =
        [
            .. seen.Where(one => !one.IsAlive && (request.Slot ?? one.Slot.Row.Node) == one.Slot.Row.Node)
                .Select(one => one.Slot),
        ];
        PlannedAction[] all = await RecoveryPlan.OfAsync(idle.Where(one => one.Row.IsUsable), databases, cancel);
        StoredSlot[] waiting = [.. idle.Where(one => Waits(one, all))];
        StoredSlot[] chosen = [.. waiting.Where(one => one.Row.IsUsable && (discards || !IsDamaged(one)))];
        PlannedAction[] plan =
        [
            .. all.Where(one => chosen.Any(slot => slot.Row.Node == one.Slot))
                .Select(one => discards ? one with { Decision = "forget" } : one),
        ];
        string[] skipped =
        [
            .. waiting.Except(chosen).Select(one => $"{one.Row.Node} is left alone: {one.Note}."
                + (one.Row.IsUsable ? " Finish its prepared branches manually, and then use --discard." : "")),
        ];
        IEnumerable<string> unread =
            discards ? databases.Failures.Select(one => one.Why).Distinct() : RecoveryPlan.NotesOf(databases);
        Print(chosen, plan, [.. skipped, .. chosen.Length > 0 ? unread : []]);
        int code = skipped.Length > 0 ? ExitCodes.Refused : ExitCodes.Done;
        if (chosen.Length == 0)
        {
            return code;
        }

        string names = string.Join(", ", chosen.Select(one => one.Row.Node));
        confirm(RiskOf(names, plan), chosen.Length == 1 ? names : "all", discards ? "discard" : "recover");
        foreach (StoredSlot slot in chosen)
        {
            SlotRow row = slot.Row;
            await (store is null ? Task.Run(() => Change(row.Node), cancel) : ChangeAsync(store, slot, cancel));
            Say($"{row.Node} is {(discards ? "discarded" : "accepted")}.");
        }

        if (!discards && !seen.Any(one => one.IsAlive))
        {
            Say("Nothing runs on this store. The next replica or node that starts carries out the decisions.");
        }
        else if (!discards && await RemainingAsync(chosen, databases, cancel) is > 0 and int remaining)
        {
            Say($"{remaining} branches are still prepared. A replica's health check says why."
                + (store is null ? "" : $" So does 'ccrctl check{request.AdviceOptions}'."));
            return ExitCodes.Refused;
        }

        return code;
    }

    private static bool IsDamaged(StoredSlot slot) => slot.Damage is not null || slot.Row.Origin == SlotRow.Damaged;

    /// <summary>Waits for those that were found. A database that was not scanned has been named before.</summary>
    private static async Task<int> RemainingAsync(StoredSlot[] slots, StoreOrphans databases, CancellationToken cancel)
    {
        int count = 0;
        await Poll.UntilAsync(
            IsNoneLeftAsync, TimeSpan.FromMilliseconds(WaitMs), TimeSpan.FromMilliseconds(LookMs), TimeProvider.System,
            cancel);
        return count;

        async ValueTask<bool> IsNoneLeftAsync()
        {
            // A replica may take an accepted slot for new transactions, in a higher epoch.
            int failures = databases.Failures.Count;
            count = (await databases.ScanAsync(null, cancel)).Count(one => slots.Any(slot =>
                StoreBranches.EpochOf(one.Branch, slot.Row.Log) <= slot.Row.Epoch + ClusterAdmin.EpochsSkipped));
            if (databases.Failures.Count > failures)
            {
                throw new CommandFailedException(ExitCodes.Unreachable, databases.Failures[^1].Why);
            }

            return count == 0;
        }
    }

    /// <summary>All slots, because any owner that is alive can take over.</summary>
    private async Task<(StoredSlot Slot, bool IsAlive)[]> WatchAsync(ReadOnlyDatabase? store, CancellationToken cancel)
    {
        (StoredSlot Slot, bool IsAlive)[] seen = store is null
            ? [.. request.Cluster!.Slots(null)
                .Select(slot => (slot, slot.Row is { Status: SlotRow.Taken, Origin: not SlotRow.OldCopy }))]
            : [.. (await StoreStatus.WatchAsync(store, null, cancel))
                .Select(one => (one.Slot, one.Liveness == StoreStatus.Alive))];
        return request.Slot is null || Array.Exists(seen, one => one.Slot.Row.Node == request.Slot)
            ? seen
            : throw new CommandFailedException(ExitCodes.Refused, $"The store has no slot '{request.Slot}'.");
    }

    /// <summary>In a database only a replica can tell a copy, so each slot counts that nobody has taken over.</summary>
    private bool Waits(StoredSlot slot, PlannedAction[] plan) => request.Cluster is not null
        ? slot.Note is not null
        : slot.Row.Status != SlotRow.Free || plan.Any(one => one.Slot == slot.Row.Node && one.PreparedIn.Length > 0);

    private string RiskOf(string names, PlannedAction[] plan) => discards
        ? $"This deletes the log of {names}. Its prepared branches stay as they are, and nobody will finish them."
        : $"This trusts the log of {names} as it is: {plan.Count(one => one.Decision == RecoveryPlan.Commit)} "
            + $"transactions are committed, and {plan.Count(one => one.Decision == RecoveryPlan.RollBack)} rolled "
            + "back. If the store has lost a commit record, that rolls back half of a committed transaction. In a "
            + "clone whose original still runs, use --discard instead.";

    private void Print(StoredSlot[] slots, PlannedAction[] plan, string[] notes)
    {
        if (request.WantsJson)
        {
            request.Terminal.Json(new JsonObject
            {
                ["slots"] = JsonForms.Array(slots, slot => slot.Row.Node),
                ["actions"] = JsonForms.Array(plan, one => one.ToJson()),
                ["notes"] = JsonForms.Array(notes, note => note),
            });
            return;
        }

        request.Terminal.Table(
            PlannedAction.Columns, plan.Select(one => one.Cells),
            slots.Length > 0 ? "No unfinished transaction was found."
            : notes.Length > 0 ? "No slot can be recovered by this command."
            : "Nothing needs to be recovered.");
        Array.ForEach(notes, request.Terminal.Remark);
    }

    private void Say(string text) =>
        (request.WantsJson ? request.Terminal.Error : request.Terminal.Output).WriteLine(text);

    private void Change(string node) => request.Cluster!.Use(cluster =>
    {
        if (discards)
        {
            ClusterAdmin.Remove(cluster, node);
        }

        return discards || ClusterAdmin.Accept(cluster, node);
    });

    /// <summary>
    /// Only if the log is still the one that was shown. The new mark fences an owner that is merely paused. The epoch
    /// passes those that the store may have lost: replicas reject a slot with a branch of a later one.
    /// </summary>
    private async Task ChangeAsync(ReadOnlyDatabase store, StoredSlot slot, CancellationToken cancel)
    {
        (StoreSql sql, SlotRow row) = (store.Kind.Store!, slot.Row);
        string update = sql.Update(
            $"origin = '{SlotRow.Accepted}', epoch = epoch + {ClusterAdmin.EpochsSkipped}, beat = beat + 1, "
            + $"mark = {RandomNumberGenerator.GetInt32(1, int.MaxValue)}, "
            + $"status = '{(row.Status == SlotRow.Taken ? SlotRow.Taken : SlotRow.Unfinished)}'",
            $"node = '{row.Node}' AND mark = {row.Mark} AND beat = {row.Beat} AND position = {row.Position}");
        string stillEmpty = $"SELECT 1 FROM {sql.Log} WHERE node = '{row.Node}' AND position = {slot.NextReserved} "
            + "AND batch = ''";
        bool isChanged = await store.WriteAsync(
            async connection =>
            {
                bool isReserved = slot.NextReserved > 0 && sql.OldestSnapshot is not null;
                if (isReserved)
                {
                    await Sql.ExecuteAsync(connection, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED", cancel);
                }

                bool isSame = await Sql.RowsAsync(connection, update, one => one.Number(0), cancel) is [> 0];
                if (isSame && isReserved && await Sql.ScalarAsync(connection, stillEmpty, cancel) is null)
                {
                    await Sql.ExecuteAsync(connection, "ROLLBACK", cancel);
                    return false;
                }

                foreach (string table in isSame && discards ? [sql.Log, sql.Slots] : Array.Empty<string>())
                {
                    await Sql.ExecuteAsync(connection, $"DELETE FROM {table} WHERE node = '{row.Node}'", cancel);
                }

                return isSame;
            },
            cancel);
        if (!isChanged)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"{row.Node} has changed meanwhile, and was left alone. Run the command again.");
        }
    }
}
