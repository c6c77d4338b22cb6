using System.Data.Common;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Load.Tests;

/// <summary>Two databases share a server that accepts fewer connections than one of their pools has.</summary>
[Trait("Servers", "MariaDB")]
[Trait("Category", "Integration")]
public sealed class FullServerTests(LoadServers servers) : LoadTest(servers)
{
    private PoolQueue Orders => Ccr.Database("orders").Pool;

    [Fact]
    public async Task Transactions_that_fill_the_server_in_their_first_database_all_get_their_second()
    {
        await StartWithEmptyPoolAsync();
        await LimitAsync(32);

        for (int burst = 0; burst < 2; burst++) // the end of a burst at the limit empties both pools
        {
            Task full = Until.TrueAsync(() => Orders.IsFull, "the server has rejected a connection");
            await AllAsync(34, n => ScopeAsync(() => AddEverywhereAsync(n, between: () => full)));
            await Until.TrueAsync(async () => await SessionsAsync() < 16, "the pools are cleared");
        }

        await AssertTotalsAsync(69);
    }

    [Fact]
    public async Task Idle_connections_of_one_database_make_room_for_the_other()
    {
        await StartWithEmptyPoolAsync();
        await LeaveIdleAsync(10);
        await LimitAsync(10);

        await ScopeAsync(() => AddAsync("stock", 1));

        await AssertTotalsAsync(1, 2);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_server_that_stays_full_fails_all_transactions_after_one_wait()
    {
        await StartWithEmptyPoolAsync();
        await LimitAsync(0);

        PostgresException[] errors = await Task.WhenAll(Enumerable.Range(1, 30).Select(
            n => Assert.ThrowsAsync<PostgresException>(() => ScopeAsync(() => AddAsync("stock", n)))));

        Assert.All(errors, error => Assert.Equal("53300", error.SqlState));
    }

    private async Task StartWithEmptyPoolAsync()
    {
        await CreateAsync();
        await Banks[0].AskAsync($"GRANT {Banks[1].Own} TO {Banks[0].Own}");
        Banks[1] = Banks[1] with { More = $"Username={Banks[0].Own}" };
        await StartAsync();
        await ScopeAsync(() => AddEverywhereAsync());
        Ccr.Database("stock").Pool.Driver.Clear();
    }

    private async Task LeaveIdleAsync(int count)
    {
        Func<Task> all = Barrier(count);
        await AllAsync(count, async _ =>
        {
            await using DbConnection connection = await Orders.Driver.OpenAsync(default);
            await all();
        });
    }

    private Task<string> LimitAsync(int connections) =>
        Banks[0].AskAsync($"ALTER USER {Banks[0].Own} CONNECTION LIMIT {connections}");

    private Task<int> SessionsAsync() =>
        Banks[0].NumberAsync($"SELECT count(*) FROM pg_stat_activity WHERE usename = '{Banks[0].Own}'");
}
