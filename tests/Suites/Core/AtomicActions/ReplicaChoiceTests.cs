using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>Which replica of a service gets the branch of a transaction (SEM-11).</summary>
public sealed class ReplicaChoiceTests
{
    private static readonly string[] Replicas = ["depot-r1", "depot-r2", "depot-r3"];

    private readonly Cluster _cluster = new(null, ["shop", "billing", .. Replicas]);

    public ReplicaChoiceTests()
    {
        foreach (string replica in Replicas)
        {
            FakeServer depot = new(_cluster[replica], "depot");
            _cluster[replica].Servers.Add(depot);
            depot.Start();
        }

        Offer("shop", Replicas);
    }

    [Fact]
    public void TransactionsAreSpreadEvenly()
    {
        string[] picked = [.. Enumerable.Range(0, 300).Select(_ => PlaceOf(Open("depot")).Node.Value)];

        Assert.All(Replicas, replica => Assert.InRange(picked.Count(one => one == replica), 75, 125));
    }

    [Fact]
    public void TwoCallersInOneTransactionPickTheSameReplica()
    {
        Offer("billing", Replicas);
        for (int turn = 0; turn < 20; turn++)
        {
            FakeClient client = Open("depot", "billing.files");
            CommitTests.Extend(_cluster, "billing", "depot");

            Assert.Equal(PlaceOf(client).Node, _cluster["billing"].Servers[0].Places[^1].Node);
        }
    }

    [Fact]
    public void ATransactionKeepsItsReplicaWhenThatTakesNoMoreBranches()
    {
        FakeClient client = Open("depot");
        ServerPlace first = PlaceOf(client);
        Offer("shop", [.. Replicas.Except([first.Node.Value])]);

        client.Send(new TransOpenSub(client.NextReference(), client.Action, null, "depot"));
        _cluster.Run();

        Assert.Equal(first, client.Last<TransOpenSubAck>().Place);
    }

    [Fact]
    public void AnotherReplicaIsTriedWhenOneCannotBeReached()
    {
        _cluster["depot-r2"].Crash();
        for (int turn = 0; turn < 20; turn++)
        {
            ServerPlace place = PlaceOf(Open("depot"));

            Assert.Null(place.Refused);
            Assert.NotEqual("depot-r2", place.Node.Value);
        }
    }

    [Fact]
    public void ACallBackIntoAServiceIsACycleAndDoesNotGoToAnotherReplica()
    {
        Offer("billing", Replicas);
        for (int turn = 0; turn < 20; turn++)
        {
            new FakeClient(_cluster["depot-r1"]).Open("billing.files");
            _cluster.Run();
            CommitTests.Extend(_cluster, "billing", "depot");

            Assert.Equal(RefusalCode.Cycle, _cluster["billing"].Servers[0].Places[^1].Refused?.Code);
        }
    }

    private static ServerPlace PlaceOf(FakeClient client) => client.Last<TransOpenAck>().Places[0];

    private void Offer(string caller, string[] replicas)
    {
        _cluster[caller].Input(new ReplicasChanged("depot", [.. replicas.Select(one => _cluster[one].Name)]));
        _cluster.Run();
    }

    private FakeClient Open(params string[] servers)
    {
        FakeClient client = new(_cluster["shop"]);
        client.Open(servers);
        _cluster.Run();
        return client;
    }
}
