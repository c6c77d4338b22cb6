using Ccr.AtomicActions;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Lanes;

/// <summary>The real core of a lane: it is told the time before each step, for it knows no clock.</summary>
internal sealed class CoreLane(Lane lane, TimeProvider time) : ILaneCore
{
    private RollbackReasons? _rollbacks;

    public static CoreLane Make(CcrManagerOptions options, int index, int lanes, TimeProvider time) => new(
        new Lane(index, lanes, OptionsOf(options))
        {
            DurableTo = 0,
            OnEnded = ended => ManagerMeter.Record(options.Node, ended),
        },
        time);

    /// <inheritdoc/>
    public int Live => lane.LiveCount;

    /// <inheritdoc/>
    public int Unfinished => lane.UnfinishedCount;

    /// <inheritdoc/>
    public void Step(Input input, List<Output> batch)
    {
        lane.DurableTo = input is LogForced forced ? forced.Position : lane.DurableTo;
        TellTime();
        lane.UtcUs = (time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        if (input is SessionReceived { Message: TransRollback request })
        {
            _rollbacks?.Asked(request);
        }

        lane.Step(input, batch);
    }

    /// <inheritdoc/>
    public IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held) =>
        Describe(one, held, int.MaxValue, out _);

    /// <inheritdoc/>
    public IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held, int limit, out int total)
    {
        TellTime();
        return lane.Describe(one, held, limit, out total);
    }

    /// <inheritdoc/>
    public IReadOnlyList<ActionStatus> Stuck(long waitedMs, int limit, out int total)
    {
        TellTime();
        return lane.Stuck(waitedMs, limit, out total);
    }

    /// <inheritdoc/>
    public int WaitingToRetry(AtomicActionId? one) => lane.WaitingToRetry(one);

    /// <inheritdoc/>
    public ActionProgress ProgressOf(AtomicActionId action) => ActionProgress.Of(lane, action);

    /// <inheritdoc/>
    public TreeNode[] TreeOf(AtomicActionId action) => TreeNode.AllOf(lane, action);

    /// <inheritdoc/>
    public void OnEnded(Action<AtomicActionId> ended)
    {
        lane.OnEnded += one => ended(one.Action);
        lane.OnVisible += ended;
    }

    /// <inheritdoc/>
    public void OnRolledBack(Action<AtomicActionId, Refusal> rolledBack)
    {
        _rollbacks = new RollbackReasons(lane, rolledBack);
        lane.OnEnded += _rollbacks.Ended;
    }

    /// <inheritdoc/>
    public IEnumerable<(string Name, long Value)> Counters() =>
    [
        ("opened", lane.Counters.Opened),
        ("begunBelow", lane.Counters.BegunBelow),
        ("committed", lane.Counters.Committed),
        ("rolledBack", lane.Counters.RolledBack),
        ("recovered", lane.Counters.Recovered),
        ("damaged", lane.Counters.Damaged),
        ("live", lane.LiveCount),
        ("inDoubt", lane.HeldCount),
        ("keptOutcomes", lane.KeptOutcomes),
        ("records", lane.Counters.Records),
        ("forcedRecords", lane.Counters.ForcedRecords),
    ];

    /// <summary>An age is as of now, not of the last input.</summary>
    private void TellTime()
    {
        TimeSpan now = time.GetElapsedTime(0);
        (lane.NowMs, lane.NowFractionUs) = (now.Ticks / TimeSpan.TicksPerMillisecond, now.Microseconds);
    }

    private static LaneOptions OptionsOf(CcrManagerOptions options) => new()
    {
        ActionTimeoutMs = options.ActionTimeoutMs,
        BeginTimeoutMs = options.BeginTimeoutMs,
        VoteTimeoutMs = options.VoteTimeoutMs,
        OwnerTimeoutMs = options.OwnerTimeoutMs,
        RecoverBackoffMsMin = options.RecoverBackoffMsMin,
        RecoverBackoffMsMax = options.RecoverBackoffMsMax,
        OutcomeRetentionMs = options.OutcomeRetentionMs,
        OnePhaseLocally = options.OnePhaseLocally,
        Trace = options.Trace,
    };
}
