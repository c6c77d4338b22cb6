using System.Text.Json.Nodes;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Store;

/// <summary>What recovery does with one transaction of a slot that is trusted as it is.</summary>
/// <param name="Slot">The slot.</param>
/// <param name="Action">The transaction.</param>
/// <param name="PreparedIn">The databases in which a branch of it was found.</param>
/// <param name="Decision">"commit", "roll back" or "wait".</param>
/// <param name="Reason">For people.</param>
internal sealed record PlannedAction(
    string Slot, AtomicActionId Action, string[] PreparedIn, string Decision, string Reason)
{
    public static readonly string[] Columns = ["slot", "action", "prepared in", "decision", "reason"];

    public string[] Cells => [Slot, Action.ToString(), string.Join(", ", PreparedIn), Decision, Reason];

    public JsonObject ToJson() => new()
    {
        ["slot"] = Slot,
        ["action"] = Action.ToString(),
        ["preparedIn"] = JsonForms.Array(PreparedIn, name => name),
        ["decision"] = Decision,
        ["reason"] = Reason,
    };
}

/// <summary>Predicts recovery from the logs of slots that nobody runs, and from the databases.</summary>
internal static class RecoveryPlan
{
    public const string Commit = "commit", RollBack = "roll back", Wait = "wait";

    /// <summary>Each transaction that has a record or a prepared branch.</summary>
    public static async Task<PlannedAction[]> OfAsync(
        IEnumerable<StoredSlot> slots, StoreOrphans databases, CancellationToken cancel)
    {
        List<(string Database, PreparedBranch Branch)> shown = await databases.ScanAsync(null, cancel);
        Dictionary<Guid, string> decided = await databases.DecisionsAsync(shown.Select(one => one.Branch), cancel);
        List<PlannedAction> plan = [];
        foreach (StoredSlot slot in slots)
        {
            ILookup<AtomicActionId, (string Database, PreparedBranch Branch)> prepared = shown
                .Where(one => StoreBranches.EpochOf(one.Branch, slot.Row.Log) is not null)
                .ToLookup(one => one.Branch.Managed?.Action
                    ?? one.Branch.Assisted!.Value.ActionAt(NodeName.Parse(slot.Row.Node)));
            foreach (AtomicActionId action in slot.Unfinished.Select(one => one.Action)
                .Union(prepared.Select(one => one.Key)))
            {
                (string decision, string reason) = DecisionOf(
                    slot, action, [.. prepared[action].Select(one => one.Branch)], decided, databases.Failures.Count);
                string[] places =
                    [.. prepared[action].Select(one => one.Database).Distinct().Order(StringComparer.Ordinal)];
                plan.Add(new PlannedAction(slot.Row.Node, action, places, decision, reason));
            }
        }

        return [.. plan];
    }

    /// <summary>What the plan cannot show.</summary>
    public static IEnumerable<string> NotesOf(StoreOrphans databases) => databases.Failures.Select(one => one.Why)
        .Distinct().Select(why => $"{why} Branches there that have no decision are rolled back too.");

    private static (string Decision, string Reason) DecisionOf(
        StoredSlot slot, AtomicActionId action, PreparedBranch[] branches, Dictionary<Guid, string> decided, int unread)
    {
        Guid[] keys = [.. branches.Select(one => one.DecidedAt?.Action).OfType<Guid>()];
        string? decider = keys.Select(decided.GetValueOrDefault).OfType<string>().FirstOrDefault();
        string missing = branches.Any(one => StoreBranches.EpochOf(one, slot.Row.Log) > slot.Row.Epoch)
            ? "the store has lost this start of the slot, with any commit record"
            : "the log has no commit record";
        return slot.Unfinished.LastOrDefault(one => one.Action.Equals(action)) switch
        {
            _ when slot.Unread is { } why => (Wait, why),
            { Note: [_, ..] note } => (Wait, note),
            { Outcome: Outcome.Committed } commit =>
                (Commit, $"the log has a commit record for {string.Join(", ", commit.Branches.Select(one => one.To))}"),
            { } ready => (Wait, $"in doubt: node {ready.Superior} decides"),
            null when decider is not null => (Commit, $"the database {decider} has decided"),
            null when branches.Any(one => OutcomeTable.MayDecide(one.DecidedAt)) =>
                (Wait, "a one-phase database decides, which only the application can read"),
            null when keys.Length > 0 && unread > 0 =>
                (RollBack, $"{missing}; it is committed if a database that was not scanned has decided so"),
            null => (RollBack, missing),
        };
    }
}
