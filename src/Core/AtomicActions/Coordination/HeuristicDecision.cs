using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActions;

/// <summary>
/// An operator's decision for a branch in doubt, kept until the superior's decision arrives. If the two differ, that is
/// damage (SEM-4).
/// </summary>
internal sealed class HeuristicDecision(Lane lane, Coordinator coordinator)
{
    private string _by = "";

    /// <summary>The operator's decision, or null if there is none.</summary>
    internal Decision? Taken { get; private set; }

    /// <summary>A description of the decision for the operator.</summary>
    internal string Note =>
        $"It was {(Taken == Decision.Commit ? "committed" : "rolled back")} here by hand, by {_by}; "
        + $"{coordinator.Up!.Node} has not said how it decided.";

    /// <summary>Handles an operator's decision. It is logged and flushed before it is carried out.</summary>
    internal void Resolve(SessionId session, Resolve command)
    {
        if (coordinator.Up is not { InDoubt: true } up || coordinator.Phase != ActionPhase.Ready)
        {
            lane.Refuse(session, command.Reference, RefusalCode.WrongState, coordinator.Phase == ActionPhase.Committing
                ? $"{coordinator.Action} is decided: commit. It ends when every branch can be reached."
                : $"{coordinator.Action} is not in doubt here: only a prepared branch can be resolved manually.");
            return;
        }

        if (Taken is { } earlier)
        {
            lane.Refuse(session, command.Reference, RefusalCode.WrongState,
                $"{coordinator.Action} was already resolved: {earlier}.");
            return;
        }

        up.Heuristic();
        if (up.Call is not null)
        {
            ResolveCall(session, command, up);
            return;
        }

        long noted = lane.Append(
            new Heuristic(coordinator.Action, up.Id, command.Decision, lane.UtcUs, command.Operator), forced: true);
        lane.Trace(coordinator.Action, "operator", lane.SelfLabel, $"heuristic {command.Decision}", noted);
        CarryOut(command.Decision, command.Operator, noted);
        lane.Reply(coordinator.Action, session, new Accomplished(command.Reference,
            $"{coordinator.Action} is resolved here manually: {command.Decision}. If its superior decides differently, "
            + "that is reported as heuristic damage."), noted);
    }

    /// <summary>Carries out the decision again, because recovery has found its record next to log-ready.</summary>
    internal void Recovered(Heuristic record) => CarryOut(record.Decision, record.Operator, 0);

    /// <summary>Called with the superior's decision. Records damage if the operator has decided differently.</summary>
    internal void Compare(Decision bySuperior)
    {
        if (Taken == bySuperior)
        {
            return;
        }

        coordinator.Damaged(new Damage(
            lane.Self.Node,
            coordinator.Up!.Id,
            DamageKind.Mix,
            Taken == Decision.Commit ? DamageTaken.Committed : DamageTaken.RolledBack,
            $"{_by} decided {Taken}; the superior {coordinator.Up.Node} decided {bySuperior}."));
    }

    /// <summary>Records a hazard, because the superior's decision will never be known.</summary>
    internal void CannotCompare(string why) => coordinator.Damaged(new Damage(
        lane.Self.Node,
        coordinator.Up!.Id,
        DamageKind.Hazard,
        Taken == Decision.Commit ? DamageTaken.Committed : DamageTaken.RolledBack,
        $"{_by} decided {Taken}; the superior {coordinator.Up.Node} has not said how it decided, and {why}"));

    /// <summary>
    /// The caller's database forgets its decision once this branch has ended, so the two cannot be compared later.
    /// </summary>
    private void ResolveCall(SessionId session, Resolve command, Upward up)
    {
        const string Why = "its database decides this call.";
        (Taken, _by) = (command.Decision, command.Operator);
        up.Disconnect($"{command.Operator} has resolved the branch manually.");
        CannotCompare(Why);
        long noted = coordinator.Records.NoteDamage(
            Taken == Decision.Commit ? Outcome.Committed : Outcome.RolledBack, reported: false);
        CarryOut(Taken.Value, _by, noted);
        coordinator.SuperiorGone(Why);
        lane.Reply(coordinator.Action, session, new Accomplished(command.Reference,
            $"{coordinator.Action} is resolved here manually: {command.Decision}. Check whether the database of "
            + $"{up.Node} has the same outcome. It is recorded as heuristic damage until you run "
            + $"'ccrctl forget {coordinator.Action}'."), noted);
    }

    private void CarryOut(Decision decision, string by, long after)
    {
        Taken = decision;
        _by = by;
        coordinator.DecidedByHand(after);
        if (decision == Decision.Commit)
        {
            coordinator.Branches.Commit(after);
        }
        else
        {
            coordinator.Branches.RollBack(after);
        }
    }
}
