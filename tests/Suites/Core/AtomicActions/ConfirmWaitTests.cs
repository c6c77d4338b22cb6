using Ccr.Protocol.Messages;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>A Client limits its wait for the confirmations of a commit (SEM-2).</summary>
public sealed class ConfirmWaitTests
{
    private const int WaitMs = 30_000;

    private readonly Cluster _cluster = new(null, "tokyo", "osaka");
    private readonly FakeClient _client;

    public ConfirmWaitTests()
    {
        _client = new FakeClient(_cluster["tokyo"]);
        _client.Open("tokyo.files", "osaka.files");
        _cluster.Run();
    }

    private FakeServer Slow => _cluster["osaka"].Servers[0];

    [Fact]
    public void TheWaitCountsFromTheDecisionAndTheCommitGoesOn()
    {
        Slow.Silent = order => order is Prepare or Commit;
        Close(WaitMs);
        _cluster.Advance(20_000);
        BranchMessage asked = Slow.Orders[^1];
        Slow.Prepared[(asked.Action, asked.Branch)] = Slow.Node.Self;
        Slow.Node.FromSession(Slow.Session, new Ready(Slow.Name, asked.Action, asked.Branch));

        _cluster.Advance(WaitMs - 1);
        Assert.False(_client.Has<DoneCommit>());
        _cluster.Advance(1);
        Assert.True(_client.Last<DoneCommit>().IsUnconfirmed);
        _client.Ask(_client.Action);
        _client.Acknowledge();
        _cluster.Run();
        Assert.True(_client.Last<OutcomeIs>() is { Outcome: Outcome.Committed, IsUnconfirmed: true });

        Slow.Crash();
        Slow.Silent = _ => false;
        Slow.Start();
        _cluster.Run();
        Assert.True(Assert.Single(Slow.Ends).Committed);
        Assert.Single(_client.Received.OfType<DoneCommit>());
        Assert.Equal(0, _cluster["tokyo"].Lane.LiveCount);
    }

    [Fact]
    public void AClientOfAnEarlierReleaseKeepsWaiting()
    {
        Slow.Silent = order => order is Commit;
        Close(null);

        _cluster.Advance(100 * WaitMs);

        Assert.False(_client.Has<DoneCommit>());
    }

    [Fact]
    public void AConfirmedCommitLeavesNoDeadline()
    {
        Close(WaitMs);

        Assert.False(_client.Last<DoneCommit>().IsUnconfirmed);
        Assert.False(_cluster["tokyo"].DueDeadline(out _));
    }

    private void Close(int? waitMs)
    {
        _client.Send(new TransClose(_client.NextReference(), _client.Action, CloseAnswer.Done)
        {
            ConfirmWaitMs = waitMs,
        });
        _cluster.Run();
    }
}
