using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>What peers ask on an association that carries no branch: C-BEGIN, C-RECOVER, and what crossed.</summary>
internal sealed class PeerRequests(Lane lane)
{
    /// <summary>An APDU arrived on an association that carries no branch now.</summary>
    internal void Received(Association association, Apdu apdu)
    {
        switch (apdu)
        {
            case BeginRi begin when !association.BegunHere:
                BeginBelow(association, begin);
                break;
            case RecoverRi { Reversed: true }:
                Abort(association, "A reversed branch is not offered (ccr-standard.md 13).");
                break;
            case RecoverRi recover when NamesOf(association, recover).Action is var action && !IsHere(action):
                // This lane has no record of it, and would say "unknown" or "done" whatever its own lane knows.
                AbortOnWrongLane(association, action);
                break;
            case RecoverRi { State: RecoveryState.Commit } recover:
                RecoverCommit(association, recover);
                break;
            case RecoverRi { State: RecoveryState.Ready } recover:
                RecoverReady(association, recover);
                break;
            case PrepareRi or RollbackRi or NochangeRi when !association.BegunHere:
                break; // crossed with our no-change or rollback (ccr-standard.md 9, subordinate in I)
            case RecoverRc:
                break; // late: robustness (ccr-standard.md 9, drop cells of I)
            default:
                Abort(association, $"{ApduNames.Of(apdu)} cannot come without a branch.");
                break;
        }
    }

    private void BeginBelow(Association association, BeginRi begin)
    {
        AeTitle initiator = association.PeerTitle;
        var action = new AtomicActionId(begin.Owner.Resolve(initiator, lane.SelfTitle), begin.ActionSuffix);
        var branch = new BranchId(initiator, begin.BranchSuffix);
        if (!IsHere(action))
        {
            AbortOnWrongLane(association, action);
            return;
        }

        if (lane.Actions.Find(action, branch) is not null)
        {
            Abort(association, $"Branch {branch} of {action} was begun already.");
            return;
        }

        BeginData data = begin.User.Profile() as BeginData ?? new BeginData([association.Peer.Identity.Node], [], 0);
        lane.Counters.BegunBelow++;
        Refusal? why = WhyNotBelow(action, data);
        new Coordinator(lane, action, data.Path, data.TimeoutMs) { RootChoosesReplicas = data.ChoosesReplicas }
            .Begin(association, branch, data.Servers, why);
    }

    private Refusal? WhyNotBelow(AtomicActionId action, BeginData data)
    {
        NodeName self = lane.Self.Node;
        return lane.Clients.Closed is { } closed ? closed
            : lane.Known.IsHeld(action) ? lane.Known.Of(action).Objection
            : data.Path.Contains(self)
                ? new Refusal(RefusalCode.Cycle, $"{self} is among its own ancestors in {action}.")
            : data.Path.Count + 1 > Limits.TreeDepthMax
                ? new Refusal(RefusalCode.TooDeep, $"A transaction tree can be at most {Limits.TreeDepthMax} nodes "
                    + "deep.")
            : lane.Actions.Count >= Limits.OpenActionsPerLaneMax
                ? new Refusal(RefusalCode.Limit, $"{Limits.OpenActionsPerLaneMax} transactions are open at {self}.")
            : null;
    }

    private void RecoverCommit(Association association, RecoverRi recover)
    {
        (AtomicActionId action, BranchId branch) = NamesOf(association, recover);
        if (!branch.Initiator.Equals(association.PeerTitle))
        {
            // A stranger could end branches otherwise (ccr-standard.md 7).
            Abort(association, $"Only {branch.Initiator}, which began the branch, may recover it with commit.");
        }
        else if (lane.Known.IsHeld(action))
        {
            association.Send(action, Answer(recover, action, branch, RecoveryState.RetryLater));
        }
        else if (lane.Actions.Find(action, branch) is { Up: { } up })
        {
            up.RecoverCommit(association);
        }
        else
        {
            UserData report = lane.Damages.Find(action, branch) is { } damage
                ? UserData.Of(new HeuristicReport(damage.Damages))
                : UserData.None;
            RecoverRc done = Answer(recover, action, branch, RecoveryState.Done) with { User = report };
            association.Send(action, done, Math.Max(lane.ForcedPosition, lane.LateForgetPosition));
        }
    }

    private void RecoverReady(Association association, RecoverRi recover)
    {
        (AtomicActionId action, BranchId branch) = NamesOf(association, recover);
        RemoteBranch? known = lane.Actions.FindRemote(action, branch);
        if (!branch.Initiator.Equals(lane.SelfTitle))
        {
            Abort(association, $"{branch} of {action} was not begun by {lane.Self.Node}: not mine (SEM-3).");
        }
        else if (known is not null && known.Node != association.Peer.Identity.Node)
        {
            Abort(association, $"{branch} of {action} is a branch to {known.Node}.");
        }
        else if (lane.Known.IsHeld(action))
        {
            association.Send(action, Answer(recover, action, branch, RecoveryState.RetryLater));
        }
        else if (known is not null)
        {
            known.RecoverReady(association);
        }
        else
        {
            association.Send(action, DecisionOf(recover, action, branch), lane.ForcedPosition);
        }
    }

    /// <summary>The answer for a branch that is not live. Its node may have been declared gone.</summary>
    private Apdu DecisionOf(RecoverRi to, AtomicActionId action, BranchId branch)
    {
        ForgottenState? state = lane.Forgotten.Ask(action, branch, server: null);
        if (state == ForgottenState.Commit || (state is null && lane.Damages.IsHazardOfCommit(action, branch)))
        {
            // The node asks again if this is lost, so its confirmation is not awaited.
            return new RecoverRi(
                PartyName.Of(action.Owner), to.ActionSuffix, PartyName.Of(branch.Initiator), to.BranchSuffix,
                RecoveryState.Commit);
        }

        // The log has been read completely (Restarted is the first input), so no record means rolled back.
        return Answer(
            to, action, branch, state == ForgottenState.Returned ? RecoveryState.RetryLater : RecoveryState.Unknown);
    }

    private (AtomicActionId Action, BranchId Branch) NamesOf(Association association, RecoverRi recover)
    {
        AeTitle peer = association.PeerTitle;
        return (new AtomicActionId(recover.Owner.Resolve(peer, lane.SelfTitle), recover.ActionSuffix),
            new BranchId(recover.Initiator.Resolve(peer, lane.SelfTitle), recover.BranchSuffix));
    }

    private static RecoverRc Answer(RecoverRi to, AtomicActionId action, BranchId branch, RecoveryState state) =>
        new(PartyName.Of(action.Owner), to.ActionSuffix, PartyName.Of(branch.Initiator), to.BranchSuffix, state);

    private bool IsHere(AtomicActionId action) => action.LaneOf(lane.Lanes) == lane.Index;

    private static void AbortOnWrongLane(Association association, AtomicActionId action) =>
        Abort(association, $"{action} does not belong on this lane (asn1/CCR-Link.asn1).");

    private static void Abort(Association association, string why) =>
        association.Break(RefusalCode.ProtocolError, why);
}
