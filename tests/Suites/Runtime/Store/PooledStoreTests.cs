using System.Transactions;
using Ccr.Resources.Databases;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>The store is behind the application's own PgBouncer pool.</summary>
[Trait("Category", "Long")]
public sealed class PooledStoreTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const int Sessions = 6, Waiters = 10, StoreUnreachable = 51;

    private readonly PostgreSqlCluster _cluster = servers.PostgreSql;

    [Fact]
    public async Task The_log_and_the_heartbeat_do_not_queue_behind_transactions_that_wait_for_a_row()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await orders.AskAsync("CREATE TABLE hot AS SELECT 0 AS sold");
        await using PgBouncer pooler = await PgBouncer.StartAsync(_cluster, Sessions);
        IHost host = await StartReplicaAsync(PooledSettings(pooler, orders, stock));
        await WriteAsync(CcrOf(host), 0, orders, stock);
        await Until.TrueAsync(async () => await KeptAsync(orders) == "1", "a session is kept", 60_000);
        TaskCompletionSource holds = new(), mayCommit = new();
        Task holder = Task.Run(() => SellAsync(host, async () =>
        {
            holds.SetResult();
            await mayCommit.Task;
        }));
        await holds.Task.WaitAsync(Wait.Limit);
        Task[] waiters =
            [.. Enumerable.Range(0, Waiters).Select(_ => Task.Run(() => SellAsync(host, () => Task.CompletedTask)))];
        await Until.TrueAsync(
            async () => await CountAsync(orders, "wait_event_type = 'Lock'") == $"{Sessions - 2}", "the pool is full");

        await Task.Delay(SqlHeartbeat.DownAfter + TimeSpan.FromSeconds(2));
        mayCommit.SetResult();

        await Task.WhenAll([holder, .. waiters]).WaitAsync(TimeSpan.FromMinutes(2));
        Assert.Equal($"{Waiters + 1}", await orders.AskAsync("SELECT sold FROM hot"));
        Assert.Empty(Seen.Values(StoreUnreachable, "Why"));
        await host.StopAsync();
    }

    [Fact]
    public async Task Replicas_leave_most_of_a_small_pool_to_the_application()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using PgBouncer pooler = await PgBouncer.StartAsync(_cluster, sessions: 3);
        List<IHost> hosts = [];
        while (hosts.Count < 3)
        {
            hosts.Add(await StartReplicaAsync(PooledSettings(pooler, orders, stock)));
            await WriteAsync(CcrOf(hosts[^1]), hosts.Count, orders, stock);
        }

        await Until.TrueAsync(async () => await KeptAsync(orders) is "0" or "1", "at most one session is kept");
        await Task.WhenAll(hosts.Select(host => BecomesAsync(host, HealthStatus.Healthy)));
        await Task.WhenAll(hosts.Select(host => host.StopAsync()));
    }

    private static string[] PooledSettings(PgBouncer pooler, Db orders, Db stock) =>
    [
        .. SettingsOf(orders, stock), InLog,
        $"ConnectionStrings:orders={pooler.ConnectionString($"Database={orders.Own};Command Timeout=90")}",
    ];

    private static Task<string> KeptAsync(Db store) =>
        CountAsync(store, "application_name LIKE 'ccr-manager store %' AND state = 'idle in transaction'");

    private static Task<string> CountAsync(Db store, string condition) =>
        store.AskAsync($"SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND {condition}");

    private static async Task SellAsync(IHost host, Func<Task> beforeCommit)
    {
        using TransactionScope scope = new(
            TransactionScopeOption.Required, new TransactionOptions { IsolationLevel = IsolationLevel.ReadCommitted },
            TransactionScopeAsyncFlowOption.Enabled);
        await InsertAsync(await CcrOf(host).OpenAsync("stock"), 1);
        await ExecuteAsync(await CcrOf(host).OpenAsync("orders"), "UPDATE hot SET sold = sold + 1");
        await beforeCommit();
        scope.Complete();
    }
}
