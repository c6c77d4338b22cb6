using Ccr.Resources.Databases;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A replica is killed, and only replicas with other databases are left.</summary>
[Trait("Category", "Long")]
public sealed class ChangedDatabaseTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task A_missing_database_on_a_known_server_needs_nobody(bool isMariaDb, bool isDecided)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb);
        Db audit = await DatabaseAsync("audit", isMariaDb) with { Gate = stock.Gate };
        await using Worker killed = await StartProcessAsync(
            [.. SettingsOf(orders, stock, audit), InLog], failpoint: isDecided ? AfterDecision : BeforeDecision);
        IHost other = await StartReplicaAsync(SettingsOf(orders, stock));

        killed.Write(1, orders, stock);
        await killed.ExitCodeAsync();

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isDecided, orders, stock);
        Assert.DoesNotContain("audit", await HealthAsync(other));
        await FreeAsync(orders);
        await BecomesAsync(other, HealthStatus.Healthy);
    }

    [Fact]
    public async Task Only_the_branch_in_a_missing_database_waits_and_its_decision_is_kept()
    {
        Db orders = await DatabaseAsync("orders"), tenant = await DatabaseAsync("tenant") with { Gate = orders.Gate };
        await using Worker killed =
            await StartProcessAsync([.. SettingsOf(orders, tenant), InLog], failpoint: AfterDecision);
        IHost other = await StartReplicaAsync(SettingsOf(orders));

        killed.Write(1, orders, tenant);
        await killed.ExitCodeAsync();

        await RecoveredAsync(orders);
        await ReportsAsync(other, StoreProblemKind.DatabaseMissing, "shop-r1");
        Assert.True(await tenant.HasPreparedAsync());
        await StartReplicaAsync(SettingsOf(orders, tenant));
        await RecoveredAsync(tenant);
        await AssertEndedAsync(1, isThere: true, orders, tenant);
        await BecomesAsync(other, HealthStatus.Healthy);
    }

    [Theory]
    [InlineData("managed", true)]
    public async Task A_branch_waits_for_its_deciding_database_under_any_name(string mode, bool isRenamed)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Db logs = await DatabaseAsync("logs"), sales = orders with { Name = "sales" };
        using TcpProxy gate = new(stock.Gate.Port);
        await using Worker killed = await StartProcessAsync(SettingsOf(logs, orders, stock with { Gate = gate }), mode);
        IHost other = await StartReplicaAsync(isRenamed ? SettingsOf(logs, sales, stock) : SettingsOf(logs, stock));
        await killed.WarmUpAsync(orders, stock);
        await RecoveredAsync(orders, stock); // stock drivers commit after the scope has ended
        Task secondPhase = gate.SwallowAsync(stock.SecondPhase);
        killed.Write(1, orders, stock);
        await secondPhase;

        await killed.KillAsync();
        gate.Shut();

        if (!isRenamed)
        {
            await ReportsAsync(other, StoreProblemKind.DatabaseMissing, "shop-r1");
            Assert.True(await stock.HasPreparedAsync());
            await StartReplicaAsync(SettingsOf(logs, sales, stock));
        }

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await FreeAsync(logs);
        await BecomesAsync(other, HealthStatus.Healthy);
    }

    [Theory]
    [InlineData("assisted", false)]
    public Task An_assisted_branch_waits_for_its_deciding_database(string mode, bool isRenamed) =>
        A_branch_waits_for_its_deciding_database_under_any_name(mode, isRenamed);

    private static Task FreeAsync(Db store) => Until.TrueAsync(
        async () => await store.AskAsync("SELECT status FROM ccr.slots WHERE node = 'shop-r1'") == "free",
        "the slot is free", 60_000);
}
