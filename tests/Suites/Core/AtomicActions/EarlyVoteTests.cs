using Ccr.Protocol.Messages;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>Other nodes vote while the Client prepares its own branches. Only TransClose decides (SEM-9).</summary>
public sealed class EarlyVoteTests
{
    private readonly Cluster _cluster = new(null, "tokyo", "osaka");

    private FakeServer Osaka => _cluster["osaka"].Servers[0];

    [Fact]
    public void TheLastVoteDecidesNothing()
    {
        FakeClient client = OpenAndAskForVotes();
        Assert.Equal(["C-PREPARE-RI", "C-READY-RI"], _cluster.Sent);
        Assert.Equal(0, _cluster["tokyo"].Forces);

        client.Close();
        _cluster.Run();
        Assert.True(client.Has<DoneCommit>());
        Assert.Equal(["C-PREPARE-RI", "C-READY-RI", "C-COMMIT-RI", "C-COMMIT-RC"], _cluster.Sent);
        Assert.True(Assert.Single(Osaka.Ends).Committed);
    }

    [Theory]
    [InlineData("rollback")]
    [InlineData("disconnect")]
    [InlineData("timeout")]
    [InlineData("crash")]
    public void WithoutTransCloseThePreparedNodeIsRolledBack(string how)
    {
        FakeClient client = OpenAndAskForVotes();
        Assert.Single(Osaka.Prepared);
        Action act = how switch
        {
            "rollback" => client.Rollback,
            "disconnect" => client.Leave,
            "timeout" => () => _cluster.Advance(new LaneOptions().ActionTimeoutMs),
            _ => (Action)_cluster["tokyo"].Crash + _cluster["tokyo"].Start,
        };
        act();
        _cluster.Advance(10_000);

        Assert.False(Assert.Single(Osaka.Ends).Committed);
        CommitTests.AssertIdle(_cluster);
    }

    [Fact]
    public void AVoteAgainstItIsToldWithItsReason()
    {
        Osaka.Vote = _ => false;
        FakeClient client = OpenAndAskForVotes();

        Assert.Equal(RefusalCode.Resource, client.Last<RolledBack>().Refusal.Code);
        CommitTests.AssertIdle(_cluster);
    }

    [Fact]
    public void NoServerJoinsAfterwards()
    {
        FakeClient client = OpenAndAskForVotes();
        client.Send(new TransOpenSub(client.NextReference(), client.Action, null, "tokyo.files"));
        _cluster.Run();

        Assert.Equal(RefusalCode.WrongState, client.Last<RequestRefused>().Refusal.Code);
    }

    [Fact]
    public void AnotherSessionCannotAskForTheVotes()
    {
        FakeClient client = VisibleTests.Open(_cluster);
        new FakeClient(_cluster["tokyo"]).Send(new AskVotes(client.Action));
        _cluster.Run();

        Assert.Empty(Osaka.Prepared);
    }

    private FakeClient OpenAndAskForVotes()
    {
        var client = new FakeClient(_cluster["tokyo"]);
        client.Open("osaka.files");
        _cluster.Run();
        _cluster.Sent.Clear();
        client.Send(new AskVotes(client.Action));
        _cluster.Run();
        return client;
    }
}
