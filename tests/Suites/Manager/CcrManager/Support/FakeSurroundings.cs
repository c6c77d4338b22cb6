using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Operator;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport;
using Microsoft.Extensions.Logging.Testing;

namespace Ccr.CcrManager.Tests;

/// <summary>What a lane reaches, noted for the test; its core does what the test says.</summary>
internal sealed class FakeSurroundings : ILaneLog, ILaneRouter, IManagerFailure
{
    public FakeTimeProvider Time { get; } = new();

    public List<List<LogContent>> Handed { get; } = [];

    public List<LinkMessage> SentToNodes { get; } = [];

    public AtomicActionId? Poisoned { get; private set; }

    /// <summary>What is written to the manager's log for people.</summary>
    public FakeLogger<LaneHost> Log { get; } = new();

    public LaneHost Lane(Action<Input, List<Output>> step) => Lane(new FakeCore(step));

    public LaneHost Lane(FakeCore core)
    {
        TraceStore trace = new(null, NodeName.Parse("tokyo"), 0, Log);
        return new LaneHost(0, core, new LaneContext(this, this, trace, Time, Failpoints.None, this));
    }

    public void Hand(int lane, IReadOnlyList<(LogContent Content, bool Forced)> records, bool writes) =>
        Handed.Add([.. records.Select(record => record.Content)]);

    public Ccr.Transport.FramedConnection? Send(LinkId link, LinkMessage message) => null;

    public Ccr.Transport.FramedConnection? ConnectionOf(SessionId session) => null;

    public void SendToNode(NodeName node, LinkMessage message) => SentToNodes.Add(message);

    public void Connect(int lane, ConnectTo wanted)
    {
    }

    public void Locate(int lane, LocateServer wanted)
    {
    }

    public void Impossible(LaneInput input, IReadOnlyList<Output> begun, Exception exception) =>
        Poisoned = InputSubject.Of(input, begun);
}

/// <summary>A core that does what the test says.</summary>
internal sealed class FakeCore(Action<Input, List<Output>> step) : ILaneCore
{
    public int Live => 0;

    public int Unfinished => 0;

    public void Step(Input input, List<Output> batch) => step(input, batch);

    /// <summary>What is held.</summary>
    public List<ActionStatus> Held { get; } = [];

    public IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held) => Held;

    public IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held, int limit, out int total)
    {
        total = 0;
        return [];
    }

    /// <summary>What waits for others.</summary>
    public List<ActionStatus> Waiting { get; } = [];

    public IReadOnlyList<ActionStatus> Stuck(long waitedMs, int limit, out int total)
    {
        total = Waiting.Count;
        return [.. Waiting.Take(limit)];
    }

    public int WaitingToRetry(AtomicActionId? one) => 0;

    public IEnumerable<(string Name, long Value)> Counters() => [];
}
