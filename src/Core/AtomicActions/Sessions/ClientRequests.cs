using Ccr.AtomicActions.Contract;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// What Clients ask for: a live action answers for itself, and for any other the answer follows from what is known of
/// it (<see cref="KnownActions"/>). Also, which session opened which action.
/// </summary>
internal sealed class ClientRequests(Lane lane)
{
    private readonly Enlistments _enlistments = new(lane);
    private readonly Dictionary<SessionId, Dictionary<AtomicActionId, Coordinator>> _opened = [];

    /// <summary>Why no action is opened now, for whomever; null while actions are admitted.</summary>
    internal Refusal? Closed { get; set; }

    internal void Open(TransOpenReceived open)
    {
        TransOpen message = open.Message;
        if (WhyNotOpened() is { } why)
        {
            lane.Refuse(open.Session, message.Reference, why);
            return;
        }

        lane.Trace(open.Action, "client", lane.SelfLabel, "TransOpen");
        Opened(open.Session, open.Action, message.TimeoutMs).Invite(message.Servers, places => lane.Reply(
            open.Action, open.Session, Sendable(new TransOpenAck(message.Reference, open.Action, places))));
    }

    /// <summary>
    /// A response that exceeds a frame would close the Client's session. It is cut to one refusal, after which the
    /// Client rolls back. The places of fewer Servers fit even with the longest refusals.
    /// </summary>
    private static TransOpenAck Sendable(TransOpenAck ack) =>
        ack.Places.Count < Limits.FrameOctetsMax / (2 * Limits.TextOctetsMax) || MessageCheck.Of(ack) is not { } limit
            ? ack
            : ack with
            {
                Places =
                [
                    ack.Places.FirstOrDefault(place => place.Refused is not null)
                        ?? ack.Places[0] with { Begun = null, Refused = limit },
                ],
            };

    /// <summary>TransClose; repeated after the end, it is answered as then (SEM-1).</summary>
    internal void Close(SessionId session, TransClose close)
    {
        if (RootOrLeased(session, close.Action, 0) is { } coordinator)
        {
            coordinator.Clients.Close(session, close);
            return;
        }

        KnownAction known = lane.Known.Of(close.Action);
        if (known.Ended is { } ended)
        {
            SessionMessage answer = ended.Outcome == Outcome.Committed
                ? new DoneCommit(close.Reference, close.Action, ended.Damages)
                : new RolledBack(close.Reference, close.Action, ended.Reason, ended.Damages);
            lane.Reply(close.Action, session, answer, lane.ForcedPosition);
        }
        else
        {
            lane.Refuse(session, close.Reference, known.Objection);
        }
    }

    internal void Rollback(SessionId session, TransRollback rollback)
    {
        if (RootOrLeased(session, rollback.Action, 0) is { } coordinator)
        {
            coordinator.Clients.RollBack(session, rollback);
            return;
        }

        KnownAction known = lane.Known.Of(rollback.Action);
        if (known.Ended is { Outcome: Outcome.RolledBack } ended)
        {
            lane.Reply(rollback.Action, session,
                new RolledBack(rollback.Reference, rollback.Action, ended.Reason, ended.Damages));
        }
        else
        {
            lane.Refuse(session, rollback.Reference, known.Objection);
        }
    }

    internal void OpenSub(SessionId session, TransOpenSub sub)
    {
        if (CoordinatorOf(session, sub.Action, sub.Branch, 0) is { } coordinator)
        {
            coordinator.Clients.OpenSub(session, sub);
        }
        else
        {
            lane.Refuse(session, sub.Reference, RefusalCode.UnknownAction,
                $"{sub.Action} is not open here{(sub.Branch is null ? "" : " for that branch")}.");
        }
    }

    internal void Enlist(SessionId session, Enlist enlist)
    {
        if (CoordinatorOf(session, enlist.Action, enlist.Branch, enlist.TimeoutMs) is { } coordinator)
        {
            _enlistments.Enlist(coordinator, session, enlist);
            return;
        }

        KnownAction known = lane.Known.Of(enlist.Action);
        Refusal why = WhyNotOpened() ?? (known is { IsRolledBack: true, Ended: { } ended } ? ended.Reason : new Refusal(
            RefusalCode.UnknownAction,
            $"{enlist.Action} is not open here, and its identifier is not leased to this session."));
        if (known.IsRolledBack || enlist.Branch is not null)
        {
            // Not answered by a refusal, for nobody asked: the owner is told that it may not go on.
            lane.Reply(enlist.Action, session, new RolledBack(0, enlist.Action, why, []));
        }
        else
        {
            lane.Refuse(session, 0, why); // another's action: this session has no part in it
        }
    }

    internal void Prepared(SessionId session, Prepared prepared)
    {
        if (FindCoordinator(session, prepared.Action, prepared.Branch) is { } coordinator)
        {
            Enlistments.Prepared(coordinator, session, prepared);
        }
    }

