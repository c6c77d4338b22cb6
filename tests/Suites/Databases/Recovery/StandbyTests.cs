using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Databases.Tests;

/// <summary>After a switch of roles a database's address leads to a standby, which shows nothing.</summary>
[Trait("Category", "Integration")]
public sealed class StandbyTests
{
    [Fact]
    public async Task WhatIsPreparedAtThePrimaryIsNotTakenForOverByAStandby()
    {
        await using PostgreSqlCluster cluster = await Clusters.NewAsync();
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.orders", cluster, "orders");
        await node.RegisterAsync("tokyo.stock", cluster, "stock");
        await using Owner owner = await Owner.ConnectAsync(node);
        (Work orders, Work stock, _) = await owner.PrepareBothAsync(cluster, 1);
        await orders.DisposeAsync();
        await stock.DisposeAsync();
        await cluster.StopAsync();
        await cluster.StartAsStandbyAsync();
        await owner.DieAsync(); // both are to be rolled back now

        Assert.Contains("tokyo.orders: not scanned", (await node.ScanAsync()).Text, StringComparison.Ordinal);
        Orphans orphans = await node.AskAsync<Orphans>(new AskOrphans(1, null));
        Assert.Equal(2, orphans.Notes.Count(note => note.Contains("is a standby", StringComparison.Ordinal)));
        RequestRefused removal = Assert.IsType<RequestRefused>(await node.TryAskAsync(
            new RegisterDatabase(1, "tokyo.orders", "", "", "", "") { Removal = DatabaseRemoval.WhenClean }));
        Assert.Contains("cannot be listed now", removal.Refusal.Text, StringComparison.Ordinal);

        await cluster.PromoteAsync();
        await Until.TrueAsync(async () => await Clusters.PreparedAsync(cluster) == 0, "both are rolled back");
        Assert.Equal("0", await cluster.ScalarAsync("SELECT v FROM t WHERE id = 1", "orders"));
    }
}
