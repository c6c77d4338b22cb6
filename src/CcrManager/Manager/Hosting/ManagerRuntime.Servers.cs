using Ccr.AtomicActions;
using Ccr.CcrManager.Operator;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager;

/// <content>Which Servers the log still needs.</content>
internal sealed partial class ManagerRuntime
{
    private const int FlushPollMs = 20;

    /// <inheritdoc cref="ILogOwner.FindNeededServersAsync"/>
    public async Task<Func<string, bool>> FindNeededServersAsync(CancellationToken cancel)
    {
        (IReadOnlyList<ActionStatus> Actions, long Appended)[] lanes = await LaneQuery
            .AskAsync(_lanes, (lane, core) => (core.Describe(null, held: false), lane.Appended))
            .WaitAsync(cancel).ConfigureAwait(false);

        // A transaction that has just ended would come back after a crash, until its last record is flushed.
        while ((await LaneQuery.AskAsync(_lanes, (lane, _) => lane.Forced < lanes[lane.Index].Appended)
            .WaitAsync(cancel).ConfigureAwait(false)).Contains(true))
        {
            await _time.DelayAsync(FlushPollMs, cancel).ConfigureAwait(false);
        }

        ActionStatus[] actions = [.. lanes.SelectMany(lane => lane.Actions)];
        HashSet<string> labels = [.. actions.SelectMany(one => one.Branches).Select(branch => branch.To)];
        bool isAnyUnknown = Failure is not null || actions.Any(one => one.State == WirePhrases.HeldState);
        return server => isAnyUnknown || labels.Contains(LocalBranch.LabelOf(server));
    }
}
