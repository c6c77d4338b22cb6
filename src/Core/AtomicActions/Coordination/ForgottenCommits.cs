using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// The unconfirmed commits whose damage an operator has forgotten (SEM-4). If a participant returns with such a branch,
/// no outcome can be presumed: a rollback would lose its work, and a commit would double the operator's repair.
/// </summary>
internal sealed class ForgottenCommits(Lane lane)
{
    private readonly Dictionary<(AtomicActionId, BranchId), ForgottenCommit> _all = [];
    private readonly List<OperatorNote> _returned = [];

    /// <summary>The branches that wait for an operator, each with the time of its participant's return.</summary>
    internal IEnumerable<(ForgottenCommit Commit, long SinceMs)> Returned =>
        _returned.Select(note => (note.Forgotten!, lane.MomentOf(note.TimeUs)));

    /// <summary>Call it before a damage record is forgotten. The forced record of that covers these.</summary>
    internal void Keep(LogDamage record, string by)
    {
        foreach (Damage damage in record.Damages.Where(one => record.Outcome == Outcome.Committed
            && one is { Kind: DamageKind.Hazard, Taken: DamageTaken.Unknown }
            && (one.Node == lane.Self.Node || one.Branch.Initiator.Equals(lane.SelfTitle))
            && !_all.ContainsKey((record.Action, one.Branch))))
        {
            Note(
                new(record.Action, damage.Branch, damage.Node, ForgottenState.Absent), by,
                $"branch {damage.Branch} of {record.Action} needs an operator if it returns", forced: false);
        }
    }

    /// <summary>Restores a record from the log. A later record of the same branch replaces it.</summary>
    internal void Put(OperatorNote note)
    {
        ForgottenCommit commit = note.Forgotten!;
        _all[(commit.Action, commit.Branch)] = commit;
        _returned.RemoveAll(one => one.Forgotten!.Action.Equals(commit.Action)
            && one.Forgotten.Branch.Equals(commit.Branch));
        if (commit.State == ForgottenState.Returned)
        {
            _returned.Add(note);
        }
    }

    /// <summary>A participant asks for a prepared branch. Returns null if that branch is not one of these.</summary>
    /// <param name="action">The transaction.</param>
    /// <param name="branch">The branch.</param>
    /// <param name="server">The Server that asks, or null for a node.</param>
    internal ForgottenState? Ask(AtomicActionId action, BranchId branch, string? server)
    {
        if (_all.GetValueOrDefault((action, branch)) is { State: ForgottenState.Absent } absent)
        {
            ForgottenCommit returned = absent with { State = ForgottenState.Returned, Server = server };
            Note(returned, returned.Participant, $"its branch of {action} waits for an operator", forced: true);
        }

        return _all.GetValueOrDefault((action, branch))?.State;
    }

    /// <summary>Takes an operator's decision. Returns false if no such branch of the transaction waits.</summary>
    internal bool TryResolve(SessionId session, Resolve command)
    {
        ForgottenCommit[] waiting = [.. Returned.Select(one => one.Commit)
            .Where(one => one.Action.Equals(command.Action) && command.Branch?.Equals(one.Branch) != false)];
        bool commits = command.Decision == Decision.Commit;
        foreach (ForgottenCommit one in waiting)
        {
            ForgottenState state = commits ? ForgottenState.Commit : ForgottenState.Rollback;
            Note(
                one with { State = state }, command.Operator,
                $"{(commits ? "commit" : "roll back")} branch {one.Branch} of {one.Action}", forced: true);
            if (one.Server is not null && lane.Servers.Find(one.Server) is { } server)
            {
                lane.Reports.End(server, one.Action, one.Branch, state);
            }
        }

        if (waiting.Length > 0)
        {
            string participants = string.Join(", ", waiting.Select(one => one.Participant).Distinct());
            lane.Reply(command.Action, session, new Accomplished(command.Reference,
                $"{participants} is told to {(commits ? "commit" : "roll back")} {command.Action}."),
                lane.ForcedPosition);
        }

        return waiting.Length > 0;
    }

    private void Note(ForgottenCommit commit, string by, string text, bool forced)
    {
        OperatorNote note = new(lane.UtcUs, by, text) { Forgotten = commit };
        lane.Append(note, forced);
        Put(note);
    }
}
