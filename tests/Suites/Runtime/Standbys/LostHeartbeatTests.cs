using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Runtime.Tests;

/// <summary>Heartbeats wait for no standby, so an ordinary failover can lose the last one (ADR 0046).</summary>
[Trait("Category", "Long")]
public sealed class LostHeartbeatTests(Servers servers, ITestOutputHelper output) : StandbyTest(servers, output)
{
    [Fact]
    public async Task The_store_is_no_old_copy()
    {
        Db[] databases = [await DatabaseAsync("orders", cluster: Primary), await DatabaseAsync("stock")];
        await FollowAsync();
        CcrRuntime ccr = await StartShopAsync(databases, Endless);
        await SellAsync(ccr, isAssisted: false, 1, databases);
        await AwaitBeatAsync(databases[0], "slots");
        await LoseBeatAsync(databases[0], "slots");

        await AwaitBeatAsync(databases[0], "slots");
        await AwaitBeatAsync(databases[0], "slots");
        Assert.Empty(Seen.Lines("old copy"));
        await BecomesAsync(LastReplica, HealthStatus.Healthy);
    }

    [Fact]
    public async Task The_outbox_sends_the_messages_of_the_old_primary()
    {
        (Db orders, Db stock) = (await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary));
        await FollowAsync();
        CcrRuntime ccr = await StartShopAsync([orders, stock], Endless);
        await CommitAsync(ccr, "first");
        await HasRowsAsync(stock, "outbox", 0);
        await stock.AskAsync(WaitingMessage("late", "'2100-01-01'"));
        await LoseBeatAsync(stock, "outbox_servers");

        await HasRowsAsync(stock, "outbox_servers", 1, "successor IS NOT NULL");
        await stock.AskAsync("UPDATE ccr.outbox SET retry_at = NULL");
        await Broker.HasAsync("late");
    }

    private static async Task AwaitBeatAsync(Db database, string table)
    {
        string query = $"SELECT max(beat) FROM ccr.{table}", before = await database.AskAsync(query);
        await Until.TrueAsync(async () => await database.AskAsync(query) != before, "a heartbeat passes", 60_000);
    }

    private async Task LoseBeatAsync(Db database, string table)
    {
        await AwaitBeatAsync(database, table);
        await CaughtUpAsync();
        Link.BlocksResponses = true;
        await AwaitBeatAsync(database, table);
        await FailOverAsync();
    }
}
