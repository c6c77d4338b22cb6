using System.Text.RegularExpressions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Replicas on a PostgreSQL whose WAL functions fail.</summary>
[Trait("Category", "Long")]
public sealed class HostedServerTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const string Notice = "WAL functions";

    [Theory]
    [InlineData("managed", false)]
    [InlineData("managed", true)]
    [InlineData("assisted", false)]
    public async Task A_killed_replica_is_taken_over_without_a_superuser(string mode, bool isPooled)
    {
        await using PostgreSqlCluster hosted = await HostedPostgreSql.StartAsync();
        await using PgBouncer? pooler = isPooled ? await PgBouncer.StartAsync(hosted, sessions: 10) : null;
        Db[] databases = [await DatabaseAsync("orders", false, hosted), await DatabaseAsync("stock", false, hosted)];
        Assert.Equal("off", await databases[0].AskAsync("SHOW is_superuser"));

        IHost survivor = await TakeOverAsync(databases, mode, pooler);

        Assert.Equal((1, 1), (Notices("orders"), Notices("stock")));
        int rejections = Rejections(hosted);
        long beat = long.Parse(await databases[0].AskAsync("SELECT sum(beat) FROM ccr.slots"), provider: null);
        await Until.TrueAsync(
            async () => await databases[0].AskAsync($"SELECT sum(beat) > {beat + 3} FROM ccr.slots") == "True",
            "more heartbeats");
        await SellAsync(CcrOf(survivor), mode == "assisted", 3, databases);
        Assert.Equal(rejections, Rejections(hosted));
        await StopReplicasAsync();
    }

    [Theory]
    [InlineData("0A000")]
    [InlineData("55006")]
    [InlineData("55000", "pg_current_wal_lsn")]
    [InlineData("55000", "pg_current_wal_insert_lsn")]
    [InlineData("55000", "pg_last_wal_replay_lsn")]
    public async Task Any_error_of_any_function_only_removes_the_proofs(string state, params string[] functions)
    {
        Db[] databases = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        await Task.WhenAll(databases.Select(one => one.AskAsync(HostedPostgreSql.Failing(state, functions))));

        await TakeOverAsync(databases, "managed", null);

        Assert.Equal((1, 1), (Notices("orders"), Notices("stock")));
    }

    [Fact]
    public async Task A_database_decides_while_the_store_is_down()
    {
        Db logs = await DatabaseAsync("logs");
        Db[] databases = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        await Task.WhenAll(
            databases.Select(one => one.AskAsync(HostedPostgreSql.Failing(HostedPostgreSql.AuroraState))));
        logs.Gate.Shut();
        IHost replica = await StartReplicaAsync(SettingsOf([logs, .. databases]));

        Assert.Equal("database", await WriteAsync(CcrOf(replica), 1, databases));

        await AssertEndedAsync(1, isThere: true, databases);
    }

    /// <summary>The commit of a replicated server reads its WAL position.</summary>
    [Fact]
    public async Task Commits_go_on_after_a_server_with_a_standby_has_lost_the_functions()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartOrdinaryAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", cluster: primary);
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(SettingsOf(orders, stock)));
        await WarmUpAsync(ccr, stock, orders);

        await stock.AskAsync(HostedPostgreSql.Failing(HostedPostgreSql.AuroraState));
        await primary.StopAsync();
        await primary.StartAsync();

        await Until.TrueAsync(
            async () => await Record.ExceptionAsync(() => WriteAsync(ccr, 1, stock)) is null, "a commit succeeds");
        await AssertEndedAsync(1, isThere: true, stock);
        await StopReplicasAsync();
    }

    private static int Rejections(PostgreSqlCluster cluster) =>
        Regex.Count(File.ReadAllText(cluster.LogFile), "ERROR: +wal_level");

    private int Notices(string database) =>
        Seen.Lines(Notice).Count(line => line.Contains(database, StringComparison.Ordinal));

    private async Task<IHost> TakeOverAsync(Db[] databases, string mode, PgBouncer? pooler)
    {
        string[] settings =
        [
            .. SettingsOf(databases), InLog,
            .. databases.Where(_ => pooler is not null)
                .Select(one => $"ConnectionStrings:{one.Name}={pooler!.ConnectionString($"Database={one.Own}")}"),
        ];
        await using Worker killed = await StartProcessAsync(settings, mode, AfterDecision);
        IHost survivor = await StartReplicaAsync(settings);
        await SellAsync(CcrOf(survivor), mode == "assisted" && pooler is null, 2, databases);

        killed.Write(1, databases);
        await killed.ExitCodeAsync();

        await RecoveredAsync(databases);
        await AssertEndedAsync(1, isThere: true, databases);
        await BecomesAsync(survivor, HealthStatus.Healthy);
        return survivor;
    }
}
