using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// What the Servers of this node have found: promises and outcomes of earlier sessions, prepared branches of databases.
/// What each report means is said by <see cref="ReportTable"/>; this finds the cell, and carries it out.
/// </summary>
internal sealed class ServerReports(Lane lane)
{
    /// <summary>What a Server has named so far, until the last part of its report is there.</summary>
    private readonly Dictionary<(SessionId Session, string Server), HashSet<(AtomicActionId, BranchId)>> _named = [];

    internal void Received(SessionId session, Found found)
    {
        if (lane.Servers.Find(found.Server) is not { } server || server.Session != session)
        {
            return;
        }

        if (!_named.TryGetValue((session, found.Server), out HashSet<(AtomicActionId, BranchId)>? named))
        {
            _named.Add((session, found.Server), named = []);
        }

        foreach (FoundBranch branch in found.Branches)
        {
            named.Add((branch.Action, branch.Branch));
            Take(server, branch);
        }

        if (found.Last)
        {
            _named.Remove((session, found.Server));
            lane.Owed.HasReported(session, found.Server);
            lane.Known.HasReported(found.Server);
            TellMissing(server, named);
        }
    }

    /// <summary>The session is over: the rest of its report will not come.</summary>
    internal void Drop(SessionId session)
    {
        foreach ((SessionId Session, string Server) key in _named.Keys.Where(k => k.Session == session).ToArray())
        {
            _named.Remove(key);
        }
    }

    /// <summary>Passes on an operator's decision for the branch of a forgotten commit, if there is one.</summary>
    internal void End(LocalServer server, AtomicActionId action, BranchId branch, ForgottenState state)
    {
        if (state is ForgottenState.Commit or ForgottenState.Rollback)
        {
            Order(server, state == ForgottenState.Commit
                ? new Commit(server.Server, action, branch, null)
                : new RollbackBranch(server.Server, action, branch));
        }
    }

    /// <summary>Branches that the Server began in another session, and does not know any more.</summary>
    private void TellMissing(LocalServer server, HashSet<(AtomicActionId, BranchId)> named)
    {
        LocalBranch[] missing = [.. lane.Actions.All.SelectMany(c => c.Branches.Locals.Where(b =>
            b.Server == server.Server && b.BegunIn != server.Session && !named.Contains((c.Action, b.Id))))];
        foreach (LocalBranch branch in missing)
        {
            branch.Found(null, server);
        }
    }

    private void Take(LocalServer server, FoundBranch found)
    {
        LocalBranch? branch = lane.Actions.FindLocal(found.Action, found.Branch);
        Report report = ReportOf(server, found);
        if (report is Report.Ready or Report.Scanned && !lane.Known.IsHeld(found.Action)
            && lane.Forgotten.Ask(found.Action, found.Branch, server.Server) is { } state)
        {
            End(server, found.Action, found.Branch, state);
            return;
        }

        switch (ReportTable.Take(SituationOf(found.Action, found.Branch, branch), report).Answer)
        {
            case ReportAnswer.NotMine:
                Order(server, new NotMine(server.Server, found.Action, found.Branch));
                break;
            case ReportAnswer.Tell when DamageOf(server, found) is { } done:
                branch!.FoundDamaged(done);
                break;
            case ReportAnswer.Tell:
                branch!.Found(found.State, server);
                break;
            case ReportAnswer.Commit:
                Order(server, new Commit(server.Server, found.Action, found.Branch, branch?.Note));
                break;
            case ReportAnswer.RollBack:
                RollBack(server, found);
                break;
            case ReportAnswer.Keep when DamageOf(server, found) is { } done && HasEndedHere(found.Action):
                KeepDamage(server, done);
                break;
            case ReportAnswer.Keep:
                Keep(server, found);
                break;
        }
    }

    private Report ReportOf(LocalServer server, FoundBranch found)
    {
        ManagerIdentity promised = found.Promised;
        bool isReady = found.State == FoundState.Ready;
        return isReady && lane.Owed.EndedWhileReporting(server, found) ? Report.Outdated
            : promised.Node != lane.Self.Node || promised.Log != lane.Self.Log || promised.Epoch > lane.Self.Epoch
                ? Report.PromisedElsewhere
            : !isReady ? Report.DecidedAlone
            : server.IsDatabase ? Report.Scanned
            : Report.Ready;
    }

    private Situation SituationOf(AtomicActionId action, BranchId id, LocalBranch? branch)
    {
        KnownAction known = lane.Known.Of(action);
        return known.Is == Knowledge.Held ? Situation.Held
            : branch is not null ? branch.Situation
            : known.Ended is { Outcome: Outcome.Committed } ? Situation.Committed
            : known.Is == Knowledge.Acknowledged ? Situation.Acknowledged
            : lane.Damages.IsHazardOfCommit(action, id) ? Situation.Committed
            : known.Is == Knowledge.Leased ? Situation.MayBegin
            : lane.Actions.Of(action).Any(c => c.IsUndecided) ? Situation.MayBegin
            : Situation.Unknown;
    }

    /// <summary>A Server that owes too many answers goes on holding it, until it reports it again (I12).</summary>
    private void RollBack(LocalServer server, FoundBranch found)
    {
        if (lane.Owed.Objection(server) is null || lane.Owed.IsOwed(server.Session, found))
        {
            lane.Owed.Presumed(server.Session, found.Action, found.Branch);
            Order(server, new RollbackBranch(server.Server, found.Action, found.Branch));
        }
    }

    private void Keep(LocalServer server, FoundBranch found)
    {
        if (lane.Ended.Find(found.Action) is null)
        {
            Outcome outcome = found.State == FoundState.Committed ? Outcome.Committed : Outcome.RolledBack;
            lane.Ended.Keep(new EndedAction(found.Action, outcome, [], null, false, null)
            {
                Found = new FoundOutcome(server.Server, found.Branch),
            });
        }
    }

    /// <summary>The answer to a one-phase commit with damage, which the lost connection did not deliver.</summary>
    private static Done? DamageOf(LocalServer server, FoundBranch found) =>
        found is { State: not FoundState.Ready, Damage: { } kind }
            ? new Done(server.Server, found.Action, found.Branch,
                kind == DamageKind.Mix ? DoneOutcome.Mix : DoneOutcome.Hazard, found.DamageText)
            : null;

    /// <summary>A damage record replaces the action's other records, which a live action still needs.</summary>
    private bool HasEndedHere(AtomicActionId action) =>
        action.Owner.Equals(lane.SelfTitle) && lane.Actions.Root(action) is null;

    /// <summary>Records the damage of a one-phase commit of an earlier start (SEM-4, SEM-5).</summary>
    private void KeepDamage(LocalServer server, Done done)
    {
        Outcome outcome = LocalBranch.OutcomeOfCommit(done);
        if (outcome == Outcome.InDoubt)
        {
            lane.Ended.MarkUnknown(done.Action);
        }

        lane.Damages.Reported(LocalBranch.DamageOf(lane.Self.Node, done), done.Action, outcome);
        if (lane.Ended.Find(done.Action) is null
            && lane.Damages.Find(done.Action, null) is { Outcome: Outcome.Committed } record)
        {
            lane.Ended.Keep(new EndedAction(done.Action, Outcome.Committed, record.Damages, null, false, null));
        }

        Order(server, new ForgetBranch(done.Server, done.Action, done.Branch));
    }

    private void Order(LocalServer server, BranchMessage order)
    {
        lane.Emit(new SendToSession(server.Session, order, lane.ForcedPosition));
        lane.Trace(order.Action, lane.SelfLabel, "server " + server.Server, LocalBranch.NameOf(order));
    }
}
