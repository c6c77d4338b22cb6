using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// Tracks what the Servers owe this lane: responses to rollbacks that the lane did not wait for, and the end of their
/// recovery reports. A Server that stays connected and sends neither reaches a limit. It then gets no new branches, and
/// no more commands to roll back the branches that it finds. So this state is bounded (I12), and nothing is forgotten
/// that a late response may refer to (SEM-4).
/// </summary>
internal sealed class PendingAnswers
{
    private readonly Dictionary<SessionId, HashSet<(AtomicActionId, BranchId)>> _presumed = [];

    /// <summary>
    /// For each Server whose recovery report is incomplete, the branches that it has ended meanwhile.
    /// </summary>
    private readonly Dictionary<(SessionId Session, string Server), HashSet<(AtomicActionId, BranchId)>> _reporting =
        [];

    /// <summary>Records that a Server has registered, and begins its recovery report.</summary>
    internal void Reports(LocalServer server) => _reporting[(server.Session, server.Server)] = [];

    /// <summary>True if the Server has registered, and has not completed its recovery report.</summary>
    internal bool IsReporting(LocalServer server) => _reporting.ContainsKey((server.Session, server.Server));

    /// <summary>Records that the Server has completed its recovery report.</summary>
    internal void HasReported(SessionId session, string server) => _reporting.Remove((session, server));

    /// <summary>
    /// Records that a branch has ended. An entry for that branch in an incomplete recovery report is then stale.
    /// </summary>
    internal void Ended(SessionId session, Done done)
    {
        if (_reporting.TryGetValue((session, done.Server), out HashSet<(AtomicActionId, BranchId)>? early))
        {
            early.Add((done.Action, done.Branch));
        }
    }

    /// <summary>True when the Server ended this branch while it reported.</summary>
    internal bool EndedWhileReporting(LocalServer server, FoundBranch found) =>
        _reporting.TryGetValue((server.Session, server.Server), out HashSet<(AtomicActionId, BranchId)>? early)
        && early.Contains((found.Action, found.Branch));

    /// <summary>Records a rollback command whose response the lane does not wait for.</summary>
    internal void Presumed(SessionId session, AtomicActionId action, BranchId branch)
    {
        if (!_presumed.TryGetValue(session, out HashSet<(AtomicActionId, BranchId)>? owed))
        {
            _presumed.Add(session, owed = []);
        }

        owed.Add((action, branch));
    }

    /// <summary>Records a Server's response. Returns true if that response was outstanding.</summary>
    internal bool Answered(SessionId session, Done done) =>
        _presumed.TryGetValue(session, out HashSet<(AtomicActionId, BranchId)>? owed)
        && owed.Remove((done.Action, done.Branch));

    /// <summary>True if the Server got a command to roll this branch back, and has not responded.</summary>
    internal bool IsOwed(SessionId session, FoundBranch found) =>
        _presumed.TryGetValue(session, out HashSet<(AtomicActionId, BranchId)>? owed)
        && owed.Contains((found.Action, found.Branch));

    /// <summary>Why the Server gets no new branch, or null if it may get one.</summary>
    internal Refusal? Objection(LocalServer server)
    {
        int owed = (_presumed.TryGetValue(server.Session, out HashSet<(AtomicActionId, BranchId)>? presumed)
                ? presumed.Count : 0)
            + (_reporting.TryGetValue((server.Session, server.Server), out HashSet<(AtomicActionId, BranchId)>? early)
                ? early.Count : 0);
        return owed < Limits.OwedAnswersPerServerMax ? null : new Refusal(
            RefusalCode.Limit,
            $"{server.Server} is connected, but has not sent {owed} responses or the end of its recovery report. It "
            + "gets no new branches until it does: check what it is waiting for, or restart it.");
    }

    /// <summary>Forgets all that was outstanding on a session that has ended.</summary>
    internal void Drop(SessionId session)
    {
        _presumed.Remove(session);
        foreach ((SessionId Session, string Server) key in _reporting.Keys.Where(k => k.Session == session).ToArray())
        {
            _reporting.Remove(key);
        }
    }
}
