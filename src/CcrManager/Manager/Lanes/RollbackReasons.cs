using Ccr.AtomicActions;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Lanes;

/// <summary>
/// Reports each rollback of one lane with its reason. A program that rolls back after an error names that error. It
/// replaces the reason only here, so other nodes and Servers still see a rollback that was asked for.
/// </summary>
internal sealed class RollbackReasons(Lane lane, Action<AtomicActionId, Refusal> report)
{
    /// <summary>Each entry belongs to an open root that the next step rolls back. Its end removes the entry.</summary>
    private readonly Dictionary<AtomicActionId, Refusal> _causes = [];

    /// <summary>Call it before the lane takes the request.</summary>
    public void Asked(TransRollback request)
    {
        if (request.Cause is { } cause && lane.Actions.Root(request.Action) is { IsUndecided: true })
        {
            _causes[request.Action] = cause;
        }
    }

    /// <summary>The lane calls it while the coordinator is still in its table.</summary>
    public void Ended(ActionEnded ended)
    {
        if (ended.Outcome == Outcome.RolledBack)
        {
            Refusal? why = ended.IsRoot && _causes.Remove(ended.Action, out Refusal? cause) ? cause
                : lane.Actions.Of(ended.Action).Select(one => one.Why).FirstOrDefault(one => one is not null);
            report(ended.Action, why ?? new Refusal(RefusalCode.Unspecified, "No reason was given."));
        }
    }
}
