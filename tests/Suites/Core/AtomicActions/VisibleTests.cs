using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>A caller waits until its commit is visible, and not for the forget records below it (SEM-2).</summary>
public sealed class VisibleTests
{
    [Fact]
    public void TheClientIsToldBeforeTheSubordinateHasFlushedItsForgetRecord()
    {
        var cluster = new Cluster(null, "tokyo", "osaka");
        FakeClient client = Commit(cluster, Open(cluster));

        Assert.Empty(client.Last<DoneCommit>().Damages);
        Assert.All(cluster.Nodes, node => Assert.True(Assert.Single(node.Servers[0].Ends).Committed));
        Assert.Equal(["C-PREPARE-RI", "C-READY-RI", "AskVisibleData", "C-COMMIT-RI", "VisibleData"], cluster.Sent);
        Assert.Equal([1, 1], cluster.Nodes.Select(node => node.Forces));
        Assert.Equal(CompletionKind.Committed, ActionProgress.Of(cluster["tokyo"].Lane, client.Action).Completion);
    }

    [Fact]
    public void TheSuperiorForgetsOnlyAfterThatFlush()
    {
        var cluster = new Cluster(null, "tokyo", "osaka");
        FakeClient client = Commit(cluster, Open(cluster));
        client.Acknowledge();
        cluster.Run();
        cluster["tokyo"].Force();
        Assert.DoesNotContain(cluster["tokyo"].Durable, record => record is Forget);

        cluster["osaka"].Force();
        cluster.Run();
        cluster["tokyo"].Force();
        Assert.Equal("C-COMMIT-RC", cluster.Sent[^1]);
        Assert.IsType<Forget>(cluster["tokyo"].Durable[^1]);
        Assert.Single(client.Received.OfType<DoneCommit>());
        CommitTests.AssertIdle(cluster);
    }

    [Fact]
    public void RecoveryIsNotAnsweredWithDoneBeforeThatFlush()
    {
        var cluster = new Cluster(null, "tokyo", "osaka");
        Commit(cluster, Open(cluster));
        cluster["tokyo"].BreakLinksTo(cluster["osaka"], "reset");
        cluster.Advance(5_000);
        Assert.Contains(cluster.Sent, sent => sent.StartsWith("C-RECOVER-RI", StringComparison.Ordinal));
        Assert.Equal(1, cluster["tokyo"].Lane.LiveCount);

        cluster["osaka"].Force();
        cluster.Run();
        CommitTests.AssertIdle(cluster);
    }

    [Fact]
    public void ASubordinateThatLosesItsForgetRecordIsToldToCommitAgain()
    {
        var cluster = new Cluster(null, "tokyo", "osaka");
        Commit(cluster, Open(cluster)).Acknowledge();
        cluster.Run();
        cluster["osaka"].Crash();
        cluster["osaka"].Start();
        cluster.Advance(10_000);

        Assert.Empty(cluster["osaka"].Servers[0].Orders.OfType<RollbackBranch>());
        Assert.Equal(Outcome.Committed, Assert.IsType<Forget>(cluster["osaka"].Durable[^1]).Outcome);
        Assert.All(cluster.Nodes, node => Assert.Equal(0, node.Lane.HeldCount));
        CommitTests.AssertIdle(cluster);
    }

    [Theory]
    [InlineData("tokyo")]
    [InlineData("osaka")]
    [InlineData("kyoto")]
    public void InAChainTheClientWaitsForEveryServer(string slow)
    {
        var cluster = new Cluster(null, "tokyo", "osaka", "kyoto");
        FakeClient client = CommitTests.OpenThreeDeep(cluster, "tokyo", "osaka", "kyoto");
        FakeServer server = cluster[slow].Servers[0];
        server.Silent = order => order is Protocol.Messages.Commit;
        Commit(cluster, client);
        Assert.False(client.Has<DoneCommit>());
        Assert.Null(ActionProgress.Of(cluster["tokyo"].Lane, client.Action).Completion);

        Commit order = server.Orders.OfType<Commit>().Single();
        server.Node.FromSession(
            server.Session, new Done(server.Name, order.Action, order.Branch, DoneOutcome.Committed, ""));
        cluster.Run();
        Assert.True(client.Has<DoneCommit>());
        Assert.DoesNotContain("C-COMMIT-RC", cluster.Sent);
    }

    [Theory]
    [InlineData("tokyo")]
    [InlineData("osaka")]
    [InlineData("kyoto")]
    public void DamageStillReachesTheClient(string damaged)
    {
        var cluster = new Cluster(null, "tokyo", "osaka", "kyoto");
        FakeClient client = CommitTests.OpenThreeDeep(cluster, "tokyo", "osaka", "kyoto");
        cluster[damaged].Servers[0].CommitAnswer = DoneOutcome.RolledBack;
        Commit(cluster, client);
        cluster["kyoto"].Force();
        cluster.Run();

        Assert.Equal(damaged, Assert.Single(client.Last<DoneCommit>().Damages).Node.Value);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void AnOlderPeerOrClientGetsTheMessagesOfTheStandard(bool isPeerNew, bool isClientNew)
    {
        var cluster = new Cluster(null, "tokyo", "osaka");
        cluster["osaka"].ReportsVisible = isPeerNew;
        FakeClient client = Commit(cluster, Open(cluster), isClientNew);

        Assert.True(client.Has<DoneCommit>());
        Assert.Equal(["C-PREPARE-RI", "C-READY-RI", "C-COMMIT-RI", "C-COMMIT-RC"], cluster.Sent);
        Assert.Equal(2, cluster["osaka"].Forces);
    }

    [Fact]
    public void ANoticeThatNobodyHasAskedForEndsTheAssociation()
    {
        var cluster = new Cluster(null, "tokyo", "osaka");
        FakeClient client = Open(cluster);
        cluster.Rewrite = (_, message) =>
            message is Data { Apdu: ReadyRi } ready ? new VisibleData(ready.Association) : message;
        Commit(cluster, client);

        Assert.True(client.Has<RolledBack>());
        Assert.Contains(nameof(Abort), cluster.Sent);
    }

    internal static FakeClient Open(Cluster cluster)
    {
        var client = new FakeClient(cluster["tokyo"]);
        client.Open("tokyo.files", "osaka.files");
        cluster.Run();
        return client;
    }

    private static FakeClient Commit(Cluster cluster, FakeClient client, bool acceptsVisible = true)
    {
        cluster.Sent.Clear();
        TransClose close = new(client.NextReference(), client.Action, CloseAnswer.Done);
        client.Send(close with { AcceptsVisible = acceptsVisible });
        cluster.Run();
        return client;
    }
}
