using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Machine;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// What a lane does to end what an earlier start, or an outage, has left: it makes coordinators of the log's records,
/// and lets those that wait between two tries go at once when there is a reason to.
/// </summary>
internal sealed class LaneRecovery(Lane lane)
{
    /// <summary>When the log was read, by the host's clock.</summary>
    internal long RestartedMs { get; private set; }

    /// <summary>Everything that was live is known again before the first of it speaks.</summary>
    internal void Restart(Restarted restarted)
    {
        RestartedMs = lane.NowMs;
        foreach (AtomicActionId action in restarted.Held)
        {
            lane.Known.Hold(action);
        }

        List<Coordinator> recovered = [];
        foreach (LogContent record in restarted.Live)
        {
            if (!(ActionOf(record) is { } action && lane.Known.IsHeld(action)) && Adopt(record) is { } coordinator)
            {
                recovered.Add(coordinator);
            }
        }

        foreach (Coordinator coordinator in recovered)
        {
            lane.Counters.Recovered += coordinator.Phase == ActionPhase.Committing ? 1 : 0;
            lane.Trace(coordinator.Action, lane.SelfLabel, lane.SelfLabel, $"restart: {coordinator.Phase}");
            coordinator.Recover();
        }
    }

    /// <summary>How many branches wait for their next try; of one action, or of all.</summary>
    internal int WaitingToRetry(AtomicActionId? one) => Among(one)
        .Sum(c => c.Branches.Remotes.Count(b => b.WaitsToRetry) + (c.Up is { WaitsToRetry: true } ? 1 : 0));

    /// <summary>
    /// Those that wait go now: after an outage locks are held no longer than it takes to ask (ccr-standard.md 7).
    /// </summary>
    /// <param name="one">One action alone; null for all.</param>
    /// <param name="node">What is to be asked of this node; null for all.</param>
    internal void RetryNow(AtomicActionId? one, NodeName? node)
    {
        foreach (Coordinator coordinator in Among(one).ToArray())
        {
            foreach (RemoteBranch branch in coordinator.Branches.Remotes
                .Where(b => node is null || b.Node == node).ToArray())
            {
                branch.RetryNow();
            }

            if (coordinator.Up is { } up && (node is null || up.Node == node))
            {
                up.RetryNow();
            }
        }

        lane.Damages.RetryNow(one, node);
    }

    private IEnumerable<Coordinator> Among(AtomicActionId? one) =>
        one is null ? lane.Actions.All : lane.Actions.Of(one);

    private Coordinator? Adopt(LogContent record)
    {
        switch (record)
        {
            case LogReady ready:
                return Adopt(ready);
            case LogCommit commit:
                return Adopt(commit);
            case Heuristic heuristic:
                lane.Actions.Find(heuristic.Action, heuristic.Branch)?.ByHand.Recovered(heuristic);
                return null;
            case LogDamage damage:
                lane.Damages.Recovered(damage);
                if (damage.Branch is null && damage.Outcome == Outcome.Committed)
                {
                    lane.Ended.Keep(
                        new EndedAction(damage.Action, Outcome.Committed, damage.Damages, null, false, null));
                }

                return null;
            case OperatorNote { Forgotten: not null } note:
                lane.Forgotten.Put(note);
                return null;
            case OnePhaseServer onePhase:
                lane.Known.MayBeKnownTo(onePhase.Server);
                lane.Servers.Recovered(onePhase);
                return null;
            case OutcomeHorizon horizon:
                lane.Ended.Recovered(horizon);
                return null;
            default:
                return null;
        }
    }

    /// <summary>It has promised, and does not know the outcome.</summary>
    private Coordinator Adopt(LogReady record)
    {
        var coordinator = new Coordinator(lane, record.Action, [], 0, record.TimeUs);
        coordinator.Adopt(ActionPhase.Ready, new Upward(
            lane, coordinator, record.Superior, record.Branch, record.Address, SubordinateState.DU));
        return Adopt(coordinator, record.Servers, record.Subordinates, SuperiorState.DR);
    }

    /// <summary>It was decided, and not confirmed by all.</summary>
    private Coordinator Adopt(LogCommit record)
    {
        var coordinator = new Coordinator(lane, record.Action, [], 0, record.TimeUs);
        coordinator.Adopt(ActionPhase.Committing, record is { Branch: { } branch, Superior: { } superior }
            ? new Upward(lane, coordinator, superior, branch, "", SubordinateState.UW)
            : null);
        return Adopt(coordinator, record.Servers, record.Subordinates, SuperiorState.DC);
    }

    private Coordinator Adopt(
        Coordinator coordinator,
        IReadOnlyList<ServerBranch> servers,
        IReadOnlyList<Subordinate> subordinates,
        SuperiorState state)
    {
        foreach (ServerBranch server in servers)
        {
            coordinator.Branches.Add(
                LocalBranch.Recovered(lane, coordinator, server, commit: state == SuperiorState.DC));
        }

        foreach (Subordinate below in subordinates)
        {
            coordinator.Branches.Add(
                new RemoteBranch(lane, coordinator, below.Node, below.Branch, state, below.Address));
        }

        return coordinator;
    }

    private static AtomicActionId? ActionOf(LogContent record) => record switch
    {
        LogReady r => r.Action,
        LogCommit r => r.Action,
        Heuristic r => r.Action,
        LogDamage r => r.Action,
        _ => null,
    };
}
