using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>What an operator sees of a lane.</summary>
internal sealed class LaneStatus(Lane lane)
{
    /// <summary>How many live branches are in doubt, damaged or set aside.</summary>
    internal int HeldCount => lane.Actions.All.Count(c => c.InDoubt) + lane.Damages.All.Count()
        + lane.Forgotten.Returned.Count() + lane.Known.Held.Count;

    /// <summary>How many are live, and neither in doubt nor damaged: they end by themselves.</summary>
    internal int UnfinishedCount => lane.Actions.All.Count(c => !c.InDoubt && c.Damages.Count == 0
        && c.Phase is not ActionPhase.RollingBack);

    /// <summary>The oldest of the live, damaged and set-aside actions: the others are counted.</summary>
    internal IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held, int limit, out int total)
    {
        Coordinator[] live = [.. (one is null ? lane.Actions.All : lane.Actions.Of(one))
            .Where(c => !held || c.InDoubt || c.Damages.Count > 0)];
        ActionStatus[] others = [.. Damaged(one), .. Returned(one), .. Aside(one), .. KeptFor(one)];
        total = live.Length + others.Length;
        return
        [
            .. live.OrderBy(c => c.StartedMs).Take(limit).Select(c => ActionDescription.Of(lane, c)),
            .. others.OrderByDescending(o => o.AgeMs).Take(limit),
        ];
    }

    /// <summary>Those that have waited so long for somebody else, the longest first: the others are counted.</summary>
    internal IReadOnlyList<ActionStatus> Stuck(long waitedMs, int limit, out int total)
    {
        Coordinator[] stuck =
            [.. lane.Actions.All.Where(c => c.AwaitsOthers && lane.NowMs - c.PhaseSinceMs >= waitedMs)];
        total = stuck.Length;
        return [.. stuck.OrderBy(c => c.PhaseSinceMs).Take(limit).Select(c => ActionDescription.Of(lane, c))];
    }

    private IEnumerable<ActionStatus> Damaged(AtomicActionId? one) => lane.Damages.Kept
        .Where(k => one is null || k.Record.Action.Equals(one))
        .Select(k => new ActionStatus(
            k.Record.Action, k.Record.Branch, k.Record.Superior?.Node, WirePhrases.DamagedState,
            lane.NowMs - k.SinceMs,
            k.Record.Outcome, [], k.Record.Damages,
            k.Record.Superior is null ? "Recorded here, where the transaction began."
                : k.Record.Reported ? "Reported to the superior."
                : "Not reported yet."));

    /// <summary>Only such a damaged transaction still has a branch.</summary>
    private IEnumerable<ActionStatus> Returned(AtomicActionId? one) =>
        from waiting in lane.Forgotten.Returned
        let commit = waiting.Commit
        where one is null || commit.Action.Equals(one)
        let to = commit.Server is null ? WirePhrases.NodeLabel + commit.Node.Value : LocalBranch.LabelOf(commit.Server)
        select new ActionStatus(
            commit.Action, null, null, WirePhrases.DamagedState, lane.NowMs - waiting.SinceMs, Outcome.Committed,
            [new BranchStatus(commit.Branch, to, nameof(LocalState.Ready))], [commit.Damage],
            $"{commit.Participant} holds its locks until an operator resolves the transaction here.");

    private IEnumerable<ActionStatus> Aside(AtomicActionId? one) => lane.Known.Held
        .Where(a => one is null || a.Equals(one))
        .OrderBy(a => a.ToString(), StringComparer.Ordinal)
        .Select(a => new ActionStatus(
            a, null, null, WirePhrases.HeldState, lane.NowMs - lane.Recovery.RestartedMs, Outcome.InDoubt, [], [],
            "Set aside: it stopped an earlier start."));

    private IEnumerable<ActionStatus> KeptFor(AtomicActionId? one) => one is not null && lane.Ended.Find(one) is { } e
        ? [new ActionStatus(one, null, null, WirePhrases.EndedState, lane.NowMs - e.EndedMs, e.Outcome, [], e.Damages,
            "Kept until its Client acknowledges the outcome.")]
        : [];
}
