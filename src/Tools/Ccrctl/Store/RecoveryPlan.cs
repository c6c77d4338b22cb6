using System.Diagnostics;
using System.Text.Json.Nodes;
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
    public static readonly string[] Columns = ["slot", "transaction", "prepared in", "decision", "reason"];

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
        if (slot.Unread is { } why)
        {
            return (Wait, why); // such a slot is not recovered
        }

        BranchOutcome outcome = BranchOutcome.Of(action, branches, slot.Log, decided);
        StoredAction? record = outcome.Record is null ? null : StoredAction.Of(slot.Row.Node, outcome.Record);
        string unless = unread > 0 && branches.Any(one => one.DecidedAt is not null)
            ? "; it is committed if a database that was not scanned has decided so"
            : "";
        return outcome.Kind switch
        {
            OutcomeKind.DatabaseCommit => (Commit, $"the database {outcome.Decider} has decided"),
            OutcomeKind.LogCommit when record!.Branches.Count == 0 => (Commit, "the log has a commit record"),
            OutcomeKind.LogCommit => (
                Commit, $"the log has a commit record for {string.Join(", ", record!.Branches.Select(one => one.To))}"),
            OutcomeKind.Held => (Wait, record!.Note),
            OutcomeKind.InDoubt => (Wait, $"in doubt: node {record!.Superior} decides"),
            OutcomeKind.Caller => (Wait, $"in doubt: the database of the caller {action?.Owner} decides"),
            OutcomeKind.OnePhase => (Wait, "a one-phase database decides, which only the application can read"),
            OutcomeKind.LostStart =>
                (RollBack, $"the store has lost this start of the slot, with any commit record{unless}"),
            OutcomeKind.NoCommit => (RollBack, $"the log has no commit record{unless}"),
            _ => throw new UnreachableException(),
        };
    }
}
