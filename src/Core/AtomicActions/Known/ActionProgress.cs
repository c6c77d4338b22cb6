using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>What a lane knows about whether a transaction has ended in all its branches.</summary>
/// <param name="Completion">Set if the transaction began at this node, and has ended or is visible everywhere.</param>
/// <param name="Superior">Set while the transaction has a branch here that another node has begun.</param>
internal readonly record struct ActionProgress(CompletionKind? Completion, NodeName? Superior)
{
    /// <summary>A root keeps a commit until all branches have confirmed it, also through a restart.</summary>
    public static ActionProgress Of(Lane lane, AtomicActionId action)
    {
        if (lane.Actions.Of(action) is [{ } live, ..])
        {
            return live is { Up: null, IsVisible: true }
                ? new(CompletionKind.Committed, null)
                : new(null, live.Up?.Node);
        }

        // The log is not read yet, or a later owner of the log has begun the transaction.
        if (!action.Suffix.TryGetCounter(out uint epoch, out _) || epoch > lane.Self.Epoch)
        {
            return default;
        }

        CompletionKind? kind = lane.Known.Of(action) switch
        {
            { Is: Knowledge.Held or Knowledge.OpenedElsewhere or Knowledge.Leased } => null,
            _ when lane.Damages.Find(action, null) is not null => CompletionKind.Damaged,
            { Ended.Damages.Count: > 0 } => CompletionKind.Damaged,
            { Ended.Outcome: Outcome.Committed } or { Is: Knowledge.Acknowledged } => CompletionKind.Committed,
            { Ended.Outcome: Outcome.RolledBack } => CompletionKind.RolledBack,
            _ => CompletionKind.Forgotten,
        };
        return new(kind, null);
    }
}
