using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.TestSupport.Core;

namespace Ccr.AtomicActions.Tests;

/// <summary>"billing" and "tax" call the service "depot" in one transaction, and see different replicas.</summary>
public sealed class ReplicaAgreementTests
{
    private static readonly string[] Replicas = ["depot-r1", "depot-r2", "other-r1"];

    private readonly Cluster _cluster = new(null, ["shop", "gate", "billing", "tax", .. Replicas]);

    public ReplicaAgreementTests()
    {
        foreach (string replica in Replicas)
        {
            FakeServer depot = new(_cluster[replica], "depot");
            _cluster[replica].Servers.Add(depot);
            depot.Start();
        }

        Offer("billing", "depot-r1");
        Offer("tax", "depot-r2");
    }

    [Fact]
    public void The_second_path_follows_the_first_and_the_transaction_commits()
    {
        FakeClient client = Open("billing.files", "tax.files");
        CommitTests.Extend(_cluster, "tax", "depot");
        CommitTests.Extend(_cluster, "billing", "depot");
        client.Close();
        _cluster.Run();

        Assert.Equal(("depot-r2", "depot-r2"), (NodeAt("billing"), NodeAt("tax")));
        Assert.Equal(2, _cluster["depot-r2"].Servers[^1].Orders.OfType<Commit>().Count());
        CommitTests.AssertIdle(_cluster);
    }

    [Fact]
    public void Concurrent_paths_below_an_intermediate_agree()
    {
        Open("gate.files");
        CommitTests.Extend(_cluster, "gate", "billing.files");
        CommitTests.Extend(_cluster, "gate", "tax.files");
        FakeServer billing = _cluster["billing"].Servers[0];
        Begin begun = billing.Orders.OfType<Begin>().Last();
        _cluster["billing"].FromSession(billing.Session, new TransOpenSub(9, begun.Action, begun.Branch, "depot"));
        CommitTests.Extend(_cluster, "tax", "depot");

        Assert.Equal(NodeAt("billing"), NodeAt("tax"));
    }

    [Fact]
    public void The_root_follows_a_path_below_it()
    {
        Offer("shop", "depot-r2");
        FakeClient client = Open("billing.files");
        CommitTests.Extend(_cluster, "billing", "depot");
        client.Send(new TransOpenSub(client.NextReference(), client.Action, null, "depot"));
        _cluster.Run();

        Assert.Equal("depot-r1", client.Last<TransOpenSubAck>().Place.Node.Value);
    }

    [Fact]
    public void A_path_that_cannot_reach_the_chosen_replica_fails_and_takes_no_other()
    {
        _cluster.Partition(_cluster["tax"], _cluster["depot-r1"]);
        Open("billing.files", "tax.files");
        CommitTests.Extend(_cluster, "billing", "depot");
        CommitTests.Extend(_cluster, "tax", "depot");

        Assert.Equal(RefusalCode.NodeUnreachable, _cluster["tax"].Servers[0].Places[^1].Refused?.Code);
        Assert.Empty(_cluster["depot-r2"].Servers[^1].Orders);
    }

    [Fact]
    public void A_dead_replica_that_only_one_path_has_tried_is_replaced_for_all()
    {
        Offer("billing", "depot-r1", "depot-r2");
        Offer("tax", "depot-r1");
        _cluster["depot-r1"].Crash();
        for (int turn = 0; turn < 10; turn++)
        {
            Open("billing.files", "tax.files");
            CommitTests.Extend(_cluster, "billing", "depot");
            CommitTests.Extend(_cluster, "tax", "depot");

            Assert.Equal(("depot-r2", "depot-r2"), (NodeAt("billing"), NodeAt("tax")));
        }
    }

    [Fact]
    public void Another_application_with_the_same_service_name_is_not_followed()
    {
        Offer("tax", "other-r1");
        Open("billing.files", "tax.files");
        CommitTests.Extend(_cluster, "billing", "depot");
        CommitTests.Extend(_cluster, "tax", "depot");

        Assert.Equal(("depot-r1", "other-r1"), (NodeAt("billing"), NodeAt("tax")));
    }

    [Fact]
    public void Below_a_root_of_an_earlier_release_all_replicas_count_and_nobody_asks()
    {
        NodeName[] both = [_cluster["depot-r1"].Name, _cluster["depot-r2"].Name];
        _cluster["billing"].Input(new ReplicasChanged("depot", both) { Routed = [both[0]] });
        _cluster["tax"].Input(new ReplicasChanged("depot", both) { Routed = [] });
        _cluster.Rewrite = (from, message) =>
        {
            Assert.IsNotType<ReplicaData>(message);
            return from == _cluster["shop"] && message is Data { Apdu: BeginRi begin } data
                && begin.User.Profile() is BeginData said
                    ? data with { Apdu = begin with { User = UserData.Of(said with { ChoosesReplicas = false }) } }
                    : message;
        };
        HashSet<string> used = [];
        for (int turn = 0; turn < 20; turn++)
        {
            Open("billing.files", "tax.files");
            CommitTests.Extend(_cluster, "billing", "depot");
            CommitTests.Extend(_cluster, "tax", "depot");

            Assert.Equal(NodeAt("billing"), NodeAt("tax"));
            used.Add(NodeAt("tax"));
        }

        Assert.Equal(2, used.Count);
    }

    private string NodeAt(string caller)
    {
        ServerPlace place = _cluster[caller].Servers[0].Places[^1];
        Assert.Null(place.Refused);
        return place.Node.Value;
    }

    private void Offer(string caller, params string[] replicas)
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
