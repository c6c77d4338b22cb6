using System.Collections.Concurrent;
using System.Globalization;
using System.Transactions;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Databases that a callback finds, and that are forgotten when they are not in use.</summary>
[Trait("Category", "Long")]
public sealed class TenantCallbackTests(Servers servers, ITestOutputHelper output)
    : ReplicaTest(servers, output), IAsyncLifetime
{
    private const int TenantForgotten = 1510, TenantNotFound = 1511, ShortMs = 600, NeverMs = 3_600_000;

    private readonly ConcurrentDictionary<string, Db> _tenants = new(StringComparer.Ordinal);
    private readonly List<IHost> _hosts = [];
    private volatile bool _isCatalogDown;

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        foreach (IHost host in _hosts)
        {
            await host.StopAsync();
            host.Dispose();
        }

        Dispose();
    }

    [Theory]
    [InlineData(true, false)]
    public async Task A_replica_recovers_a_tenant_that_it_has_never_used(bool isMariaDb, bool isDecided)
    {
        Db orders = await DatabaseAsync("orders"), north = await TenantAsync("north", isMariaDb);
        await using Worker killed = await StartWithTenantAsync(orders, north, isDecided);
        IHost other = await StartAsync(orders, NeverMs);

        killed.Write(1, orders, north);
        await killed.ExitCodeAsync();

        await RecoveredAsync(orders, north);
        await AssertEndedAsync(1, isDecided, orders, north);
        await Until.TrueAsync(
            async () => await orders.AskAsync("SELECT status FROM ccr.slots WHERE node = 'shop-r1'") == "free",
            "the slot is free", 60_000);
        await BecomesAsync(other, HealthStatus.Healthy);
        Assert.Equal("orders", await ListedAsync(orders, "shop-r2"));
    }

    [Theory]
    [InlineData(false, true)]
    public Task A_replica_recovers_an_unused_tenant_in_PostgreSQL(bool isMariaDb, bool isDecided) =>
        A_replica_recovers_a_tenant_that_it_has_never_used(isMariaDb, isDecided);

    [Fact]
    public async Task A_tenant_waits_while_the_callback_fails_and_its_decision_is_kept()
    {
        Db orders = await DatabaseAsync("orders"), north = await TenantAsync("north");
        await using (Worker killed = await StartWithTenantAsync(orders, north, isDecided: true))
        {
            killed.Write(1, orders, north);
            await killed.ExitCodeAsync();
        }

        _isCatalogDown = true;
        IHost first = await StartAsync(orders, ShortMs);

        await RecoveredAsync(orders);
        await ReportsAsync(first, StoreProblemKind.DatabaseMissing, "shop-r1");
        Assert.True(await north.HasPreparedAsync());
        Assert.Contains("north", Seen.Values(TenantNotFound, "Name"));
        await first.StopAsync();
        _isCatalogDown = false;
        await StartAsync(orders, ShortMs);
        await RecoveredAsync(north);
        await AssertEndedAsync(1, isThere: true, orders, north);
        await ListsAsync(orders, "orders");
    }

    [Fact]
    public async Task A_tenant_is_forgotten_only_after_a_scan_and_without_an_open_transaction()
    {
        Db orders = await DatabaseAsync("orders");
        Db down = await TenantAsync("down"), busy = await TenantAsync("busy"), idle = await TenantAsync("idle");
        CcrRuntime ccr = CcrOf(await StartAsync(orders, NeverMs));
        TaskCompletionSource isOpen = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource mayEnd = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await SellAsync(ccr, false, 1, [orders, down]);
        down.Gate.Shut();
        Task open = Task.Run(async () =>
        {
            using TransactionScope scope = Scope();
            await InsertAsync(await ccr.OpenAsync("orders"), 2);
            await InsertAsync(await ccr.OpenAsync("busy"), 2);
            isOpen.SetResult();
            await mayEnd.Task;
            scope.Complete();
        });
        await Task.WhenAny(isOpen.Task, open);
        await SellAsync(ccr, false, 3, [idle, orders]);

        ccr.Setup.Tenants!.Directory.KeptMs = ShortMs;

        await ListsAsync(orders, "busy down orders");
        mayEnd.SetResult();
        await open;
        await AssertEndedAsync(2, isThere: true, orders, busy);
        await ListsAsync(orders, "down orders");
        down.Gate.Open();
        await ListsAsync(orders, "orders");
        await SellAsync(ccr, false, 4, [idle, orders]);
        await AssertEndedAsync(4, isThere: true, orders, idle);
        Assert.False(await idle.HasDecisionTableAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Transactions_commit_while_their_tenants_are_being_forgotten(bool isInDirectory)
    {
        Db orders = await DatabaseAsync("orders");
        Db[] tenants = [await TenantAsync("north"), await TenantAsync("south", isMariaDb: true)];
        IHost host = await StartAsync(orders, 30, isInDirectory);
        CcrRuntime ccr = CcrOf(host);
        int rows = 0;

        await Task.WhenAll(tenants.Select(tenant => Until.TrueAsync(
            async () =>
            {
                int row = Interlocked.Increment(ref rows);
                await SellAsync(ccr, false, row, [orders, tenant]);
                await AssertEndedAsync(row, isThere: true, tenant);
                await Task.Delay(TimeSpan.FromMilliseconds(row * 37 % 250)); // to meet each step of forgetting
                Assert.DoesNotContain($"database {tenant.Name} does not", await HealthAsync(host));
                return Seen.Values(TenantForgotten, "Name").Count(name => name == tenant.Name) >= 5;
            },
            $"{tenant.Name} was forgotten several times", 120_000)));

        Assert.Equal($"{rows}", await orders.AskAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_tenant_moves_and_leaves()
    {
        Db orders = await DatabaseAsync("orders"), before = await TenantAsync("north");
        IHost host = await StartAsync(orders, ShortMs);
        CcrRuntime ccr = CcrOf(host);
        await SellAsync(ccr, false, 1, [orders, before]);
        XaDatabase old = ccr.Database("north");

        Db after = await TenantAsync("north");

        await Until.TrueAsync(() => ccr.Database("north") != old, "the callback is asked again", 60_000);
        await SellAsync(ccr, false, 2, [orders, after]);
        Assert.Equal((false, true), (await before.HasAsync(2), await after.HasAsync(2)));
        await Assert.ThrowsAsync<ArgumentException>(() => SellAsync(ccr, isAssisted: true, 3, [orders, after]));
        await Assert.ThrowsAsync<ArgumentException>(() => ccr.DatabaseAsync("nobody").AsTask());
        await orders.AskAsync($"DROP DATABASE {after.Own} WITH (FORCE)");
        _tenants.Clear();
        await ListsAsync(orders, "orders");
        await BecomesAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public Task Unused_tenants_cost_nothing() => ServeManyAsync(12);

    [Fact]
    public Task More_tenants_than_connections_share_one_server() => ServeManyAsync(Evidence.Soak.IsOn ? 1_000 : 300);

    private static async Task<string> ListedAsync(Db store, string slot) => string.Join(
        ' ',
        (await store.AskAsync($"SELECT resources FROM ccr.slots WHERE node = '{slot}'")).Split(' ')
            .Select(one => one.Split('=')[0]));

    private static Task ListsAsync(Db store, string databases) => Until.TrueAsync(
        async () => await ListedAsync(store, "shop-r1") == databases, $"the slot lists {databases}", 60_000);

    private static Task<Worker> StartWithTenantAsync(Db orders, Db tenant, bool isDecided) => StartProcessAsync(
        [.. SettingsOf(orders, tenant), InLog], failpoint: isDecided ? AfterDecision : BeforeDecision);

    /// <summary>The server allows 200 connections, and one process has at most 256 databases.</summary>
    private async Task ServeManyAsync(int count)
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync(
            "fsync=off", "wal_level=minimal", "max_wal_senders=0"); // each new database has 7 MB
        Db orders = await DatabaseAsync("orders", cluster: server);
        await server.ExecuteAsync("CREATE DATABASE blank");
        await server.ScalarAsync("CREATE TABLE t (id int)", "blank");
        Db[] tenants = [.. Enumerable.Range(0, count).Select(i => $"tenant{i}").Select(name =>
            _tenants[name] = new Db(name, false, name, orders.Gate, sql => server.ScalarAsync(sql, name)))];
        await Parallel.ForEachAsync(
            tenants, async (one, _) => await server.ExecuteAsync($"CREATE DATABASE {one.Own} TEMPLATE blank"));
        IHost host = await StartAsync(orders, NeverMs);
        CcrRuntime ccr = CcrOf(host);
        int most = 0;

        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (row, _) =>
        {
            await SellAsync(ccr, false, row, [orders, tenants[row]]);
            Assert.True(await tenants[row].HasAsync(row));
            most = Math.Max(most, await ConnectionsAsync());
        });

        Output.WriteLine($"{count} tenants had at most {most} connections.");
        Assert.Equal($"{count}", await orders.AskAsync("SELECT count(*) FROM t"));
        Assert.InRange((await ListedAsync(orders, "shop-r1")).Split(' ').Length, 2, DatabaseLimits.DatabasesMax);
        ccr.Setup.Tenants!.Directory.KeptMs = ShortMs;
        await ListsAsync(orders, "orders");
        await Until.TrueAsync(async () => await ConnectionsAsync() == 0, "no tenant has a connection", 60_000);
        Assert.Equal("Healthy", await HealthAsync(host));
        await SellAsync(ccr, false, count, [tenants[0], tenants[^1]]);
        await AssertEndedAsync(count, isThere: true, tenants[0], tenants[^1]);
        await host.StopAsync();
        Assert.Equal("orders", await ListedAsync(orders, "shop-r1"));

        async Task<int> ConnectionsAsync() => int.Parse(
            await orders.AskAsync(
                "SELECT count(*) FROM pg_stat_activity WHERE datname LIKE 'tenant%' AND application_name LIKE 'ccr%'"),
            CultureInfo.InvariantCulture);
    }

    private async Task<Db> TenantAsync(string name, bool isMariaDb = false) =>
        _tenants[name] = await DatabaseAsync(name, isMariaDb);

    private async Task<IHost> StartAsync(Db orders, int keptMs, bool isInDirectory = false)
    {
        IHost host = HostOf(
            services => services.AddCcr(ccr => ccr.AddPostgreSqlTenants((name, _) => Find(name, isMariaDb: false))
                .AddMariaDbTenants((name, _) => Find(name, isMariaDb: true))),
            isInDirectory ? [.. DefaultsOf(orders), $"Ccr:LogFolder={Folder}"] : SettingsOf(orders));
        _hosts.Add(host);
        CcrOf(host).Setup.Tenants!.Directory.KeptMs = keptMs;
        await host.StartAsync();
        return host;
    }

    private Task<string?> Find(string name, bool isMariaDb) => _isCatalogDown
        ? throw new IOException("The catalog is down.")
        : Task.FromResult(_tenants.GetValueOrDefault(name) is { } one && one.IsMariaDb == isMariaDb ? one.Text : null);
}
