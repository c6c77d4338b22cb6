using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActions;

/// <summary>
/// The Clients of one action: what they ask of it, and when they are told how it ends. That is at the end, at the
/// decision where it was asked for, and at once where the answer is an order.
/// </summary>
/// <remarks>
/// A Client that has enlisted branches ends them itself: for it, DoneCommit and RolledBack are orders. Suppose it were
/// told "committed" when all branches have ended: it would wait for the manager, and the manager for its branches.
/// </remarks>
internal sealed class ActionClients(Lane lane, Coordinator coordinator) : IDeadlineOwner
{
    private readonly List<(SessionId Session, TransClose? Close, long Reference)> _waiters = [];
    private bool _acknowledged;
    private bool _toldRolledBack;
    private bool _openerEnlists;
    private bool _areVotesAsked;

    /// <summary>The session that opened the action, while it is there.</summary>
    internal SessionId? Opener { get; set; }

    /// <summary>TransClose: joins the wait when it is repeated (SEM-1).</summary>
    internal void Close(SessionId session, TransClose close)
    {
        if (coordinator.Phase == ActionPhase.Active && Opener is { } opener && opener != session)
        {
            lane.Refuse(session, close.Reference, RefusalCode.NotPermitted,
                $"Another session began {coordinator.Action}.");
        }
        else if (coordinator is { Phase: ActionPhase.Active, IsInviting: true })
        {
            lane.Refuse(session, close.Reference, RefusalCode.WrongState,
                $"{coordinator.Action} has a TransOpenSub in progress: commit after that has returned.");
        }
        else if (!AnsweredRolledBack(session, close.Reference))
        {
            _waiters.Add((session, close, close.Reference));
            if (coordinator.Phase == ActionPhase.Active)
            {
                coordinator.AcceptsVisible = close.AcceptsVisible;
                coordinator.StartVoting();
            }
            else if (coordinator.Offer is { AwaitsClient: true } && Opener == session)
            {
                coordinator.Commit(0); // the Client's database has committed
            }
            else if (coordinator.Phase == ActionPhase.Committing)
            {
                TellDecided();
                TellVisible();
            }
        }
    }

    /// <summary>
    /// Other nodes vote while the Client prepares its own branches. The action stays active, so its timeout and the
    /// loss of its Client still roll it back, and the last vote decides nothing.
    /// </summary>
    internal void AskVotes(SessionId session)
    {
        if (coordinator is { Phase: ActionPhase.Active, IsInviting: false } && Opener == session)
        {
            _areVotesAsked = true;
            coordinator.Branches.PrepareRemotes();
        }
    }

    /// <summary>The Client waits for its service's vote, and holds locks. It hears of a rollback at once.</summary>
    internal void AwaitVote(SessionId session, long reference)
    {
        (_areVotesAsked, _openerEnlists) = (true, true);
        _waiters.Add((session, null, reference));
    }

    /// <summary>TransRollback.</summary>
    internal void RollBack(SessionId session, TransRollback message)
    {
        if (AnsweredRolledBack(session, message.Reference))
        {
            return;
        }

        _waiters.Add((session, null, message.Reference));
        bool taken = coordinator.Phase == ActionPhase.RollingBack
            || coordinator.RollbackAsked(new(RefusalCode.Asked, "The Client asked for rollback."), message.Cause);
        if (!taken)
        {
            Forgo(session, message.Reference);
            lane.Refuse(session, message.Reference, RefusalCode.WrongState,
                $"{coordinator.Action} is {coordinator.Phase}: it cannot be rolled back by its Client any more.");
        }
    }

    /// <summary>TransOpenSub, from the Client, or from a Server that extends its own branch.</summary>
    internal void OpenSub(SessionId session, TransOpenSub message)
    {
        if (coordinator.Phase != ActionPhase.Active || _areVotesAsked)
        {
            ActionPhase phase = coordinator.Phase == ActionPhase.Active ? ActionPhase.Preparing : coordinator.Phase;
            lane.Refuse(session, message.Reference, RefusalCode.WrongState,
                $"{coordinator.Action} is {phase}: no Server can join it any more.");
            return;
        }

        coordinator.Invite([message.Server], places => lane.Reply(
            coordinator.Action, session, new TransOpenSubAck(message.Reference, coordinator.Action, places[0])));
    }

    /// <summary>The session that opened the action will end branches of its own.</summary>
    internal void OpenerEnlists()
    {
        _openerEnlists = true;
        if (coordinator.Phase == ActionPhase.RollingBack)
        {
            TellOwner(); // the end may be long in coming, and it has locks
        }
    }

    /// <summary>
    /// The Client has the outcome already: it asked for the decision alone, or was told before a restart (SEM-1).
    /// </summary>
    internal void Acknowledged() => _acknowledged = true;

