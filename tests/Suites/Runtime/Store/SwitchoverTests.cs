using Ccr.Resources.Databases;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>The store gets a new origin without a synchronous standby, while one replica runs and one dies.</summary>
[Trait("Category", "Long")]
public sealed class SwitchoverTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_dead_replica_is_recovered_after_a_clean_stop_or_a_declaration(bool isClean, bool isDeclared)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db logs = await DatabaseAsync("logs", cluster: primary);
        Db stock = await DatabaseAsync("stock");

        // Its branch is committed before the failover, and recovery finds its transaction ID on another timeline.
        Db orders = await DatabaseAsync("orders", cluster: primary) with { Gate = logs.Gate };
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous: false);
        string[] settings = [.. SettingsOf(logs, orders, stock), InLog, $"Ccr:FailoversLoseNothing={isDeclared}"];
        await using Worker killed = await StartProcessAsync(settings);
        IHost survivor = await StartReplicaAsync(settings);
        await BeatsAsync(logs);
        await HoldSecondPhaseAsync(killed, orders, stock);
        await Until.TrueAsync(() => orders.HasAsync(1), "orders has committed", 60_000);

        await FailOverAsync(primary, standby, logs, killed, stock, isClean);

        await TimedAsync("The locks are free", RecoveredAsync(orders, stock));
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await Until.TrueAsync(
            async () => await logs.AskAsync("SELECT status FROM ccr.slots WHERE node = 'shop-r1'") == "free",
            "the slot is free, so it has no damage", 60_000);
        await BecomesAsync(survivor, HealthStatus.Healthy);
        await survivor.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_ordinary_user_rolls_an_undecided_branch_back_only_after_a_clean_stop(bool isClean)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db logs = await DatabaseAsync("logs", cluster: primary) with { User = "shop" };
        await logs.AskAsync($"CREATE ROLE shop LOGIN; ALTER DATABASE {logs.Own} OWNER TO shop");
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous: false);
        string[] settings = SettingsOf(logs, orders, stock);
        await using Worker killed = await StartProcessAsync(settings);
        IHost survivor = await StartReplicaAsync(settings);
        await BeatsAsync(logs);
        Task decision = orders.Gate.SwallowAsync(orders.Deciding);
        killed.Write(1, orders, stock);
        await decision;
        await PreparedAsync(stock);

        await FailOverAsync(primary, standby, logs, killed, orders, isClean);

        if (!isClean)
        {
            await ReportsAsync(survivor, StoreProblemKind.SlotInOldCopy, "shop-r1");
            Assert.True(await stock.HasPreparedAsync());
            await logs.AskAsync("UPDATE ccr.slots SET origin = 'accepted' WHERE node = 'shop-r1'");
        }

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: false, orders, stock);
        await BecomesAsync(survivor, HealthStatus.Healthy);
        await survivor.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_decision_that_has_survived_a_failover_is_committed(bool databasesDecide)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db logs = await DatabaseAsync("logs", cluster: primary);
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous: false);
        string[] settings = [.. SettingsOf(logs, orders, stock), $"Ccr:DatabasesDecide={databasesDecide}"];
        await using Worker killed = await StartProcessAsync(settings);
        IHost survivor = await StartReplicaAsync(settings);
        await BeatsAsync(logs);
        await HoldSecondPhaseAsync(killed, orders, stock);

        await FailOverAsync(primary, standby, logs, killed, stock, isClean: false);

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await BecomesAsync(survivor, HealthStatus.Healthy);
        await survivor.StopAsync();
    }

    [Theory]
    [InlineData(1, "The standby was synchronous")]
    [InlineData(2, "It is not known to have all writes")]
    public async Task A_synchronous_standby_proves_only_one_promotion(int promotions, string report)
    {
        const string FailedOver = "has failed over, and has lost no write of this process";
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db logs = await DatabaseAsync("logs", cluster: primary);
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        IHost survivor = await StartReplicaAsync(SettingsOf(logs));
        await BeatsAsync(logs, "shop-r1");
        logs.Gate.Shut();
        await primary.ExecuteAsync("ALTER SYSTEM RESET synchronous_standby_names");

        // The first copy has everything, as the standby has. The second lacks a write of the timeline in between.
        for (int promotion = 1; promotion <= promotions; promotion++)
        {
            await primary.StopAsync();
            await primary.KeepStandbyAsync();
            if (promotion == 1)
            {
                await standby.DisconnectAsync();
            }
            else
            {
                await primary.StartAsync();
                await logs.AskAsync("INSERT INTO t VALUES (1)");
            }

            await primary.FailOverAsync();
        }

        logs.Gate.Open();

        await Until.TrueAsync(() => Seen.Lines(FailedOver).Length > 0, "the failover is reported", 60_000);
        Assert.Contains(report, Assert.Single(Seen.Lines(FailedOver)));
        await survivor.StopAsync();
    }

    [Fact]
    public async Task Rebuilt_tables_on_the_same_server_need_nobody()
    {
        Db logs = await DatabaseAsync("logs", isMariaDb: true);
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string[] settings = [.. SettingsOf(logs, orders, stock), InLog];
        await using Worker killed = await StartProcessAsync(settings);
        IHost survivor = await StartReplicaAsync(settings);
        await HoldSecondPhaseAsync(killed, orders, stock);
        await BeatsAsync(logs);

        await logs.AskAsync("OPTIMIZE TABLE ccr_log");
        await killed.KillAsync();
        stock.Gate.Open();

        await RecoveredAsync(orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await BecomesAsync(survivor, HealthStatus.Healthy);
    }

    private static async Task FailOverAsync(
        PostgreSqlCluster primary, PostgreSqlStandby standby, Db logs, Worker killed, Db held, bool isClean)
    {
        // The gate keeps the survivor from a heartbeat that the standby would lack.
        logs.Gate.Shut();
        await killed.KillAsync();
        held.Gate.Open();
        await Until.TrueAsync(
            async () => await primary.ScalarAsync(
                "SELECT replay_lsn >= pg_current_wal_lsn() AND NOT EXISTS (SELECT FROM pg_stat_activity "
                + $"WHERE datname = '{logs.Own}' AND application_name LIKE 'ccr%') FROM pg_stat_replication") == "True",
            "the standby has everything", 60_000);
        await (isClean ? primary.StopAsync() : primary.KillAsync());
        await standby.DisconnectAsync();
        await standby.FailOverAsync();
        logs.Gate.Open();
    }

    private static async Task HoldSecondPhaseAsync(Worker worker, Db orders, Db stock)
    {
        Task secondPhase = stock.Gate.SwallowAsync(stock.SecondPhase);
        worker.Write(1, orders, stock);
        await secondPhase;
    }

    /// <summary>Waits until the survivor has had two whole heartbeats.</summary>
    private static async Task BeatsAsync(Db store, string slot = "shop-r2")
    {
        string row = $"FROM {StoreTest.Slots(store)} WHERE node = '{slot}'";
        string before = await store.AskAsync($"SELECT beat - position {row}");
        await Until.TrueAsync(
            async () => await store.AskAsync($"SELECT count(*) {row} AND beat - position > {before} + 2") == "1",
            "the survivor beats", 60_000);
    }
}
