using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>An operator declares a Server or a node gone (SEM-4).</summary>
public sealed class GoneTests
{
    private const int Retries = 200_000;

    private readonly Cluster _cluster = new(null, "tokyo", "osaka", "kyoto");

    private Node Tokyo => _cluster["tokyo"];

    private Node Osaka => _cluster["osaka"];

    [Theory]
    [InlineData("tokyo", false)]
    [InlineData("tokyo", true)]
    [InlineData("osaka", false)]
    [InlineData("osaka", true)]
    public void ACommitEndsWithAHazardAndAServerThatReturnsStillCommits(string name, bool restarts)
    {
        Node node = _cluster[name];
        FakeServer lost = node.Servers[0];
        lost.Silent = order => order is Commit;
        Close("tokyo.files", "osaka.files");
        lost.Crash();
        _cluster.Run();
        if (restarts)
        {
            Restart(node);
        }

        Declare(node, lost.Name);
        _cluster.Advance(Retries);

        AssertHazard(Tokyo, Outcome.Committed);
        AssertHazard(node, Outcome.Committed);
        Restart(node);
        AssertHazard(node, Outcome.Committed);
        lost.Silent = _ => false;
        lost.Start();
        _cluster.Run();
        Assert.True(Assert.Single(lost.Ends).Committed);
    }

    [Fact]
    public void AConnectedServerIsStillWaitedFor()
    {
        Tokyo.Servers[0].Silent = order => order is Commit;
        FakeClient client = Close("tokyo.files", "osaka.files");

        Declare(Tokyo, "tokyo.files");

        Assert.False(client.Has<DoneCommit>());
        Assert.Empty(Assert.Single(Tokyo.Lane.Describe(null, held: false)).Damages);
    }

