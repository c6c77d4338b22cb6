using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>What ends the wait between two tries of recovery before its time (ccr-standard.md 7).</summary>
public sealed class RetryTests
{
    private const int TenMinutes = 600_000;

    [Fact]
    public void ALinkThatComesUpEndsTheSuperiorsWait()
    {
        Cluster cluster = AfterALongOutage(commits: true, out _);
        var other = new FakeClient(cluster["tokyo"]);
        other.Open("osaka.files");
        cluster.Run(); // no time passes
        Assert.True(Assert.Single(cluster["osaka"].Servers[0].Ends).Committed);
        Assert.Equal(0, cluster["osaka"].Lane.HeldCount);
    }

    [Fact]
    public void ALinkThatComesUpEndsTheSubordinatesWait()
    {
        Cluster cluster = AfterALongOutage(commits: false, out _);
        cluster["tokyo"].Start();
        var other = new FakeClient(cluster["osaka"]);
        other.Open("tokyo.files");
        cluster.Run();
        Assert.False(Assert.Single(cluster["osaka"].Servers[0].Ends).Committed);
    }

    [Fact]
    public void ALinkToAnotherNodeEndsNoWait()
    {
        var cluster = new Cluster(null, "tokyo", "osaka", "nagoya");
        FakeClient client = CommitTests.OpenThreeDeep(cluster, "tokyo", "osaka", "nagoya");
        cluster.CrashBefore = (n, o) => n == cluster["tokyo"] && o is Append { Content: LogCommit };
        client.Close();
        cluster.Run();
        cluster.Advance(TenMinutes);
        int waiting = cluster["osaka"].Lane.WaitingToRetry(null);
        cluster["osaka"].BreakLinksTo(cluster["nagoya"], "cut");
        cluster.Run();
        new FakeClient(cluster["osaka"]).Open("nagoya.files");
        cluster.Run();
        Assert.Equal((1, 1), (waiting, cluster["osaka"].Lane.WaitingToRetry(null)));
    }

    /// <summary>Both ends wait as their action's name says: asking at one moment, they would only cross.</summary>
    [Fact]
    public void AfterALossTheSubordinateAsksFirst()
    {
        var cluster = new Cluster(null, "tokyo", "osaka");
        var client = new FakeClient(cluster["tokyo"]);
        client.Open("osaka.files");
        cluster.Run();
        cluster.Drop = (_, message) => message is Data { Apdu: CommitRi or RecoverRi };
        client.Close();
        cluster.Run();
        cluster["tokyo"].BreakLinksTo(cluster["osaka"], "cut");
        cluster.Advance(new LaneOptions().RecoverBackoffMsMin * 5 / 4);
        Assert.Contains("C-RECOVER-RI(ready)", cluster.Sent);
        Assert.DoesNotContain("C-RECOVER-RI(commit)", cluster.Sent);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AnOperatorEndsTheWaitOfOneActionOrOfAll(bool one)
    {
        Cluster cluster = AfterALongOutage(commits: true, out FakeClient client);
        Assert.Equal(1, cluster["tokyo"].Lane.WaitingToRetry(one ? client.Action : null));
        Assert.Equal(0, cluster["tokyo"].Lane.WaitingToRetry(cluster.NextAction(cluster["tokyo"])));

        cluster["tokyo"].Input(new RecoveryAsked(cluster.NextAction(cluster["tokyo"])));
        cluster.Run();
        Assert.Empty(cluster["osaka"].Servers[0].Ends);

        cluster["tokyo"].Input(new RecoveryAsked(one ? client.Action : null));
        cluster.Run();
        Assert.True(Assert.Single(cluster["osaka"].Servers[0].Ends).Committed);
        Assert.True(client.Has<DoneCommit>());
    }

    [Fact]
    public void AskedForWhileTheNodeIsAwayItGoesOnTrying()
    {
        Cluster cluster = HeuristicTests.InDoubt(out FakeClient client, commits: true);
        cluster.Advance(TenMinutes);
        cluster["tokyo"].Input(new RecoveryAsked(null));
        cluster.Run();
        Assert.Equal(1, cluster["tokyo"].Lane.WaitingToRetry(null));
        cluster.Heal();
        cluster.Advance(TenMinutes);
        Assert.True(client.Has<DoneCommit>());
    }

    [Fact]
    public void WhoIsToldToRetryLaterDoesSoSoonHoweverLongTheSuperiorWasInDoubt()
    {
        var cluster = new Cluster(null, "tokyo", "osaka", "nagoya");
        FakeClient client = CommitTests.OpenThreeDeep(cluster, "tokyo", "osaka", "nagoya");
        cluster.CrashBefore = (n, o) => n == cluster["tokyo"] && o is Append { Content: LogCommit };
        client.Close();
        cluster.Run();
        cluster.CrashBefore = (_, _) => false;
        cluster["osaka"].Crash();
        cluster.Run();
        cluster["osaka"].Start();
        cluster.Advance(TenMinutes);
        Assert.Empty(cluster["nagoya"].Servers[0].Ends);

        cluster["tokyo"].Start();
        cluster["osaka"].Input(new RecoveryAsked(null));
        cluster.Run();
        Assert.False(Assert.Single(cluster["osaka"].Servers[0].Ends).Committed);
        cluster.Advance(7_000);
        Assert.False(Assert.Single(cluster["nagoya"].Servers[0].Ends).Committed);
    }

    private static Cluster AfterALongOutage(bool commits, out FakeClient client)
    {
        Cluster cluster = HeuristicTests.InDoubt(out client, commits);
        cluster.Advance(TenMinutes);
        cluster.Heal();
        return cluster;
    }
}
