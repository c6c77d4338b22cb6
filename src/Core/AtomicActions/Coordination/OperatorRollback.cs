using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// An operator's rollback of a transaction that has not voted at this node. It takes the same steps as a timeout. No
/// node can commit without this node's vote, so it is never a heuristic decision.
/// </summary>
internal static class OperatorRollback
{
    internal static void Take(Lane lane, SessionId session, RollBackOpen order)
    {
        AtomicActionId action = order.Action;
        IReadOnlyList<Coordinator> all = lane.Actions.Of(action);
        Coordinator[] open = [.. all.Where(one => one.IsUndecided && !MayDatabaseDecide(one))];
        if (open.Length > 0)
        {
            long noted = lane.Append(new OperatorNote(lane.UtcUs, order.Operator, $"rollback {action}"), forced: true);
            lane.Trace(action, "operator", lane.SelfLabel, "Rollback");
            Refusal why = new(
                RefusalCode.Asked, $"The operator {order.Operator} at {lane.Self.Node} has rolled back {action}.");
            Array.ForEach(open, one => one.Failed(why));
            lane.Reply(action, session, new Accomplished(order.Reference, $"{action} is rolled back."), noted);
        }
        else if (all.Any(one => one.Phase == ActionPhase.RollingBack)
            || lane.Ended.Find(action) is { Outcome: Outcome.RolledBack })
        {
            lane.Reply(action, session, new Accomplished(order.Reference, $"{action} was already rolled back."));
        }
        else
        {
            lane.Refuse(session, order.Reference, all.Count > 0 ? WhyNot(lane, all[0]) : WhyNotOpen(lane, action));
        }
    }

    /// <summary>Without a Server, the program may commit in a database without asking the manager (ADR 0012).</summary>
    private static bool MayDatabaseDecide(Coordinator action) =>
        action is { Up: null, IsInviting: false, Branches.Remotes.Count: 0 }
        && action.Branches.Locals.All(one => one.IsEnlisted);

    private static Refusal WhyNot(Lane lane, Coordinator coordinator) => new(
        RefusalCode.WrongState,
        coordinator.Phase switch
        {
            ActionPhase.Ready =>
                $"{coordinator.Action} is prepared at {lane.Self.Node}, so a rollback here would be a guess. Run the "
                + $"command at {coordinator.Action.Owner}, which decides it.",
            ActionPhase.OnePhase =>
                $"The only Server of {coordinator.Action} is deciding it, so a rollback would be a guess. Its outcome "
                + "is known when that Server answers.",
            ActionPhase.Committing => $"The commit of {coordinator.Action} is decided, so it cannot be rolled back.",
            _ => DatabaseDecides(coordinator.Action),
        });

    private static Refusal WhyNotOpen(Lane lane, AtomicActionId action) => lane.Known.Of(action).Is switch
    {
        Knowledge.Ended or Knowledge.Acknowledged => new(RefusalCode.WrongState, $"{action} has already ended."),
        Knowledge.Leased => new(RefusalCode.WrongState, DatabaseDecides(action)),
        _ => new(
            RefusalCode.UnknownAction,
            $"{action} is not open at {lane.Self.Node}. 'ccrctl list' shows the open transactions."),
    };

    private static string DatabaseDecides(AtomicActionId action) =>
        $"{action} has no Server. If it is open, a database decides it without this node. End its program, or its "
        + "sessions in the databases.";
}