    [Fact]
    public void AOnePhaseCommitEndsWithAnUnknownOutcome()
    {
        Tokyo.Servers[0].Silent = order => order is CommitOnePhase;
        FakeClient client = Close("tokyo.files");
        Tokyo.Servers[0].Crash();

        Declare(Tokyo, "tokyo.files");

        Assert.Equal(RefusalCode.OutcomeForgotten, client.Last<RequestRefused>().Refusal.Code);
        AssertHazard(Tokyo, Outcome.InDoubt);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AnUndecidedTransactionIsRolledBackWithoutDamage(bool isNode)
    {
        _cluster["kyoto"].Servers[0].Silent = order => order is Prepare;
        FakeClient client = Close("tokyo.files", "osaka.files", "kyoto.files");
        (isNode ? (Action)Osaka.Crash : Tokyo.Servers[0].Crash)();

        Declare(Tokyo, isNode ? "osaka" : "tokyo.files", isNode);

        Assert.Contains("declared it gone", client.Last<RolledBack>().Refusal.Text, StringComparison.Ordinal);
        Assert.Empty(Tokyo.Lane.Describe(null, held: true));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ABranchInDoubtIsAHazardOnlyIfItsSuperiorCommits(bool commits)
    {
        Cluster cluster = HeuristicTests.InDoubt(out _, commits);
        Node osaka = cluster["osaka"];
        osaka.Servers[0].Crash();
        osaka.Input(new DeclaredGone("osaka.files", false, "root", default, new Accomplished(1, "")));
        cluster.Run();
        Assert.Equal(Outcome.InDoubt, Assert.Single(osaka.Lane.Describe(null, held: true)).Outcome);

        cluster.Heal();
        if (!commits)
        {
            cluster["tokyo"].Start();
        }

        cluster.Advance(Retries);

        Assert.Equal((0, commits ? 1 : 0), (osaka.Lane.LiveCount, osaka.Lane.HeldCount));
    }

    [Fact]
    public void ANodeThatReturnsGetsTheDecision()
    {
        _cluster.Drop = (_, message) => message is Data { Apdu: CommitRi };
        FakeClient client = Close("tokyo.files", "osaka.files");
        Osaka.Crash();
        _cluster.Advance(5_000);

        Declare(Tokyo, "osaka", isNode: true);

        Assert.Equal(Osaka.Name, Assert.Single(client.Last<DoneCommit>().Damages).Node);
        AssertHazard(Tokyo, Outcome.Committed);
        Assert.False(Tokyo.DueDeadline(out _));
        Osaka.Start();
        _cluster.Advance(Retries);
        Assert.True(Assert.Single(Osaka.Servers[0].Ends).Committed);
        Assert.Equal(0, Osaka.Lane.LiveCount);
    }

    [Theory]
    [InlineData("tokyo.files", Decision.Commit, false)]
    [InlineData("tokyo.files", Decision.Rollback, true)]
    [InlineData("osaka.files", Decision.Commit, true)]
    [InlineData("osaka.files", Decision.Rollback, false)]
    [InlineData("osaka", Decision.Commit, true)]
    [InlineData("osaka", Decision.Rollback, false)]
    internal void AfterForgetABranchThatReturnsWaitsForAnOperator(string name, Decision decision, bool restarts)
    {
        bool isNode = name == "osaka";
        FakeServer lost = _cluster[name.Split('.')[0]].Servers[0];
        Node node = name == "osaka.files" ? Osaka : Tokyo;
        lost.Silent = order => order is Commit;
        _cluster.Drop = (_, message) => isNode && message is Data { Apdu: CommitRi };
        Close("tokyo.files", "osaka.files");
        (isNode ? (Action)Osaka.Crash : lost.Crash)();
        _cluster.Advance(5_000);
        Declare(node, name, isNode);
        AtomicActionId action = Assert.Single(node.Lane.Describe(null, held: true)).Action;
        Assert.IsType<Accomplished>(Order(node, new ForgetDamage(1, action, "root")));
        Assert.Empty(node.Lane.Describe(null, held: true));
        if (restarts)
        {
            Restart(node);
        }

        lost.Silent = _ => false;
        (isNode ? (Action)Osaka.Start : lost.Start)();
        _cluster.Advance(Retries);
        Restart(node);

        Assert.Single(lost.Prepared);
        Assert.Contains(
            $"{name} has returned", Assert.Single(node.Lane.Describe(null, held: true)).Damages[0].Text,
            StringComparison.Ordinal);
        Assert.IsType<RequestRefused>(Order(node, new ForgetDamage(1, action, "root")));
        Assert.IsType<Accomplished>(Order(node, new Resolve(1, action, null, decision, "root")));
        _cluster.Advance(Retries);
        Assert.Equal(decision == Decision.Commit, Assert.Single(lost.Ends).Committed);
        Restart(node);
        Assert.Empty(node.Lane.Describe(null, held: true));
    }

    [Theory]
    [InlineData(Decision.Commit, Outcome.Committed)]
    [InlineData(Decision.Rollback, Outcome.RolledBack)]
    internal void AManualDecisionEndsAsAHazardWhenItsSuperiorIsGone(Decision decision, Outcome outcome)
    {
        Cluster cluster = HeuristicTests.InDoubt(out FakeClient client, commits: true);
        Node osaka = cluster["osaka"];
        var gone = new DeclaredGone("tokyo", true, "root", default, new Accomplished(1, ""));
        osaka.Input(gone);
        cluster.Run();
        Assert.Equal(Outcome.InDoubt, Assert.Single(osaka.Lane.Describe(null, held: true)).Outcome);
        HeuristicTests.Resolve(cluster, client, decision);

        osaka.Input(gone);
        cluster.Advance(Retries);

        AssertHazard(osaka, outcome);
    }

    private static void AssertHazard(Node node, Outcome outcome)
    {
        ActionStatus status = Assert.Single(node.Lane.Describe(null, held: false));
        Assert.Equal((WirePhrases.DamagedState, outcome), (status.State, status.Outcome));
        Assert.Equal(DamageKind.Hazard, Assert.Single(status.Damages).Kind);
        Assert.Contains("root has declared it gone", status.Damages[0].Text, StringComparison.Ordinal);
        Assert.Contains(node.Durable, record => record is LogDamage);
    }

    private FakeClient Close(params string[] servers)
    {
        var client = new FakeClient(Tokyo);
        client.Open(servers);
        _cluster.Run();
        client.Close();
        _cluster.Run();
        return client;
    }

    private SessionMessage Order(Node node, SessionMessage order)
    {
        List<SessionMessage> answers = [];
        node.Input(new SessionReceived(node.NewSession(answers.Add), order));
        _cluster.Run();
        return Assert.Single(answers);
    }

    private void Restart(Node node)
    {
        node.Crash();
        _cluster.Run();
        node.Start();
        _cluster.Advance(Retries);
    }

    private void Declare(Node node, string name, bool isNode = false)
    {
        _cluster.Run();
        List<SessionMessage> answers = [];
        var answer = new Accomplished(1, "done");
        node.Input(new DeclaredGone(name, isNode, "root", node.NewSession(answers.Add), answer));
        _cluster.Run();
        Assert.Equal(answer, Assert.Single(answers));
        Assert.Contains(node.Durable, record => record is OperatorNote { Operator: "root" });
    }
}
