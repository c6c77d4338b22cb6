using Ccr.Protocol.Messages;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>What an operator is told of actions that need him.</summary>
public sealed class StatusTests
{
    private const int TwoMinutes = 120_000;

    [Theory]
    [InlineData(Decision.Commit, Outcome.Committed, "committed here by hand, by root; tokyo")]
    [InlineData(Decision.Rollback, Outcome.RolledBack, "rolled back here by hand, by root; tokyo")]
    internal void ADecisionByHandIsShownAlsoAfterARestart(Decision decision, Outcome outcome, string note)
    {
        Cluster cluster = HeuristicTests.InDoubt(out FakeClient client, commits: true);
        Assert.Equal(Outcome.InDoubt, Shown(cluster, client).Outcome);
        HeuristicTests.Resolve(cluster, client, decision);
        Check();
        cluster["osaka"].Crash();
        cluster.Run();
        cluster["osaka"].Start();
        cluster.Run();
        Check();

        void Check()
        {
            ActionStatus shown = Shown(cluster, client);
            Assert.Equal(outcome, shown.Outcome);
            Assert.Contains(note, shown.Note, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void ADecisionIsShownOnceItIsDurable()
    {
        var cluster = new Cluster(null, "tokyo", "osaka") { HoldForce = _ => true };
        var client = new FakeClient(cluster["tokyo"]);
        client.Open("tokyo.files", "osaka.files");
        cluster.Run();
        client.Close();
        cluster.Run();
        cluster["osaka"].Force(); // its promise
        cluster.Run();
        Lane tokyo = cluster["tokyo"].Lane;
        tokyo.DurableTo = 0;
        Assert.Equal(Outcome.Active, Assert.Single(tokyo.Describe(client.Action, false)).Outcome);
        cluster["tokyo"].Force();
        tokyo.DurableTo = 1;
        Assert.Equal(Outcome.Committed, Assert.Single(tokyo.Describe(client.Action, false)).Outcome);
    }

    [Fact]
    public void DamageHasAnAgeAndIsCountedAfterARestartToo()
    {
        Cluster cluster = HeuristicTests.InDoubt(out FakeClient client, commits: true);
        HeuristicTests.Resolve(cluster, client, Decision.Rollback);
        cluster.Heal();
        cluster.Advance(TwoMinutes);
        long before = cluster.NowMs;
        cluster.Advance(TwoMinutes);
        cluster["osaka"].Lane.NowMs = cluster.NowMs;
        Assert.InRange(Shown(cluster, client).AgeMs, cluster.NowMs - before, cluster.NowMs);
        Assert.Equal(1, cluster["osaka"].Lane.Counters.Damaged);

        cluster["osaka"].Crash();
        cluster.Run();
        cluster["osaka"].Start();
        cluster.Run();
        Assert.Equal(1, cluster["osaka"].Lane.Counters.Damaged);
    }

    [Fact]
    public void AgesGoOnAfterARestart()
    {
        Cluster cluster = HeuristicTests.InDoubt(out FakeClient client, commits: true);
        cluster.Advance(5 * TwoMinutes);
        foreach (string node in new[] { "tokyo", "osaka" })
        {
            cluster[node].Crash();
            cluster.Run();
            cluster[node].Start();
            cluster.Run();
            Assert.InRange(
                Assert.Single(cluster[node].Lane.Describe(client.Action, false)).AgeMs, 5 * TwoMinutes, 6 * TwoMinutes);
            Assert.Single(cluster[node].Lane.Stuck(TwoMinutes, 1, out _));
        }

        HeuristicTests.Resolve(cluster, client, Decision.Rollback);
        cluster.Heal();
        cluster.Advance(5 * TwoMinutes);
        cluster["osaka"].Crash();
        cluster.Run();
        cluster["osaka"].Start();
        cluster.Run();
        Assert.InRange(Shown(cluster, client).AgeMs, 4 * TwoMinutes, 5 * TwoMinutes);
    }

    [Fact]
    public void WhatWaitsForOthersForLongIsNamedWithWhomItWaitsFor()
    {
        Cluster cluster = HeuristicTests.InDoubt(out _, commits: true);
        Assert.Empty(cluster["tokyo"].Lane.Stuck(TwoMinutes, 10, out int none));
        cluster.Advance(2 * TwoMinutes);

        ActionStatus decided = Assert.Single(cluster["tokyo"].Lane.Stuck(TwoMinutes, 10, out int atTokyo));
        Assert.Equal("Committed; not confirmed yet by node osaka (not reached).", decided.Note);
        ActionStatus inDoubt = Assert.Single(cluster["osaka"].Lane.Stuck(TwoMinutes, 10, out int atOsaka));
        Assert.Equal(Outcome.InDoubt, inDoubt.Outcome);
        Assert.Equal((0, 1, 1), (none, atTokyo, atOsaka));
    }

    [Fact]
    public void A_decision_is_not_called_committed_before_it_is_durable()
    {
        var cluster = new Cluster(null, "tokyo", "osaka");
        var client = new FakeClient(cluster["tokyo"]);
        client.Open("tokyo.files", "osaka.files");
        cluster.Run();
        cluster.HoldForce = node => node == cluster["tokyo"];
        cluster["tokyo"].Lane.DurableTo = 0;
        client.Close();
        cluster.Run();

        ActionStatus waiting = Assert.Single(cluster["tokyo"].Lane.Stuck(0, 10, out _));

        Assert.Equal(Outcome.Active, waiting.Outcome);
        Assert.StartsWith("Waits for the log store", waiting.Note, StringComparison.Ordinal);
    }

    [Fact]
    public void AConfirmThatNeverComesIsNamed()
    {
        var cluster = new Cluster(null, "tokyo", "osaka");
        var client = new FakeClient(cluster["tokyo"]);
        client.Open("tokyo.files", "osaka.files");
        cluster.Run();
        cluster["osaka"].Servers[0].Silent = order => order is Commit;
        client.Close();
        cluster.Advance(TwoMinutes);
        cluster["tokyo"].Lane.NowMs = cluster.NowMs;
        Assert.Equal(
            "Committed; not confirmed yet by node osaka.",
            Assert.Single(cluster["tokyo"].Lane.Stuck(TwoMinutes / 2, 10, out _)).Note);
    }

    [Fact]
    public void OfALongListTheOldestAreShownAndAllAreCounted()
    {
        var cluster = new Cluster(null, "tokyo");
        var client = new FakeClient(cluster["tokyo"]);
        for (int i = 0; i < 5; i++)
        {
            client.Open("tokyo.files");
            cluster.Advance(10);
        }

        IReadOnlyList<ActionStatus> two = cluster["tokyo"].Lane.Describe(null, false, 2, out int total);
        Assert.Equal((2, 5), (two.Count, total));
        Assert.Equal(cluster["tokyo"].Lane.Describe(null, false).Take(2), two);
        Assert.True(two[0].AgeMs > two[1].AgeMs);
    }

    private static ActionStatus Shown(Cluster cluster, FakeClient client) =>
        Assert.Single(cluster["osaka"].Lane.Describe(client.Action, false));
}
