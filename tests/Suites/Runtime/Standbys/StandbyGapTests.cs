using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Runtime.Tests;

/// <summary>Commits without a standby are remembered beyond the end of their process (ADR 0046).</summary>
[Trait("Category", "Long")]
public sealed class StandbyGapTests(Servers servers, ITestOutputHelper output) : StandbyTest(servers, output)
{
    private const string Open = "concat(action, '') LIKE '637031%' AND right(concat(action, ''), 1) IN "
        + "('1', '5', '9', 'd')";

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task A_later_process_reports_the_loss_of_one_that_was_killed(bool losesLog, bool isMariaDb)
    {
        Db stock = await DatabaseAsync("stock", cluster: Primary), orders = await DatabaseAsync("orders", isMariaDb);
        Db[] databases = losesLog ? [stock, orders] : [orders, stock];
        await FollowAsync();
        await using (Worker killed = await StartProcessAsync(SettingsOf(databases)))
        {
            await GoesOnAsync(killed, 1, databases);
            await CaughtUpAsync();
            Link.Shut();
            await GoesOnAsync(killed, 2, databases);
            await killed.KillAsync();
        }

        await FailOverAsync();
        Assert.Equal((true, false), (await orders.HasAsync(2), await stock.HasAsync(2)));
        await StartReplicaAsync(SettingsOf(databases));

        Assert.Contains("A failover of stock", await HealthAsync(LastReplica));
        string health = await BecomesAsync(LastReplica, HealthStatus.Degraded, "heuristic damage");
        Assert.Matches(@"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC", health);
        await HasRowsAsync(orders, "decisions", 0, Open);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_clean_switchover_is_no_damage_unless_the_old_primary_has_gone_on(bool goesOn)
    {
        Db[] databases = [await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary)];
        await FollowAsync();
        await using (Worker killed = await StartProcessAsync(SettingsOf(databases)))
        {
            await GoesOnAsync(killed, 1, databases);
            await CaughtUpAsync();
            await (goesOn ? Primary.StopAsync() : Task.CompletedTask);
            Link.Shut();
            await (goesOn ? Primary.StartAsync() : Task.CompletedTask);
            await GoesOnAsync(killed, 2, databases);
            await killed.KillAsync();
        }

        await HasRowsAsync(databases[0], "decisions", 1, Open);
        if (!goesOn)
        {
            await Primary.ExecuteAsync("CREATE TABLE later AS SELECT generate_series(1, 100)");
            Link.Open();
            await CaughtUpAsync();
            await Primary.StopAsync();
        }

        await FailOverAsync();
        await StartReplicaAsync(SettingsOf(databases));

        Assert.Equal(!goesOn, await databases[1].HasAsync(2));
        string health = await HealthAsync(LastReplica);
        Assert.True(goesOn == health.Contains("A failover of stock", StringComparison.Ordinal), health);
    }

    [Fact]
    public async Task A_restart_remembers_the_standby_until_it_has_caught_up()
    {
        Db[] databases = await LeaveOutAsync();
        await StopReplicasAsync();
        await StartShopAsync(databases, patience: 1);

        Assert.Contains("without a standby", await HealthAsync(LastReplica));
        Link.Open();
        await CaughtUpAsync();
        await BecomesAsync(LastReplica, HealthStatus.Healthy);
        await HasRowsAsync(databases[0], "decisions", 0, Open);
        await CaughtUpAsync();
        await StopReplicasAsync();
        await FailOverAsync();
        await StartShopAsync(databases, patience: 1);

        Assert.Equal("Healthy", await HealthAsync(LastReplica));
    }

    [Fact]
    public async Task Each_proof_replaces_the_last_and_is_settled_when_the_standby_has_caught_up()
    {
        Db[] databases = await LeaveOutAsync();
        await SellAsync(CcrOf(LastReplica), isAssisted: false, 2, databases);

        Assert.Equal("1", await databases[0].AskAsync($"SELECT count(*) FROM ccr.decisions WHERE {Open}"));
        Link.Open();
        await HasRowsAsync(databases[0], "decisions", 0, Open);
    }

    /// <summary>Commits a sale while the standby of stock is away.</summary>
    private async Task<Db[]> LeaveOutAsync()
    {
        Db[] databases = [await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: Primary)];
        await FollowAsync();
        CcrRuntime ccr = await StartShopAsync(databases, patience: 1);
        await DecidesAsync(ccr, isAssisted: false, databases);
        await CaughtUpAsync();
        Link.Shut();
        await SellAsync(ccr, isAssisted: false, 1, databases);
        return databases;
    }
}
