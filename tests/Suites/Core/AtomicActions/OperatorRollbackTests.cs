using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>An operator ends a transaction where that is certain to be safe, and nowhere else.</summary>
public sealed class OperatorRollbackTests
{
    private readonly Cluster _cluster = new(null, "tokyo", "osaka", "kyoto");

    [Theory]
    [InlineData("tokyo", false)]
    [InlineData("osaka", false)]
    [InlineData("tokyo", true)]
    [InlineData("osaka", true)]
    public void Before_its_vote_any_node_ends_it_everywhere_and_names_the_operator(string node, bool isVoting)
    {
        FakeClient client = Open("tokyo.files", "osaka.files", "kyoto.files");
        if (isVoting)
        {
            CloseWithSilent("osaka", client);
        }

        Assert.IsType<Accomplished>(RollBack(node, client.Action));

        Refusal why = client.Last<RolledBack>().Refusal;
        Assert.Equal(RefusalCode.Asked, why.Code);
        Assert.Contains($"alice at {node}", why.Text, StringComparison.Ordinal);
        Assert.All(_cluster.Nodes, one => Assert.Equal((0, false), (one.Lane.LiveCount, one.Servers[0].HoldsLocks)));
        Assert.Equal("alice", Assert.Single(_cluster[node].Durable.OfType<OperatorNote>()).Operator);
        Assert.IsType<Accomplished>(RollBack("tokyo", client.Action));
    }

    [Fact]
    public void A_node_that_has_voted_refuses()
    {
        FakeClient client = Open("osaka.files", "kyoto.files");
        CloseWithSilent("osaka", client);

        AssertRefused("kyoto", client.Action, RefusalCode.WrongState);

        Assert.Single(_cluster["kyoto"].Servers[0].Prepared);
    }

    [Theory]
    [InlineData("tokyo.files")]
    [InlineData("tokyo.files", "osaka.files")]
    public void The_root_refuses_after_an_order_to_commit(params string[] servers)
    {
        FakeClient client = Open(servers);
        _cluster["tokyo"].Servers[0].Silent = order => order is Commit or CommitOnePhase;
        client.Close();
        _cluster.Run();

        AssertRefused("tokyo", client.Action, RefusalCode.WrongState);

        Assert.False(client.Has<RolledBack>());
    }

    [Fact]
    public void A_transaction_with_only_databases_is_left_to_them()
    {
        FakeDatabase orders = _cluster["tokyo"].AddDatabase("orders");
        FakeOwner owner = new(_cluster, _cluster["tokyo"]);
        _cluster.Run();
        AssertRefused("tokyo", owner.Action, RefusalCode.WrongState);

        owner.Enlist(orders);
        _cluster.Run();
        Assert.Equal(1, _cluster["tokyo"].Lane.LiveCount);
        AssertRefused("tokyo", owner.Action, RefusalCode.WrongState);

        Assert.False(owner.Has<RolledBack>());
    }

    [Fact]
    public void A_node_without_a_part_and_a_committed_transaction_refuse()
    {
        FakeClient client = Open("tokyo.files", "osaka.files");
        AssertRefused("kyoto", client.Action, RefusalCode.UnknownAction);

        client.Close();
        _cluster.Run();

        Assert.True(client.Has<DoneCommit>());
        AssertRefused("tokyo", client.Action, RefusalCode.WrongState);
    }

    private FakeClient Open(params string[] servers)
    {
        FakeClient client = new(_cluster["tokyo"]);
        client.Open(servers);
        _cluster.Run();
        return client;
    }

    private void CloseWithSilent(string node, FakeClient client)
    {
        _cluster[node].Servers[0].Silent = order => order is Prepare;
        client.Close();
        _cluster.Run();
    }

    private SessionMessage RollBack(string node, AtomicActionId action)
    {
        FakeClient ccrctl = new(_cluster[node]);
        ccrctl.Send(new RollBackOpen(1, action, "alice"));
        _cluster.Run();
        return Assert.Single(ccrctl.Received);
    }

    private void AssertRefused(string node, AtomicActionId action, RefusalCode code)
    {
        Assert.Equal(code, Assert.IsType<RequestRefused>(RollBack(node, action)).Refusal.Code);
        Assert.Empty(_cluster[node].Durable.OfType<OperatorNote>());
    }
}
