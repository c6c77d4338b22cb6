using Ccr.AtomicActions.Contract;
using Ccr.Core.AtomicActions.Coordination;
using Ccr.Core.Protocol.Messages.Session;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>Hands what Clients, Servers and operators of this node say to those who answer it.</summary>
internal sealed class SessionMessages(Lane lane)
{
    internal void Received(SessionId session, SessionMessage message)
    {
        if (message is IActionMessage about && lane.Known.IsHeld(about.Action))
        {
            if (message is IReferenceMessage asked)
            {
                lane.Refuse(session, asked.Reference, lane.Known.Of(about.Action).Objection);
            }

            return;
        }

        Trace(session, message);
        switch (message)
        {
            case BranchMessage answer:
                lane.Servers.Answered(session, answer);
                break;
            case TransClose close:
                lane.Clients.Close(session, close);
                break;
            case AskVotes votes:
                lane.Actions.Root(votes.Action)?.Clients.AskVotes(session);
                break;
            case OfferDecision offer:
                OfferedDecision.Take(lane, session, offer);
                break;
            case Enlist enlist:
                lane.Clients.Enlist(session, enlist);
                break;
            case Prepared prepared:
                lane.Clients.Prepared(session, prepared);
                break;
            case TransOpenSub sub:
                lane.Clients.OpenSub(session, sub);
                break;
            case TransRollback rollback:
                lane.Clients.Rollback(session, rollback);
                break;
            case AskOutcome ask:
                lane.Clients.TellOutcome(session, ask);
                break;
            case Acknowledge acknowledge:
                lane.Clients.Acknowledged(session, acknowledge);
                break;
            case Found found:
                lane.Reports.Received(session, found);
                break;
            case Resolve order:
                Resolve(session, order);
                break;
            case RollBackOpen order:
                OperatorRollback.Take(lane, session, order);
                break;
            case ForgetDamage order:
                lane.Damages.Forget(session, order);
                break;
            default:
                throw new InvariantException($"the lane takes no {message.GetType().Name} from a session");
        }
    }

    private void Trace(SessionId session, SessionMessage message)
    {
        (BranchId? branch, string? what) = message switch
        {
            TransClose => (null, "TransClose"),
            AskVotes => (null, "AskVotes"),
            OfferDecision offer => (null, $"{offer.Step}Decision"),
            TransRollback => (null, "Rollback"),
            Enlist enlist => (enlist.Branch, "Enlist"),
            Prepared prepared => (prepared.Branch, "Prepared"),
            TransOpenSub sub => (sub.Branch, "TransOpenSub"),
            _ => (null, null),
        };
        if (what is not null && lane.Options.Trace)
        {
            string from = branch is null ? "client" : lane.Servers.LabelOf(session) ?? "server";
            lane.Trace(((IActionMessage)message).Action, from, lane.SelfLabel, what);
        }
    }

    private void Resolve(SessionId session, Resolve order)
    {
        Coordinator[] candidates =
            [.. lane.Actions.Of(order.Action).Where(c => order.Branch is null || Equals(c.Up?.Id, order.Branch))];
        if (candidates.Length == 1)
        {
            candidates[0].ByHand.Resolve(session, order);
        }
        else if (!lane.Forgotten.TryResolve(session, order))
        {
            lane.Refuse(session, order.Reference, RefusalCode.UnknownAction, candidates.Length == 0
                ? $"{order.Action} is not live here. If 'ccrctl orphans' lists a branch of it, use resolve-orphan."
                : $"{order.Action} has {candidates.Length} branches here: name one.");
        }
    }
}