    /// <summary>The decision is commit: those who need no more than that are told.</summary>
    internal void TellDecided()
    {
        // Who owns branches here is told now, whatever it asked for: DoneCommit is its order to commit them.
        foreach ((SessionId session, TransClose? close, long reference) in _waiters.ToArray())
        {
            if (close?.Answer != CloseAnswer.Decided && !coordinator.Branches.AreOwnedBy(session))
            {
                continue;
            }

            lane.Reply(
                coordinator.Action, session, new DoneCommit(reference, coordinator.Action, []), coordinator.DecidedAt);
            Forgo(session, reference);
        }

        if (_waiters.Min(w => w.Close?.ConfirmWaitMs) is { } waitMs)
        {
            lane.Deadlines.Set(this, DeadlineKind.Confirm, Math.Max(0, coordinator.PhaseSinceMs + waitMs - lane.NowMs));
        }
    }

    /// <summary>A branch has not confirmed the commit in time: those who have limited their wait are told.</summary>
    public void Reached(DeadlineKind kind)
    {
        foreach ((SessionId session, _, long reference) in _waiters
            .Where(w => w.Close?.ConfirmWaitMs is not null).ToArray())
        {
            DoneCommit answer = new(reference, coordinator.Action, [.. coordinator.Damages]) { IsUnconfirmed = true };
            lane.Reply(coordinator.Action, session, answer, coordinator.DecidedAt);
            Forgo(session, reference);
        }
    }

    /// <summary>Once the commit is visible everywhere, those who accept that are told.</summary>
    internal void TellVisible()
    {
        for (int i = _waiters.Count - 1; i >= 0 && coordinator.IsVisible; i--)
        {
            if (_waiters[i] is (var session, { AcceptsVisible: true }, var reference))
            {
                _waiters.RemoveAt(i);
                lane.Reply(coordinator.Action, session, new DoneCommit(reference, coordinator.Action, []));
            }
        }
    }

    /// <summary>
    /// The answer is the order to roll back for a Client that owns branches: it cannot wait for their end.
    /// </summary>
    internal void TellOwner()
    {
        if (!_toldRolledBack && (_openerEnlists || coordinator.Branches.AreOwnedBy(Opener)))
        {
            TellRolledBack(0);
            _waiters.Clear();
            _toldRolledBack = true;
        }
    }

    /// <summary>
    /// The action has ended here, at its root: the outcome is kept and told, and forgotten where the Client knows it.
    /// </summary>
    /// <param name="ended">How it ended.</param>
    /// <param name="after">The log's position that the answers wait for.</param>
    internal void TellEnded(EndedAction ended, long after)
    {
        lane.Deadlines.Clear(this, DeadlineKind.Confirm);
        lane.Ended.Keep(ended);
        if (ended.Outcome == Outcome.Committed)
        {
            TellCommitted(after);
        }
        else
        {
            TellRolledBack(after);
        }

        if (_acknowledged)
        {
            lane.Ended.Acknowledge(ended.Action);
            if (Opener is { } opener)
            {
                lane.Clients.Disown(opener, ended.Action);
            }
        }
    }

    /// <summary>
    /// A one-phase commit has ended with a hazard. Clients of all releases take this refusal for an unknown outcome.
    /// </summary>
    internal void TellUnknown(long after)
    {
        var why = new Refusal(RefusalCode.OutcomeForgotten,
            $"The outcome of {coordinator.Action} is unknown: it may have committed. That is recorded as heuristic "
            + $"damage. {coordinator.Damages[0].Text}");
        foreach ((SessionId session, _, long reference) in _waiters)
        {
            lane.Reply(coordinator.Action, session, new RequestRefused(reference, why), after);
        }

        if (Opener is { } opener)
        {
            lane.Clients.Disown(opener, coordinator.Action);
        }
    }

    /// <summary>An owner was told already, when the rollback began: who asks after that is told at once.</summary>
    private bool AnsweredRolledBack(SessionId session, long reference)
    {
        if (_toldRolledBack)
        {
            lane.Reply(coordinator.Action, session,
                new RolledBack(reference, coordinator.Action, coordinator.Why!, [.. coordinator.Damages]));
        }

        return _toldRolledBack;
    }

    private void TellCommitted(long after)
    {
        foreach ((SessionId session, _, long reference) in _waiters)
        {
            // A Done that came unasked can be older than the decision is durable.
            lane.Reply(coordinator.Action, session,
                new DoneCommit(reference, coordinator.Action, [.. coordinator.Damages]),
                Math.Max(after, coordinator.DecidedAt));
        }
    }

    private void TellRolledBack(long after)
    {
        Refusal why = coordinator.Why ?? new Refusal(RefusalCode.Unspecified, "Rolled back.");
        foreach ((SessionId session, _, long reference) in _waiters)
        {
            Tell(session, reference);
        }

        if (!_toldRolledBack && Opener is { } opener && !_waiters.Exists(w => w.Session == opener))
        {
            Tell(opener, 0);
        }

        void Tell(SessionId session, long reference) => lane.Reply(coordinator.Action, session,
            new RolledBack(reference, coordinator.Action, why, [.. coordinator.Damages]), after);
    }

    internal void Forgo(SessionId session, long reference) =>
        _waiters.RemoveAll(w => w.Session == session && w.Reference == reference);
}
