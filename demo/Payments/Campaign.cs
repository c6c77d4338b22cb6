using System.Diagnostics.CodeAnalysis;
using Dapper;
using Npgsql;

namespace Ccr.Demo.Payments;

/// <summary>Kills the shop, its replica and its databases during orders, and checks the result.</summary>
/// <param name="say">Gets a line for each step.</param>
/// <param name="cancellation">Ends the campaign.</param>
[SuppressMessage("Design", "CA1001", Justification = "RunAsync disposes of what it starts.")]
internal sealed class Campaign(Action<string> say, CancellationToken cancellation)
{
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private const int OrdersBetweenKills = 60;

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    private PostgreSqlCluster _orders = null!, _stock = null!;
    private Provider _provider = null!;
    private Customers _customers = null!;
    private Replica[] _replicas = [];

    public async Task<Tally> RunAsync()
    {
        await using PostgreSqlCluster orders = _orders = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlCluster stock = _stock = await PostgreSqlCluster.StartNewAsync();
        await orders.ExecuteAsync("CREATE TABLE orders (id int, payment text); CREATE TABLE receipts (payment text)");
        await stock.ExecuteAsync(
            "CREATE TABLE products (id int PRIMARY KEY, cents int, sold int); "
            + $"INSERT INTO products SELECT id, 1250, 0 FROM generate_series(0, {Shop.Products - 1}) id");
        await using Provider provider = _provider = new Provider();
        await provider.StartAsync();
        string[] settings =
        [
            $"--Provider={provider.Address}", $"--ConnectionStrings:orders={orders.TcpConnectionString()}",
            $"--ConnectionStrings:stock={stock.TcpConnectionString()}",
        ];

        // The logs are removed with the server.
        using Replica shop = new(settings, Path.Combine(orders.SocketFolder, "shop.log"));
        using Replica replica = new(settings, Path.Combine(orders.SocketFolder, "replica.log"));
        _replicas = [shop, replica];
        await Task.WhenAll(_replicas.Select(one => one.StartAsync(cancellation)));
        await using Customers customers = _customers = new Customers(_replicas);
        await KillAsync("the shop", shop);
        await KillAsync("its replica", replica);
        await KillAsync("the database of the orders", orders);
        await KillAsync("the shop and its replica", shop, replica);
        await KillAsync("the database of the stock", stock);
        await AwaitOrdersAsync();
        await customers.StopAsync();
        say($"{customers.Placed} orders were placed. Waiting for the last refunds and receipts.");
        await UntilAsync("the shop and the provider have nothing left to do", IsSettledAsync);
        return Tally.Of(
            provider.Payments, await QueryAsync<(int, string)>(orders, "SELECT id, payment FROM orders"),
            await QueryAsync<string>(orders, "SELECT payment FROM receipts"), customers.Confirmed,
            (await QueryAsync<int>(stock, "SELECT sold FROM products")).Sum());
    }

    private static async Task<T[]> QueryAsync<T>(PostgreSqlCluster server, string sql)
    {
        await using NpgsqlConnection connection = new(server.TcpConnectionString(more: "Pooling=false"));
        return [.. await connection.QueryAsync<T>(sql)];
    }

    private async Task KillAsync(string what, params Replica[] victims)
    {
        await AwaitOrdersAsync();
        Array.ForEach(victims, one => one.Kill());
        SayKilled(what);
        await Task.WhenAll(victims.Select(one => one.StartAsync(cancellation)));
    }

    private async Task KillAsync(string what, PostgreSqlCluster server)
    {
        await AwaitOrdersAsync();
        await server.KillAsync();
        SayKilled(what);
        await server.StartAsync();
    }

    private void SayKilled(string what) => say($"Killed {what}, after {_customers.Confirmed.Count} confirmed orders.");

    /// <summary>Returns when the shop works again, at a moment when the provider has a charge to answer.</summary>
    private Task AwaitOrdersAsync()
    {
        int wanted = _customers.Confirmed.Count + OrdersBetweenKills;
        return UntilAsync(
            "orders are confirmed",
            () => Task.FromResult(_customers.Confirmed.Count >= wanted && _provider.Running > 0));
    }

    /// <summary>With no waiting message, no refund can come after the tally.</summary>
    private async Task<bool> IsSettledAsync()
    {
        const string Prepared = "SELECT 1 FROM pg_prepared_xacts";
        return await QueryAsync<int>(_orders, Prepared) is [] && await QueryAsync<int>(_stock, Prepared) is []
            && await QueryAsync<int>(_orders, "SELECT 1 FROM ccr.outbox_jobs") is [] && _provider.Running == 0;
    }

    private Task UntilAsync(string what, Func<Task<bool>> condition) => Until.TrueAsync(
        async () =>
        {
            await Task.Delay(Poll, cancellation);
            Array.ForEach(_replicas, one => one.CheckRunning());
            return await condition();
        },
        () => $"{what}.\n{string.Join('\n', _replicas.Select(one => one.Output))}", Limit, cancellation);
}
