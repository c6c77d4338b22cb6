using Ccr.Resources.Databases;

namespace Ccr.Runtime.Tests;

/// <summary>Waits outside the transaction that has written. Two mutations use these tests as their detector.</summary>
[Trait("Category", "Integration")]
public sealed class ReaderWaitTests(Servers servers, ITestOutputHelper output) : StandbyTest(servers, output)
{
    [Fact]
    public async Task A_sweep_sends_only_what_the_standby_has()
    {
        (CcrRuntime ccr, Db stock) = await StartAsync();
        await CommitAsync(ccr, "first");
        await HasRowsAsync(stock, "outbox", 0);

        Task sent = await HoldAsync(async () =>
        {
            await stock.AskAsync(WaitingMessage("held", "NULL"));
            await Broker.HasAsync("held");
        });
        Assert.Equal(["first"], Broker.Bodies);
        Link.Heal();
        await sent;
    }

    [Fact]
    public async Task Recovery_confirms_a_commit_only_when_the_standby_has_it()
    {
        (CcrRuntime ccr, Db stock) = await StartAsync();
        DatabaseCatalog catalog = ccr.Setup.Recovery.Catalog;
        SqlDatabase recovered = catalog[catalog.Configured.Single(one => one.Name == "stock")];
        await stock.AskAsync("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'sale'");

        Task ended = await HoldAsync(() => recovered.EndAsync("sale", commit: true, default));
        Assert.True(await stock.HasAsync(1));
        Link.Heal();
        await ended;
    }

    private async Task<(CcrRuntime Ccr, Db Stock)> StartAsync()
    {
        (Db orders, Db stock) = (await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary));
        await FollowAsync();
        return (await StartShopAsync([orders, stock], Endless), stock);
    }
}
