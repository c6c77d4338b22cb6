using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Ccr.Resources.Databases.Tests;

/// <summary>Branches of another log with the same node name, as replicas leave them.</summary>
public sealed class OtherLogTests(Clusters clusters) : IClassFixture<Clusters>
{
    private static readonly LogIdentity Other = new(new UInt128(2, 2));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_a_branch_that_stays_is_reported_and_only_once(bool tellsAge)
    {
        ManagerIdentity self = new(NodeName.Parse("shop-1"), new LogIdentity(1), 1);
        using LogRecorder recorder = new(LogLevel.Warning);
        OldBranchWatch watch = new("stock", self, recorder.CreateLogger(""));
        BranchAges ages = new();

        Look(0, Branch(1, Other), Branch(2, Other), Branch(3, self.Log));
        Assert.Empty(recorder.Records);
        Look(OldBranchWatch.OldMs, Branch(2, Other), Branch(3, self.Log), Branch(4, Other));
        Look(2 * OldBranchWatch.OldMs, Branch(2, Other), Branch(3, self.Log));

        Assert.Contains(
            $"for example {Branch(2, Other).NativeName}", Assert.Single(recorder.Records).Message,
            StringComparison.Ordinal);

        void Look(long nowMs, params PreparedBranch[] shown) => watch.Look(ages.Add(shown, nowMs));

        PreparedBranch Branch(ulong number, LogIdentity log)
        {
            AtomicActionId action = new(AeTitle.Of(self.Node), Suffix.OfCounter(1, number));
            XaName name = new(action, new BranchId(action.Owner, Suffix.OfInteger(1)), self with { Log = log });
            return new PreparedBranch(name.ToGid(), name, null, 0, "", "", true, tellsAge ? TimeSpan.Zero : null);
        }
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_decision_by_hand_does_not_apply_to_this_logs_action_of_the_same_number()
    {
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.orders", clusters.Cluster, "orders");
        await using Owner owner = await Owner.ConnectAsync(node);
        XaName own = owner.Name(owner.NewAction(), 1), other = own with { Manager = own.Manager with { Log = Other } };
        int row = clusters.NewRow();
        await PrepareAsync(other.ToGid(), clusters.NewRow());
        await node.AskAsync<Accomplished>(
            new ResolveOrphan(1, "tokyo.orders", other.ToGid(), OrphanDecision.Commit, "test"));

        await PrepareAsync(own.ToGid(), row);
        await owner.DieAsync();
        await Until.TrueAsync(
            async () =>
            {
                await node.ScanAsync();
                return !await clusters.IsPreparedAsync(own.ToGid());
            },
            "it is ended");

        Assert.Equal(0, await clusters.ValueOfAsync("orders", row));
    }

    [Fact]
    public async Task An_assisted_branch_is_committed_by_its_row_and_a_missing_row_decides_nothing()
    {
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.orders", clusters.Cluster, "orders");
        await using NpgsqlConnection orders = new(clusters.Cluster.ConnectionString("orders", "Pooling=false"));
        await orders.OpenAsync();
        byte decider = AssistedName.ShortOf(await DecisionTable.OpenAsync(orders, "tokyo.orders"));
        AtomicActionId action = new(AeTitle.Of(node.Identity.Node), Suffix.OfCounter(1, 7));
        Guid key = AssistedName.For(node.Identity with { Log = Other }, action, decider);
        int row = clusters.NewRow();
        await PrepareAsync($"{key}/7", row);
        ResolveOrphan resolve = new(1, "tokyo.orders", $"{key}/7", OrphanDecision.AsLogged, "test");

        Assert.IsType<RequestRefused>(await node.TryAskAsync(resolve));
        await clusters.Cluster.ExecuteAsync($"INSERT INTO ccr.decisions VALUES ('{key}', true)", "orders"); // no fence
        await node.AskAsync<Accomplished>(resolve);

        Assert.Equal(1, await clusters.ValueOfAsync("orders", row));
    }

    private async Task PrepareAsync(string gid, int row)
    {
        await using Work work =
            await Work.BeginAsync(clusters.Cluster.ConnectionString("orders"), "tokyo.orders", gid, row);
        await work.PrepareAsync();
    }
}
