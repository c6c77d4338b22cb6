using System.Data.Common;
using System.Transactions;
using Ccr.CcrManager;
using Ccr.Client;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>The store answers heartbeats, but takes no writes, as during VACUUM FULL of the log's table.</summary>
[Trait("Category", "Long")]
public sealed class LockedLogTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const int StoreUnreachable = 51, StoreReachable = 52;

    private readonly PostgreSqlCluster _cluster = servers.PostgreSql;

    [Theory]
    [InlineData(true)]
    public async Task A_store_that_takes_no_writes_is_down_and_retries_leave_no_backend(bool isPooled)
    {
        Db logs = await DatabaseAsync("logs");
        Db[] data = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        await using PgBouncer? pooler = isPooled ? await PgBouncer.StartAsync(_cluster, sessions: 8) : null;
        string store = pooler?.ConnectionString($"Database={logs.Own}") ?? logs.Text;
        IHost replica = await StartReplicaAsync(
            [.. SettingsOf([logs, .. data]), $"ConnectionStrings:logs={store}", InLog, "Ccr:RecoveryTimeoutMs=1000"]);
        await WriteAsync(CcrOf(replica), 0, data);
        await using DbConnection maintenance = new NpgsqlConnection(logs.Text + ";Pooling=false");
        await maintenance.OpenAsync();
        await ExecuteAsync(maintenance, "BEGIN; LOCK TABLE ccr.log");

        Task commit = SellAsync(CcrOf(replica), isAssisted: false, 1, data);

        await Assert.ThrowsAsync<TransactionInDoubtException>(() => commit.WaitAsync(TimeSpan.FromMinutes(1)));
        await IsUnhealthyAsync(replica, SlotReasonKind.DatabaseDown);
        await Assert.ThrowsAsync<CcrManagerLostException>(() => WriteAsync(CcrOf(replica), 2, data));
        Assert.NotEmpty(Seen.Values(StoreUnreachable, "Why"));
        await Until.TrueAsync(
            async () => await logs.AskAsync(
                "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock' "
                + "AND query_start < now() - interval '4 s'") == "0",
            "no backend keeps waiting");

        await ExecuteAsync(maintenance, "COMMIT");
        await RecoveredAsync(data);
        await AssertEndedAsync(1, isThere: true, data);
        await BecomesAsync(replica, HealthStatus.Healthy);
        await WriteAsync(CcrOf(replica), 3, data);
        Assert.NotEmpty(Seen.Values(StoreReachable, "Database"));
        await replica.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    public Task A_locked_store_is_also_down_without_a_pooler(bool isPooled) =>
        A_store_that_takes_no_writes_is_down_and_retries_leave_no_backend(isPooled);
}
