using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Load.Tests;

/// <summary>A burst of transactions on an empty pool.</summary>
[Trait("Servers", "MariaDB")]
[Trait("Category", "Integration")]
public sealed class PoolGrowthTests(LoadServers servers) : LoadTest(servers)
{
    private readonly List<int> _concurrentLogins = [];
    private int _logins;

    [Fact]
    public async Task The_pool_grows_to_its_size_by_eight_logins_at_a_time()
    {
        XaDatabase orders = await SlowToConnectAsync("", () => Task.Delay(TimeSpan.FromMilliseconds(50)));
        Func<Task> allHaveConnections = Barrier(40);

        await AllAsync(40, _ => UseAsync(orders, allHaveConnections));

        Assert.Equal((40, 8), (_concurrentLogins.Count, _concurrentLogins.Max()));
    }

    [Theory]
    [InlineData("Timeout=60")]
    [InlineData("Timeout=1")]
    public async Task Logins_that_hang_do_not_look_like_a_full_pool(string timeout)
    {
        XaDatabase orders = await SlowToConnectAsync(timeout, Barrier(20));

        await AllAsync(20, _ => UseAsync(orders, () => Task.CompletedTask));

        Assert.Equal(20, _concurrentLogins.Max());
    }

    private async Task UseAsync(XaDatabase database, Func<Task> work)
    {
        await using Client.AtomicAction action = await Ccr.BeginAsync();
        await action.OpenAsync(database);
        await work();
    }

    private async Task<XaDatabase> SlowToConnectAsync(string settings, Func<Task> login)
    {
        await StartAsync("p");
        NpgsqlDataSourceBuilder source = new($"{Banks[0].Text};Enlist=false;{settings}");
        source.UsePhysicalConnectionInitializer(_ => { }, async _ =>
        {
            lock (_concurrentLogins)
            {
                _concurrentLogins.Add(Interlocked.Increment(ref _logins));
            }

            await login();
            Interlocked.Decrement(ref _logins);
        });
        return new XaDatabase(Banks[0].Name, source.Build(), new PostgreSqlDialect());
    }
}
