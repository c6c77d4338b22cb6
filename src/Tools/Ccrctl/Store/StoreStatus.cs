using System.Globalization;
using System.Text.Json.Nodes;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;

namespace Ccr.Ccrctl.Store;

/// <summary>ccrctl status of a log store: its slots, and whether their owners are alive.</summary>
internal static class StoreStatus
{
    public const string Alive = "alive";

    /// <summary>A row holds no time, so it is watched for as long as three heartbeats take.</summary>
    private const int Looks = 18, LookMs = 200;

    public static async Task<int> RunAsync(StoreRequest request, CancellationToken cancel)
    {
        await using ReadOnlyDatabase store = await request.ConnectAsync(cancel);
        (StoredSlot Slot, string Liveness)[] seen = await WatchAsync(store, request.Slot, cancel);
        Print(request, seen);
        return StoredSlot.ExitCodeOf([.. seen.Select(one => one.Slot)]);
    }

    /// <summary>One slot or all, each with the liveness of its owner.</summary>
    public static async Task<(StoredSlot Slot, string Liveness)[]> WatchAsync(
        ReadOnlyDatabase store, string? only, CancellationToken cancel)
    {
        List<SlotRow> first = await StoreReader.RowsAsync(store, cancel);
        bool IsSilent(SlotRow row) => row.Status == SlotRow.Taken && (only ?? row.Node) == row.Node
            && first.Exists(one => (one.Node, one.Mark, one.Beat) == (row.Node, row.Mark, row.Beat));

        List<SlotRow> rows = first;
        for (int look = 0; look < Looks && rows.Exists(IsSilent); look++)
        {
            await Task.Delay(LookMs, cancel);
            rows = await StoreReader.RowsAsync(store, cancel);
        }

        List<StoredSlot> slots = await StoreReader.SlotsAsync(store, only, cancel);
        return
        [
            .. slots.Select(slot => (slot, slot.Row.Status != SlotRow.Taken ? "stopped"
                : !IsSilent(slot.Row) ? Alive
                : slot.Row is { IsDirect: true, HasSession: false } ? "gone"
                : "silent")),
        ];
    }

    private static void Print(StoreRequest request, (StoredSlot Slot, string Liveness)[] seen)
    {
        if (request.WantsJson)
        {
            request.Terminal.Json(
                new JsonObject { ["slots"] = JsonForms.Array(seen, one => JsonOf(one.Slot, one.Liveness)) });
            return;
        }

        request.Terminal.Table(
            ["slot", "status", "owner", "liveness", "epoch", "unfinished", "in doubt", "databases", "note"],
            seen.Select(one => new[]
            {
                one.Slot.Row.Node, one.Slot.Row.Status, one.Slot.Row.Owner, one.Liveness, Text(one.Slot.Row.Epoch),
                Text(Count(one.Slot)), Text(Count(one.Slot, Outcome.InDoubt)),
                string.Join(", ", one.Slot.Row.Resources.Keys), one.Slot.Note ?? "",
            }),
            "The store has no slots.",
            details: ["owner", "epoch"]);
        if (request.Terminal.DrawsTables)
        {
            Explain(request, seen);
        }
    }

    /// <summary>Without these remarks, the table looks healthy after a replica's death.</summary>
    private static void Explain(StoreRequest request, (StoredSlot Slot, string Liveness)[] seen)
    {
        Terminal terminal = request.Terminal;
        foreach (IGrouping<string, string> owned in seen.Where(one => one.Liveness == Alive)
            .GroupBy(one => one.Slot.Row.Owner, one => one.Slot.Row.Node).Where(slots => slots.Count() > 1))
        {
            terminal.Line($"One replica owns {string.Join(" and ", owned)}, because it has taken over from another.");
        }

        if (seen.Any(one => one.Liveness != Alive && one.Slot.Row.Status != SlotRow.Free))
        {
            terminal.Line("The counts include only transactions with a record in the log. A replica that is not alive "
                + "may have left more prepared branches. To list them, run: "
                + $"{CommandLine.InvokedAs} orphans{request.AdviceOptions}");
        }
    }

    private static JsonObject JsonOf(StoredSlot slot, string liveness) => new()
    {
        ["slot"] = slot.Row.Node,
        ["application"] = slot.Application,
        ["status"] = slot.Row.Status,
        ["owner"] = slot.Row.Owner,
        ["liveness"] = liveness,
        ["log"] = slot.Row.Log.ToString(),
        ["epoch"] = slot.Row.Epoch,
        ["unfinished"] = Count(slot),
        ["inDoubt"] = Count(slot, Outcome.InDoubt),
        ["databases"] = JsonForms.Array(slot.Row.Resources.Keys, name => name),
        ["note"] = slot.Note ?? "",
    };

    /// <summary>Null when the log was not read to its end.</summary>
    private static int? Count(StoredSlot slot, Outcome? outcome = null) => slot.Unread is not null ? null
        : slot.Unfinished.Where(one => !one.IsKeptOutcome && one.Outcome == (outcome ?? one.Outcome))
            .DistinctBy(one => one.Action).Count();

    private static string Text(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "?";
}
