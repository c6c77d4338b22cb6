using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Databases.Tests;

/// <summary>A database is taken out of its node: by an operator, by the configuration, when it is gone.</summary>
[Collection("Clusters")]
[Trait("Category", "Integration")]
public sealed class RemovalTests(Clusters clusters)
{
    [Fact]
    public async Task ADatabaseIsTakenOutWhenNothingOfTheNodeIsPreparedThere()
    {
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.orders", clusters.Cluster, "orders");
        await using (Owner owner = await Owner.ConnectAsync(node))
        {
            await using Work work = await Work.BeginAsync(
                clusters.Cluster.ConnectionString("orders"), "tokyo.orders", owner.Name(owner.NewAction(), 1).ToGid(),
                clusters.NewRow());
            await work.PrepareAsync();
            RequestRefused refused = Assert.IsType<RequestRefused>(await RemoveAsync(node, "tokyo.orders"));
            Assert.Contains("1 branches of tokyo are prepared", refused.Refusal.Text, StringComparison.Ordinal);
            await owner.DieAsync();
        }

        await Until.TrueAsync(
            async () => await RemoveAsync(node, "tokyo.orders") is Accomplished, "it is rolled back, and taken out");
        Assert.Equal("This node has no databases.", (await node.ScanAsync()).Text);
        RequestRefused unknown = Assert.IsType<RequestRefused>(await RemoveAsync(node, "tokyo.orders"));
        Assert.Equal(RefusalCode.NoSuchServer, unknown.Refusal.Code);
        await node.RegisterAsync("tokyo.orders", clusters.Cluster, "orders"); // and back
        await node.StopAsync();
        await node.StartAsync();
        Assert.StartsWith("tokyo.orders: 0 prepared", (await node.ScanAsync()).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AKnownDatabaseCanBeDroppedAndThenTakenOut()
    {
        await clusters.Cluster.ExecuteAsync("CREATE DATABASE passing");
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.passing", clusters.Cluster, "passing");
        await node.ScanAsync();
        await clusters.Cluster.ExecuteAsync("DROP DATABASE passing"); // it waits for others, and nobody stays
        Assert.Contains("not scanned", (await node.ScanAsync()).Text, StringComparison.Ordinal);
        Assert.IsType<Accomplished>(await RemoveAsync(node, "tokyo.passing"));
        Assert.Equal("This node has no databases.", (await node.ScanAsync()).Text);
    }

    [Fact]
    public async Task WhatWasCommittedAtADatabaseThatIsGoneIsRecordedAsDamage()
    {
        await using PostgreSqlCluster lost = await Clusters.NewAsync();
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.orders", lost, "orders");
        await node.RegisterAsync("tokyo.stock", lost, "stock");
        AtomicActionId action;
        await using (Owner owner = await Owner.ConnectAsync(node))
        {
            (Work orders, Work stock, action) = await owner.PrepareBothAsync(lost, 1);
            Assert.IsType<DoneCommit>(await owner.CloseAsync(action));
            await lost.KillAsync();
            await owner.DieAsync();
            await orders.DisposeAsync();
            await stock.DisposeAsync();
        }

        RequestRefused refused = Assert.IsType<RequestRefused>(await RemoveAsync(node, "tokyo.orders"));
        Assert.Contains("ccrctl databases remove tokyo.orders --gone", refused.Refusal.Text, StringComparison.Ordinal);
        Assert.IsType<Accomplished>(await RemoveAsync(node, "tokyo.orders", DatabaseRemoval.Gone));
        Assert.IsType<Accomplished>(await RemoveAsync(node, "tokyo.stock", DatabaseRemoval.Gone));
        await Until.TrueAsync(
            async () =>
            {
                Actions actions = await node.AskAsync<Actions>(new AskActions(1, action, true, 10));
                return actions.Items.SelectMany(one => one.Damages)
                    .Where(one => one.Text.Contains("permanently lost", StringComparison.Ordinal))
                    .DistinctBy(one => one.Branch).Count() == 2;
            },
            "the loss of both is recorded");
    }

    [Fact]
    public async Task WhatIsTakenOutOfTheConfigurationIsServedNoMoreAndWhatAProgramRegisteredIs()
    {
        bool isConfigured = true;
        await using TestNode node = await TestNode.StartNewAsync(options =>
        {
            if (isConfigured)
            {
                options.Databases["tokyo.orders"] = new DatabaseOptions
                {
                    Connection = clusters.Cluster.ConnectionString("orders"),
                };
            }
        });
        await node.RegisterAsync("tokyo.stock", clusters.Cluster, "stock");
        await node.StopAsync();
        isConfigured = false;
        await node.StartAsync();
        await Until.TrueAsync(
            async () => (await node.ScanAsync()).Text == "tokyo.stock: 0 prepared branches of tokyo.",
            "the other one alone is served");
        await node.StopAsync();
        await node.StartAsync();
        Assert.Equal("tokyo.stock: 0 prepared branches of tokyo.", (await node.ScanAsync()).Text);
    }

    private static Task<SessionMessage> RemoveAsync(
        TestNode node, string name, DatabaseRemoval removal = DatabaseRemoval.WhenClean) =>
        node.TryAskAsync(new RegisterDatabase(1, name, "removed", "", "", "") { Removal = removal });
}