    internal void TellOutcome(SessionId session, AskOutcome ask)
    {
        if (lane.Actions.Root(ask.Action) is { } live)
        {
            Tell(live.OutcomeSoFar, live.Damages, live is { Phase: ActionPhase.Committing, IsVisible: false });
            return;
        }

        KnownAction known = lane.Known.Of(ask.Action);
        switch (known.Is)
        {
            case Knowledge.Ended:
                Tell(known.Ended!.Outcome, known.Ended.Damages);
                break;
            case Knowledge.OpenedElsewhere:
                lane.Refuse(session, ask.Reference, RefusalCode.NotMine,
                    $"{ask.Action} was opened at {ask.Action.Owner}: ask there.");
                break;
            case Knowledge.Leased:
                Tell(Outcome.Active, []);
                break;
            case Knowledge.NotReported:
                lane.Refuse(session, ask.Reference, known.Objection);
                break;
            case Knowledge.Presumed when !(ask.FromOutside && LeasedNumbers.Have(ask.Action)):
                Tell(Outcome.RolledBack, []);
                break;
            default:
                Tell(Outcome.Forgotten, lane.Damages.Find(ask.Action, null)?.Damages ?? []);
                break;
        }

        void Tell(Outcome outcome, IReadOnlyList<Damage> damages, bool isUnconfirmed = false) => lane.Reply(
            ask.Action, session,
            new OutcomeIs(ask.Reference, ask.Action, outcome, damages) { IsUnconfirmed = isUnconfirmed },
            lane.ForcedPosition);
    }

    /// <summary>The Client knows how these ended, or how they were decided.</summary>
    internal void Acknowledged(SessionId session, Acknowledge acknowledge)
    {
        foreach (AtomicActionId action in acknowledge.Actions)
        {
            Coordinator? live = lane.Actions.Root(action);
            live?.Clients.Acknowledged();
            lane.Ended.Acknowledge(action);
            if (live is not { Branches.HaveEnlisted: true })
            {
                Disown(session, action); // one that has enlisted branches stays known until they are ended
            }
        }
    }

    /// <summary>The action is no longer its session's: nothing happens to it when that ends.</summary>
    internal void Disown(SessionId session, AtomicActionId action)
    {
        if (_opened.TryGetValue(session, out Dictionary<AtomicActionId, Coordinator>? opened))
        {
            opened.Remove(action);
        }
    }

    /// <summary>A session has ended: its actions are told.</summary>
    internal void Down(SessionId session)
    {
        if (_opened.Remove(session, out Dictionary<AtomicActionId, Coordinator>? opened))
        {
            foreach (Coordinator coordinator in opened.Values.ToArray())
            {
                coordinator.ClientLost();
            }
        }
    }

    private Coordinator Opened(SessionId session, AtomicActionId action, int timeoutMs)
    {
        var coordinator = new Coordinator(
            lane, action, [], timeoutMs == 0 ? lane.Options.ActionTimeoutMs : timeoutMs);
        coordinator.Open(session);
        lane.Ended.DropOld();
        lane.Counters.Opened++;
        if (!_opened.TryGetValue(session, out Dictionary<AtomicActionId, Coordinator>? opened))
        {
            _opened.Add(session, opened = []);
        }

        opened.Add(action, coordinator);
        return coordinator;
    }

    /// <summary>The action of a Client, opened now where its identifier was leased to it and not used.</summary>
    private Coordinator? RootOrLeased(SessionId session, AtomicActionId action, int timeoutMs)
    {
        if (lane.Actions.Root(action) is { } root)
        {
            return root;
        }

        // Used up even where it is refused: what its session prepares all the same is to be rolled back.
        bool isLeased = action.Owner.Equals(lane.SelfTitle) && lane.Leases.Use(session, lane.Self.Epoch, action);

        // A drain (retry-later) lets this one finish: its Client has begun it before.
        Refusal? why = Closed is { Code: RefusalCode.RetryLater } ? WhyFull() : WhyNotOpened();
        return isLeased && why is null ? Opened(session, action, timeoutMs) : null;
    }

    /// <summary>As <see cref="FindCoordinator"/>; a Client's is opened where its identifier was leased.</summary>
    private Coordinator? CoordinatorOf(SessionId session, AtomicActionId action, BranchId? branch, int timeoutMs) =>
        branch is null ? RootOrLeased(session, action, timeoutMs) : FindCoordinator(session, action, branch);

    /// <summary>The root, for a Client; the coordinator of a Server's own branch, for that Server.</summary>
    private Coordinator? FindCoordinator(SessionId session, AtomicActionId action, BranchId? branch) => branch is null
        ? lane.Actions.Root(action)
        : lane.Actions.Of(action).FirstOrDefault(
            c => c.Branches.FindLocal(branch) is { At: { } at } && at.Session == session);

    private Refusal? WhyNotOpened() => Closed ?? WhyFull();

    private Refusal? WhyFull() =>
        lane.Actions.Count < Limits.OpenActionsPerLaneMax ? null : new Refusal(RefusalCode.Limit,
            $"{Limits.OpenActionsPerLaneMax} transactions are open here; try again when some have ended.");
}
