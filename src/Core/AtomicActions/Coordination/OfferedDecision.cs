using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Core.Protocol.Messages.Session;
using Ccr.Protocol.Machine;
using Ccr.Protocol.Messages;

namespace Ccr.Core.AtomicActions.Coordination;

/// <summary>
/// A root whose Client offers its database as the decider of a call (ADR 0051). Once the Client has the service's vote,
/// that database may have committed. From then on only the Client can say how the transaction ends.
/// </summary>
internal sealed class OfferedDecision(
    Lane lane, Coordinator coordinator, RemoteBranch service, SessionId client, long place)
{
    private long _reference;
    private bool _isWithdrawn;

    /// <summary>Set once the service has accepted the offer.</summary>
    internal CallName? Call { get; private set; }

    /// <summary>True while the service's branch may be prepared without a record in its log.</summary>
    internal bool MayBePrepared { get; set; }

    internal bool AwaitsClient => coordinator.Phase == ActionPhase.OnePhase;

    internal static void Take(Lane lane, SessionId session, OfferDecision message)
    {
        Coordinator? root = lane.Actions.Root(message.Action) is { } live && live.Clients.Opener == session
            ? live
            : null;
        switch (message.Step, root)
        {
            case (OfferStep.Offer, { Phase: ActionPhase.Active, IsInviting: false, Branches.Locals: [] })
                when root.Branches.Remotes is [{ TakesOffer: true } only]:
                root.Offer = new OfferedDecision(lane, root, only, session, message.Place);
                root.Offer.Ask(message.Reference, DecidedBy.CallerDatabase);
                root.StartVoting();
                break;
            case (OfferStep.Withdraw, { Offer: { AwaitsClient: true, Call: not null } offer }):
                offer.Withdraw(message.Reference);
                break;
            case (OfferStep.Withdraw, _):
                lane.Refuse(session, message.Reference, RefusalCode.WrongState, $"{message.Action} has no offer.");
                break;
            case (OfferStep.Leave, _):
                root?.Offer?.Leave();
                break;
            default:
                lane.Reply(message.Action, session, new OfferAnswered(message.Reference, DecidedBy.Logs, null));
                break;
        }
    }

    /// <summary>The service has accepted the offer, or has written its log-ready after a withdrawal.</summary>
    internal void Answered(DecidedBy by, Peer peer)
    {
        if (coordinator.Phase != ActionPhase.Preparing)
        {
            return; // it has crossed a rollback
        }

        if (by == DecidedBy.CallerDatabase && service.VotePending)
        {
            (Call, MayBePrepared) = (new CallName(coordinator.Action, lane.Self.Log.Hash, peer.Identity, place), true);
        }
        else if (by == DecidedBy.Logs && _isWithdrawn)
        {
            LeaveToLogs();
        }
    }

    /// <summary>The service is ready, or has changed nothing.</summary>
    internal void Voted()
    {
        if (service.IsReady && Call is null)
        {
            LeaveToLogs();
            return;
        }

        coordinator.Phase = ActionPhase.OnePhase;
        Reply(DecidedBy.CallerDatabase, service.IsReady ? Call : null);
    }

    /// <summary>A service that has lost its association asks the database, which then rolls the call back.</summary>
    internal void AssociationLost()
    {
        if (_isWithdrawn && service.State == SuperiorState.DR)
        {
            coordinator.Failed(new Refusal(RefusalCode.AssociationLost, $"The link to {service.Node} was lost."));
        }
    }

    /// <summary>The Client will not say how the transaction ends.</summary>
    internal void Leave()
    {
        if (AwaitsClient)
        {
            service.Disconnect("The caller does not know what its database has decided.");
            lane.Ended.MarkUnknown(coordinator.Action);
            lane.Clients.Disown(client, coordinator.Action);
            coordinator.Retire();
        }
        else
        {
            coordinator.Failed(new Refusal(RefusalCode.Asked, "The Client disconnected before the service had voted."));
        }
    }

    private void Ask(long reference, DecidedBy by)
    {
        coordinator.Clients.AwaitVote(client, _reference = reference);
        service.Send(by, place);
    }

    private void Withdraw(long reference)
    {
        (_isWithdrawn, coordinator.Phase) = (true, ActionPhase.Preparing);
        lane.Deadlines.Set(coordinator, DeadlineKind.Vote, lane.Options.VoteTimeoutMs);
        Ask(reference, DecidedBy.Logs);
        AssociationLost();
    }

    /// <summary>The service has a log-ready. The Client prepares its branch, and asks for the commit.</summary>
    private void LeaveToLogs()
    {
        (coordinator.Offer, coordinator.Phase) = (null, ActionPhase.Active);
        lane.Deadlines.Clear(coordinator, DeadlineKind.Vote);
        lane.Deadlines.Set(
            coordinator, DeadlineKind.Action, Math.Max(0, coordinator.StartedMs + coordinator.TimeoutMs - lane.NowMs));
        Reply(DecidedBy.Logs, null);
    }

    private void Reply(DecidedBy by, CallName? call)
    {
        coordinator.Clients.Forgo(client, _reference);
        lane.Reply(coordinator.Action, client, new OfferAnswered(_reference, by, call));
    }
}
