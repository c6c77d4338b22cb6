using System.Text.Json.Nodes;
using Ccr.Ccrctl.Frames;
using Ccr.Protocol.Messages;

namespace Ccr.Ccrctl.Store;

/// <summary>ccrctl list, log dump and log verify of a log store.</summary>
internal static class StoreLogs
{
    public static async Task<int> ListAsync(StoreRequest request, bool onlyHeld, int most, CancellationToken cancel)
    {
        List<StoredSlot> slots = await StoreReader.SlotsAsync(request, cancel);
        StoredAction[] all =
        [
            .. slots.SelectMany(slot => slot.Unfinished).Where(one => !onlyHeld || one.IsHeld)
                .OrderBy(one => one.IsKeptOutcome),
        ];
        int code = StoredSlot.ExitCodeOf(slots);
        if (request.WantsJson)
        {
            request.Terminal.Json(new JsonObject
            {
                ["total"] = all.Length,
                ["actions"] = JsonForms.Array(all.Take(most), one => one.ToJson()),
                ["notes"] = JsonForms.Array(StoredSlot.NotesOf(slots), note => note),
            });
            return code;
        }

        request.Terminal.Table(
            ["transaction", "slot", "superior", "outcome", "branches", "note"],
            all.Take(most).Select(one => new[]
            {
                one.Action.ToString(), one.Slot, one.Superior?.Value ?? "", Words.Of(one.Outcome),
                string.Join(", ", one.Branches.Select(branch => branch.To)), one.Note,
            }),
            code != ExitCodes.Done ? "Not all logs could be read."
            : onlyHeld ? "Nothing is held in a log. 'ccrctl orphans' also lists the branches that a database decides."
            : "No log has an unfinished transaction. 'ccrctl orphans' also lists those that a database decides.");
        StoredSlot.NotesOf(slots).ToList().ForEach(request.Terminal.Remark);
        if (all.Count(one => one.IsKeptOutcome) is > 0 and int kept)
        {
            request.Terminal.Remark(
                $"Finished: {kept} of {all.Length}. They are listed last, and the log keeps only their outcomes.");
        }

        if (all.Length > most)
        {
            request.Terminal.Remark($"{most} of {all.Length}; more with --limit or --slot.");
        }

        return code;
    }

    public static async Task<int> DumpAsync(StoreRequest request, CancellationToken cancel)
    {
        List<StoredSlot> slots = await StoreReader.SlotsAsync(request, cancel);
        foreach (StoredSlot slot in slots)
        {
            foreach ((long position, LogRecord record) in slot.Records)
            {
                request.Terminal.Output.WriteLine(request.WantsJson
                    ? JsonOf(slot, position, record).ToJsonString()
                    : $"{slot.Row.Node} {record.Sequence,9}  {LogRecordText.Of(record.Content)}");
            }

            if (slot.Unread is { } why)
            {
                request.Terminal.Output.WriteLine(
                    request.WantsJson ? JsonOf(slot, null, null).ToJsonString() : $"{slot.Row.Node}: {why}.");
            }
        }

        return StoredSlot.ExitCodeOf(slots);
    }

    public static async Task<int> VerifyAsync(StoreRequest request, CancellationToken cancel)
    {
        List<StoredSlot> slots = await StoreReader.SlotsAsync(request, cancel);
        if (request.WantsJson)
        {
            request.Terminal.Json(new JsonObject
            {
                ["slots"] = JsonForms.Array(slots, slot => new JsonObject
                {
                    ["slot"] = slot.Row.Node,
                    ["records"] = slot.Records.Count,
                    ["sound"] = slot.Unread is null,
                    ["note"] = slot.Note ?? "",
                }),
            });
        }
        else
        {
            request.Terminal.Table(
                ["slot", "records", "sound", "note"],
                slots.Select(slot => new[]
                {
                    slot.Row.Node, $"{slot.Records.Count}", slot.Unread is null ? "yes" : "no", slot.Note ?? "",
                }),
                "The store has no slots.");
        }

        return StoredSlot.ExitCodeOf(slots);
    }

    private static JsonObject JsonOf(StoredSlot slot, long? position, LogRecord? record) => new()
    {
        ["slot"] = slot.Row.Node,
        ["batch"] = position,
        ["sequence"] = record?.Sequence,
        ["content"] = record is null ? null : LogRecordText.ToJson(record.Content),
        ["damage"] = record is null ? slot.Unread : null,
    };
}
