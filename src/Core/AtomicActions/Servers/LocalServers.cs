using Ccr.AtomicActions.Contract;
using Ccr.Core.Protocol.Messages.Profile;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActions;

/// <summary>A Server of this node that is connected now.</summary>
/// <param name="Session">Its session.</param>
/// <param name="Server">Its name.</param>
/// <param name="Incarnation">Its incarnation.</param>
/// <param name="Addresses">Where Clients reach it.</param>
/// <param name="IsDatabase">A database of this node: it ends enlisted branches by name, and scans for them.</param>
/// <param name="Starts">This start, and then those of which its journal has lost nothing (SEM-24).</param>
internal sealed record LocalServer(
    SessionId Session, string Server, long Incarnation, IReadOnlyList<string> Addresses, bool IsDatabase = false,
    IReadOnlyList<JournalPosition>? Starts = null)
{
    /// <summary>Null if it does not name its starts. Its reports are then taken to be complete.</summary>
    internal JournalPosition? Start => Starts is [var current, ..] ? current : null;

    /// <summary>True if its report may lack what it decided alone in that start.</summary>
    internal bool MayHaveLost(JournalPosition? start) =>
        start is not null && Starts?.All(whole => whole.Start != start.Start) == true;
}

/// <summary>The Servers of this node, as one lane knows them: who is there, and what they answer.</summary>
internal sealed class LocalServers(Lane lane)
{
    private readonly Dictionary<string, LocalServer> _byName = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _labels = new(StringComparer.Ordinal);
    private readonly HashSet<string> _decidedAlone = new(StringComparer.Ordinal);

    /// <summary>The last start of each Server that the log names as one that may have decided alone.</summary>
    private readonly Dictionary<string, JournalPosition?> _decidingStarts = new(StringComparer.Ordinal);

    internal LocalServer? Find(string server) => _byName.GetValueOrDefault(server);

    /// <summary>How a trace calls the Server that speaks on this session; null: none does.</summary>
    internal string? LabelOf(SessionId session)
    {
        foreach (LocalServer server in _byName.Values)
        {
            if (server.Session == session)
            {
                return LabelOf(server.Server);
            }
        }

        return null;
    }

    /// <summary>How a trace calls a Server. The text is kept while the Server is connected.</summary>
    internal string LabelOf(string server) => _labels.GetValueOrDefault(server) ?? LocalBranch.LabelOf(server);

    /// <summary>
    /// A Server may from now on hold outcomes that it decided alone: noted once an epoch, so that after a restart
    /// nobody is told "rolled back" before that Server has reported (SEM-5).
    /// </summary>
    internal long NoteOnePhase(string server)
    {
        JournalPosition? start = Find(server)?.Start;
        bool isNew = _decidedAlone.Add(server) || _decidingStarts[server] != start;
        _decidingStarts[server] = start;
        return isNew ? lane.Append(new OnePhaseServer(server) { Start = start }, forced: true) : lane.ForcedPosition;
    }

    /// <summary>From the log, after a restart.</summary>
    internal void Recovered(OnePhaseServer record) => _decidingStarts[record.Server] = record.Start;

    /// <summary>It has registered: its branches of earlier sessions are told, and it reports what it found.</summary>
    internal void Up(LocalServer server)
    {
        lane.Owed.Reports(server);
        _byName[server.Server] = server;
        _labels[server.Server] = LocalBranch.LabelOf(server.Server);
        if (server.MayHaveLost(_decidingStarts.GetValueOrDefault(server.Server)))
        {
            lane.Ended.MarkLostAt(server.Server);
            NoteOnePhase(server.Server); // or each later start would doubt all before it
        }

        foreach (Coordinator coordinator in lane.Actions.All.ToArray())
        {
            foreach (LocalBranch branch in coordinator.Branches.Locals.Where(b => b.Server == server.Server).ToArray())
            {
                branch.WhyGone = null;
                branch.ServerBack(server);
            }
        }
    }

    /// <summary>A session has ended: the Servers that spoke on it are gone.</summary>
    internal void Down(SessionId session)
    {
        string[] lost = [.. _byName.Values.Where(s => s.Session == session).Select(s => s.Server)];
        foreach (string name in lost)
        {
            _byName.Remove(name);
            _labels.Remove(name);
        }

        if (lost.Length > 0)
        {
            LocalBranch[] bound =
                [.. lane.Actions.All.SelectMany(c => c.Branches.Locals).Where(b => b.At?.Session == session)];
            foreach (LocalBranch branch in bound)
            {
                branch.SessionLost();
            }
        }
    }

    /// <summary>A Server, or an application that holds a branch of its own, answers for a branch.</summary>
    internal void Answered(SessionId session, BranchMessage answer)
    {
        if (answer is Done done)
        {
            lane.Owed.Ended(session, done);
        }

        if (lane.Actions.FindLocal(answer.Action, answer.Branch) is { } branch)
        {
            branch.Answered(session, answer);
        }
        else
        {
            AnsweredLate(session, answer);
        }
    }

    /// <summary>
    /// The answer to a rollback that was ordered and not waited for, or is unknown by now: a Server that did otherwise
    /// by hand has done damage, and it is recorded although the action is long gone (SEM-4).
    /// </summary>
    internal void AnsweredLate(SessionId session, BranchMessage answer)
    {
        if (answer is not Done done || !lane.Owed.Answered(session, done)
            || done.Outcome == DoneOutcome.RolledBack || Find(done.Server) is not { } server)
        {
            return;
        }

        long noted = lane.Damages.Reported(LocalBranch.DamageOf(lane.Self.Node, done), done.Action);
        lane.Emit(new SendToSession(server.Session, new ForgetBranch(done.Server, done.Action, done.Branch), noted));
    }
}
