using System.Globalization;
using System.Text.Json.Nodes;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Ccrctl.Store;

/// <summary>A record of a transaction that its slot has not finished.</summary>
internal sealed record StoredAction(
    string Slot, AtomicActionId Action, BranchId? Branch, NodeName? Superior, Outcome Outcome)
{
    public IReadOnlyList<(BranchId Branch, string To)> Branches { get; init; } = [];

    public IReadOnlyList<Damage> Damages { get; init; } = [];

    public string Note { get; init; } = "";

    /// <summary>When the damage or the manual decision was recorded, in UTC. Null for other records.</summary>
    public string? Time { get; init; }

    /// <summary>In doubt, damaged or decided manually.</summary>
    public bool IsHeld => Outcome == Outcome.InDoubt || Note.Length > 0;

    /// <summary>True for a finished commit, whose record remains so that its Client can ask for the outcome.</summary>
    public bool IsKeptOutcome => this is { Outcome: Outcome.Committed, Superior: null, Branches: [], Note: "" };

    /// <summary>Null for a record that is about no transaction.</summary>
    public static StoredAction? Of(string slot, LogContent content) => content switch
    {
        LogReady ready => new(slot, ready.Action, ready.Branch, ready.Superior.Node, Outcome.InDoubt)
        {
            Branches = Below(ready.Subordinates, ready.Servers),
        },
        LogCommit commit => new(slot, commit.Action, commit.Branch, commit.Superior?.Node, Outcome.Committed)
        {
            Branches = Below(commit.Subordinates, commit.Servers),
        },
        Heuristic taken => new(slot, taken.Action, taken.Branch, null, Outcome.InDoubt)
        {
            Note = $"manual decision {taken.Decision} by {taken.Operator}",
            Time = TimeOf(taken.TimeUs),
        },
        LogDamage damage => new(slot, damage.Action, damage.Branch, damage.Superior?.Node, damage.Outcome)
        {
            Damages = damage.Damages,
            Time = TimeOf(damage.TimeUs),
            Note = $"DAMAGE: {string.Join("; ", damage.Damages.Select(Words.Of))}",
        },
        OperatorNote { Forgotten: { State: ForgottenState.Returned } commit } note =>
            new(slot, commit.Action, null, null, Outcome.Committed)
            {
                Branches = [(commit.Branch, commit.Server ?? commit.Node.Value)],
                Damages = [commit.Damage],
                Time = TimeOf(note.TimeUs),
                Note = $"DAMAGE: {Words.Of(commit.Damage)}",
            },
        _ => null,
    };

    public JsonObject ToJson() => new()
    {
        ["slot"] = Slot,
        ["action"] = Action.ToString(),
        ["branch"] = Branch?.ToString(),
        ["superior"] = Superior?.Value,
        ["outcome"] = Words.Of(Outcome),
        ["branches"] = JsonForms.Array(
            Branches, one => new JsonObject { ["branch"] = one.Branch.ToString(), ["to"] = one.To }),
        ["damages"] = JsonForms.Array(Damages, JsonForms.Of),
        ["note"] = Note,
        ["time"] = Time,
    };

    private static string? TimeOf(long? microseconds) => microseconds is not { } since ? null
        : DateTime.UnixEpoch.AddMicroseconds(since).ToString("u", CultureInfo.InvariantCulture);

    private static (BranchId, string)[] Below(IEnumerable<Subordinate> nodes, IEnumerable<ServerBranch> servers) =>
        [.. nodes.Select(one => (one.Branch, one.Node.Value)), .. servers.Select(one => (one.Branch, one.Server))];
}
