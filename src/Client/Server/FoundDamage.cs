using Ccr.Protocol.Messages;

namespace Ccr.Client;

/// <summary>
/// Adds the damage of one-phase commits to a Server's recovery report. The answer that had it may have been lost with
/// the connection, and a resource need not know <see cref="FoundBranch.Damage"/> (SEM-5).
/// </summary>
internal static class FoundDamage
{
    /// <summary><see cref="ClientLimits.FoundPart"/> branches with such a text fit into one frame.</summary>
    private const int TextCharsMax = 512;

    public static IReadOnlyList<FoundBranch> AddTo(IReadOnlyList<FoundBranch> found, IEnumerable<BranchSlot> slots)
    {
        Dictionary<BranchKey, FoundBranch> damaged = [];
        foreach (BranchSlot slot in slots)
        {
            if (slot is { Stage: BranchStage.Decided, End: { Outcome: DoneOutcome.Mix or DoneOutcome.Hazard } end })
            {
                BranchContext branch = slot.Context;
                damaged[new(branch.Action, branch.Branch)] =
                    new FoundBranch(branch.Action, branch.Branch, branch.Manager, FoundState.Committed)
                    {
                        Damage = end.Outcome == DoneOutcome.Mix ? DamageKind.Mix : DamageKind.Hazard,
                        DamageText = Shortened(end.Text),
                    };
            }
        }

        return damaged.Count == 0
            ? found
            : [.. found.Where(one => !damaged.ContainsKey(new(one.Action, one.Branch))), .. damaged.Values];
    }

    private static string Shortened(string text) => text.Length <= TextCharsMax
        ? text
        : text[..(char.IsHighSurrogate(text[TextCharsMax - 1]) ? TextCharsMax - 1 : TextCharsMax)] + " ...";
}
