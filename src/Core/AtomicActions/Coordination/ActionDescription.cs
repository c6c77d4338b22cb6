using Ccr.Protocol.Machine;
using Ccr.Protocol.Messages;

namespace Ccr.AtomicActions;

/// <summary>What an operator is told of a live action.</summary>
internal static class ActionDescription
{
    private const int NamesMax = 5;

    internal static ActionStatus Of(Lane lane, Coordinator coordinator)
    {
        bool isDurable = coordinator.DecidedAt <= lane.DurableTo;
        Branches branches = coordinator.Branches;
        return new ActionStatus(
            coordinator.Action,
            coordinator.Up?.Id,
            coordinator.Up?.Node,
            coordinator.Up is null ? coordinator.Phase.ToString() : $"{coordinator.Phase}/{coordinator.Up.State}",
            lane.NowMs - coordinator.StartedMs,
            coordinator.Phase switch
            {
                ActionPhase.Committing when coordinator.Up is null && !isDurable => Outcome.Active,
                ActionPhase.Committing => Outcome.Committed,
                ActionPhase.RollingBack or ActionPhase.Ended => Outcome.RolledBack,
                ActionPhase.Ready when coordinator.ByHand.Taken is { } decision && isDurable =>
                    decision == Decision.Commit ? Outcome.Committed : Outcome.RolledBack,
                ActionPhase.Ready or ActionPhase.OnePhase => Outcome.InDoubt,
                _ => Outcome.Active,
            },
            [.. branches.Locals.Select(b => b.Status()), .. branches.Remotes.Select(b => b.Status())],
            [.. coordinator.Damages],
            coordinator is { Phase: ActionPhase.Committing, Up: null } && !isDurable
                ? "Waits for the log store. It can still be rolled back."
                : Note(coordinator));
    }

    /// <summary>In a sentence what it waits for, or why it ends as it does.</summary>
    private static string Note(Coordinator coordinator)
    {
        string waits = coordinator.Up?.Note ?? "";
        return coordinator is { Phase: ActionPhase.Ready, ByHand.Taken: not null }
                ? $"{coordinator.ByHand.Note} {waits}"
            : waits.Length > 0 ? waits
            : coordinator.Phase == ActionPhase.Committing ? Unconfirmed(coordinator.Branches)
            : coordinator.Why?.Text ?? "";
    }

    private static string Unconfirmed(Branches branches)
    {
        string[] silent =
        [
            .. branches.Locals.Where(b => !b.Settled).Select(b => $"Server {b.Server}"),
            .. branches.Remotes.Where(b => !b.Settled)
                .Select(b => $"node {b.Node}{(b.State == SuperiorState.DC ? " (not reached)" : "")}"),
        ];
        string more = silent.Length > NamesMax ? $" and {silent.Length - NamesMax} more" : "";
        return silent.Length == 0
            ? ""
            : $"Committed; not confirmed yet by {string.Join(", ", silent.Take(NamesMax))}{more}.";
    }
}
