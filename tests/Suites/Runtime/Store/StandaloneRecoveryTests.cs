using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A replica is lost while the store is down, and others find its standalone branches (ADR 0031).</summary>
[Trait("Category", "Long")]
public sealed class StandaloneRecoveryTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const int BranchWaits = 1501;

    [Theory]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public async Task Another_replica_finishes_them_without_the_store(bool isMariaDb, bool isDecided)
    {
        Db logs = await DownAsync(), orders = await DatabaseAsync("orders", isMariaDb);
        Db stock = await DatabaseAsync("stock"), audit = await DatabaseAsync("audit", isMariaDb: !isMariaDb);
        string[] settings = SettingsOf(logs, orders, stock, audit);
        await CrashAsync(settings, isDecided, orders, stock, audit);

        await StartReplicaAsync(settings);

        await RecoveredAsync(stock, audit);
        await AssertEndedAsync(1, isDecided, orders, stock, audit);
    }

    [Fact]
    public async Task A_paused_replica_loses_the_session_that_holds_its_branch()
    {
        Db logs = await DownAsync();
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);
        await using Worker paused = await StartProcessAsync(SettingsOf(logs, orders, stock));
        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        paused.Write(1, orders, stock);
        await held;
        await paused.SignalAsync("STOP");
        stock.Gate.Open();

        await StartReplicaAsync(SettingsOf(logs, orders, stock));

        await RecoveredAsync(stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await paused.SignalAsync("CONT");
        Assert.Equal("database", await paused.AnswerAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task After_a_failover_of_the_decider_only_a_row_decides(bool hasRow)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db logs = await DownAsync(), orders = await DatabaseAsync("orders", cluster: primary);
        Db stock = await DatabaseAsync("stock");
        string[] settings = SettingsOf(logs, orders, stock);
        await WriteAsync(CcrOf(await StartReplicaAsync(settings)), 0, orders, stock);
        await StopReplicasAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous: hasRow);
        await (hasRow ? Task.CompletedTask : standby.DisconnectAsync());
        await CrashAsync(settings, isDecided: true, orders, stock);
        await primary.KillAsync();
        await (hasRow ? standby.DisconnectAsync() : Task.CompletedTask);
        await standby.FailOverAsync();

        await StartReplicaAsync(settings);

        if (hasRow)
        {
            await RecoveredAsync(stock);
            await AssertEndedAsync(1, isThere: true, orders, stock);
        }
        else
        {
            await WaitsAsync(stock);
        }
    }

    [Fact]
    public async Task A_copy_of_the_decider_at_another_address_ends_none_of_them()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db logs = await DownAsync(), orders = await DatabaseAsync("orders", cluster: primary);
        Db stock = await DatabaseAsync("stock");
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        await CrashAsync(SettingsOf(logs, orders, stock), isDecided: true, orders, stock);
        await primary.KillAsync();
        await standby.DisconnectAsync();
        await standby.FailOverAsync();
        using TcpProxy staging = new(primary.Port);

        await StartReplicaAsync(SettingsOf(logs, orders with { Gate = staging }, stock));

        Assert.True(await orders.HasAsync(1));
        await WaitsAsync(stock);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_decision_is_deleted_only_after_a_scan_of_every_listed_database(bool isMariaDb)
    {
        Db logs = await DownAsync(), orders = await DatabaseAsync("orders", isMariaDb);
        Db stock = await DatabaseAsync("stock"), audit = await DatabaseAsync("audit");
        Db namesake = await DatabaseAsync("audit");
        string table = isMariaDb ? "ccr_decisions" : "ccr.decisions";
        string decisions = $"SELECT count(*) FROM {table} WHERE committed";
        IHost first = await StartReplicaAsync(SettingsOf(logs, orders, stock, audit));
        await WriteAsync(CcrOf(first), 1, orders, stock, audit);
        await StopReplicasAsync();
        await orders.AskAsync($"UPDATE {table} SET at = '2020-01-01'");

        await SweepAsync(SettingsOf(logs, orders, stock));
        await SweepAsync(SettingsOf(logs, orders, stock, namesake));
        audit.Gate.Shut();
        await SweepAsync(SettingsOf(logs, orders, stock, audit));
        Assert.Equal("1", await orders.AskAsync(decisions));

        audit.Gate.Open();
        await SweepAsync(SettingsOf(logs, orders, stock, audit));
        string rest = $"SELECT count(*) FROM {table} WHERE NOT ({ProcessMark.Rows})";
        Assert.Equal("0", await orders.AskAsync(isMariaDb ? rest : $"{rest} AND forced IS DISTINCT FROM 'identity'"));
    }

    /// <summary>The first database decides row 1, or is about to, and the others stay prepared.</summary>
    private static async Task CrashAsync(string[] settings, bool isDecided, params Db[] databases)
    {
        await using Worker killed = await StartProcessAsync(settings);
        Task held = isDecided
            ? Task.WhenAll(databases[1..].Select(one => one.Gate.SwallowAsync(one.SecondPhase)))
            : databases[0].Gate.SwallowAsync(databases[0].Deciding);
        killed.Write(1, databases);
        await held;
        await killed.KillAsync();
        Array.ForEach(databases, one => one.Gate.Open());
        await PreparedAsync(databases[1..]);
    }

    private async Task<Db> DownAsync()
    {
        Db logs = await DatabaseAsync("logs");
        logs.Gate.Shut();
        return logs;
    }

    private async Task SweepAsync(string[] settings)
    {
        StandaloneRecovery recovery = CcrOf(await StartReplicaAsync(settings)).Parts.Manager!.StandaloneRecovery!;
        await recovery.SweepAsync();
        await StopReplicasAsync();
    }

    private async Task WaitsAsync(Db stock)
    {
        await Until.TrueAsync(
            () => Seen.Values(BranchWaits, "Reason").Any(why => why.Contains("failed over", StringComparison.Ordinal)),
            "the branch is reported", 60_000);
        string name = await stock.AskAsync("SELECT gid FROM pg_prepared_xacts WHERE database = current_database()");
        Assert.Contains(name, Seen.Values(BranchWaits, "Branch"));
        await stock.AskAsync($"ROLLBACK PREPARED '{name}'");
    }
}
