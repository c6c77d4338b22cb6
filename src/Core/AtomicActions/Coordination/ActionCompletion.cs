using Ccr.Protocol.Messages;

namespace Ccr.AtomicActions;

/// <summary>
/// Completes an action at this node, when no message from a branch below is outstanding. It determines what is logged,
/// who is notified, and in which order.
/// </summary>
internal sealed class ActionCompletion(Lane lane, Coordinator coordinator, ActionRecords records)
{
    private readonly int _startedFractionUs = lane.NowFractionUs;

    /// <summary>
    /// True if all branches have committed without damage, and a node below still owes its confirmation (SEM-2).
    /// </summary>
    internal bool IsVisible { get; private set; }

    /// <summary>
    /// Notifies the Client or the superior that the commit is visible, as soon as only confirmations are missing.
    /// </summary>
    internal void TellIfVisible()
    {
        if (IsVisible || coordinator is not { AcceptsVisible: true, Phase: ActionPhase.Committing }
            || !coordinator.Branches.AreVisible || records.HasDamage)
        {
            return;
        }

        IsVisible = true;
        if (coordinator.Up is { } up)
        {
            up.TryTellVisible();
            return;
        }

        coordinator.Clients.TellVisible();
        lane.OnVisible?.Invoke(coordinator.Action);
    }

    /// <summary>Called when all branches have committed, as far as they can.</summary>
    /// <remarks>
    /// At a leaf, the end is durable before it is confirmed. Suppose that osaka confirmed, and then lost its record
    /// with the machine. osaka would be in doubt again, and would query tokyo. tokyo has forgotten the action, because
    /// osaka had confirmed. Its response would be "unknown", and osaka would treat a committed branch as rolled back
    /// (ccr-standard.md 5).
    /// </remarks>
    internal void Committed()
    {
        long damage = records.NoteDamage(Outcome.Committed, reported: true);
        if (coordinator.Up is not { } up)
        {
            records.KeepOnlyOutcome();
            AtRoot(Outcome.Committed, damage);
            return;
        }

        if (up.Call is not null && damage == 0)
        {
            Count(Outcome.Committed);
            up.Committed(0); // the log has no record to forget
            return;
        }

        // An intermediate with a log-commit need not wait for the flush, because after a crash it would only confirm
        // again. A manual decision has no log-commit, whatever branches are below (docs/internals/adr/0005).
        bool isAwaited = coordinator.DecidedAt == 0 || coordinator.ByHand.Taken is not null;

        // After the notice "visible" no caller waits for the confirmation, so the record joins the next flush.
        bool joinsNextFlush = isAwaited && damage == 0 && coordinator.AcceptsVisible && up.TryTellVisible();
        long ended = damage > 0 ? damage : records.Forget(Outcome.Committed, forced: isAwaited && !joinsNextFlush);
        if (joinsNextFlush)
        {
            lane.LateForgetPosition = ended;
        }

        Count(Outcome.Committed);
        up.Committed(damage > 0 || isAwaited ? ended : 0);
    }

    /// <summary>Called when all branches have rolled back, or are presumed to.</summary>
    internal void RolledBack()
    {
        long damage = records.NoteDamage(Outcome.RolledBack, reported: coordinator.Up is null);
        if (coordinator.Up is not { } up)
        {
            AtRoot(Outcome.RolledBack, damage);
            return;
        }

        if (records.IsLogged && damage == 0)
        {
            records.Forget(Outcome.RolledBack, forced: false);
        }

        Count(Outcome.RolledBack);
        up.RolledBack();
    }

    /// <summary>Called when the one Server has ended the action in one phase (SEM-5).</summary>
    internal void DecidedAlone(Outcome outcome, LocalBranch branch)
    {
        if (outcome == Outcome.InDoubt)
        {
            lane.Ended.MarkUnknown(coordinator.Action);
            coordinator.Clients.TellUnknown(records.NoteDamage(outcome, reported: true));
            return;
        }

        // With damage, the record keeps the outcome in place of the Server.
        long damage = records.NoteDamage(outcome, reported: true);
        AtRoot(outcome, damage, branch.ReportedDamage ? null : branch);
    }

    /// <summary>Notifies the Client at the root, and keeps the outcome for its later queries (SEM-1).</summary>
    /// <param name="outcome">The action's outcome.</param>
    /// <param name="after">The log position that the response waits for.</param>
    /// <param name="decidedAlone">The one Server that decided, or null if this node decided.</param>
    private void AtRoot(Outcome outcome, long after, LocalBranch? decidedAlone = null)
    {
        bool isCommitted = outcome == Outcome.Committed;
        coordinator.Clients.TellEnded(new EndedAction(
            coordinator.Action,
            outcome,
            [.. coordinator.Damages],
            isCommitted ? null : coordinator.Why,
            HasRecord: isCommitted && records.IsLogged && coordinator.Damages.Count == 0,
            decidedAlone), after);
        Count(outcome);
    }

    private void Count(Outcome outcome)
    {
        lane.Counters.Committed += outcome == Outcome.Committed ? 1 : 0;
        lane.Counters.RolledBack += outcome == Outcome.Committed ? 0 : 1;
        lane.OnEnded?.Invoke(new ActionEnded(
            coordinator.Action, coordinator.Up is null, outcome,
            ((lane.NowMs - coordinator.StartedMs) * 1_000) + lane.NowFractionUs - _startedFractionUs));
    }
}
