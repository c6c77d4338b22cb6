using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Operator;
using Ccr.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager;

/// <summary>
/// The last log line of a manager. A stop does not wait for actions in doubt, so the line names them.
/// </summary>
internal static class StopReport
{
    private const int NamedMax = 10;

    public static async Task LogAsync(ILogger logger, string node, int unfinished, LaneSet lanes)
    {
        TaskCompletionSource<IReadOnlyList<ActionStatus>[]> held =
            new(TaskCreationOptions.RunContinuationsAsynchronously);
        LaneQuery.Ask(lanes, (_, core) => core.Describe(null, held: true), held.SetResult);
        string[] inDoubt =
        [
            .. (await held.Task.ConfigureAwait(false)).SelectMany(lane => lane)
                .Where(one => one.Outcome == Outcome.InDoubt).OrderByDescending(one => one.AgeMs)
                .Select(one => one.Action.ToString()).Distinct(),
        ];
        if (inDoubt.Length == 0)
        {
            ManagerLog.Stopped(logger, node, unfinished);
            return;
        }

        string named = string.Join(", ", inDoubt.Take(NamedMax)) + (inDoubt.Length > NamedMax ? " and others" : "");
        ManagerLog.StoppedInDoubt(logger, node, unfinished, inDoubt.Length, named);
    }
}
