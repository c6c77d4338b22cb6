using System.Collections.Concurrent;
using System.Transactions;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Npgsql;
using static Ccr.SystemTransactions.Tests.ScopeFixture;

namespace Ccr.SystemTransactions.Tests;

/// <summary>
/// A shop over two databases, written as if there were no Ccr but for one line, and "orders" decides (ADR 0012).
/// </summary>
public sealed class DecidedShop : IAsyncLifetime
{
    private readonly ConcurrentQueue<string> _log = new();
    private RealNode _node = null!;
    private CcrClient _client = null!;
    private int _order;

    public PostgreSqlCluster Orders { get; private set; } = null!;

    public PostgreSqlCluster Stock { get; private set; } = null!;

    public CcrTransactions Ccr { get; private set; } = null!;

    /// <summary>The application's clock.</summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    public string OrdersText => _node.OrdersText;

    public string StockText => _node.StockText;

    public IEnumerable<string> Log => _log;

    public async ValueTask InitializeAsync()
    {
        Orders = await PostgreSqlCluster.StartNewAsync();
        Stock = await PostgreSqlCluster.StartNewAsync();
        _node = await RealNode.StartAsync(Orders, Stock);
        // The manager would have to show again now and then that it knows the databases, and decide meanwhile.
        _client = await CcrClient.ConnectAsync(_node.Socket, new CcrClientOptions { Time = new StandingTime() });
        XaDatabase orders = _node.Databases[0];
        XaDatabase stock = new("stock", _node.Databases[1].Source, PostgreSqlDialect.Instance) { DecidedBy = orders };
        Ccr = new CcrTransactions(
            _client, [orders, stock], new CcrTransactionsOptions { Log = _log.Enqueue, Time = Time });
        await DecidesAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Ccr.DisposeAsync();
        await _client.DisposeAsync();
        await _node.DisposeAsync();
        NpgsqlConnection.ClearAllPools();
        await Orders.DisposeAsync();
        await Stock.DisposeAsync();
    }

    /// <summary>
    /// Comes back when "orders" decides. The manager does until it has shown that it knows the databases, and where
    /// their table was missing.
    /// </summary>
    public Task DecidesAsync() => Until.TrueAsync(
        async () =>
        {
            Guid name = await BuyAsync();
            return await Orders.ScalarAsync(
                $"SELECT count(*) FROM ccr.decisions WHERE action = '{name}' AND committed", "orders") == "1";
        },
        "orders decides");

    /// <summary>
    /// Transactions that the manager has heard of. Its count of commits rises only after a scan has confirmed the
    /// drivers' branches, which can be long after the scope has ended.
    /// </summary>
    internal Task<long> HeardOfAsync() => CounterAsync("opened");

    /// <summary>A counter of the manager's status.</summary>
    internal Task<long> CounterAsync(string name) => _node.CounterAsync(name);

    /// <summary>The damage that the manager keeps of an action, once there is any.</summary>
    internal Task<Damage> DamageOfAsync(AtomicActionId action) => _node.DamageOfAsync(action);

    /// <summary>An order, and one bicycle less; returns the action's name.</summary>
    /// <param name="more">Works in the same scope.</param>
    /// <param name="onPrepared">Comes when both databases have prepared, and nobody has decided.</param>
    /// <param name="onDecided">Comes when it is decided, and neither has committed.</param>
    public async Task<Guid> BuyAsync(
        Func<Task>? more = null, Func<Guid, Task>? onPrepared = null, Func<Task>? onDecided = null)
    {
        using TransactionScope scope = Scope();
        Ccr.Assist("orders", "stock");
        Transaction transaction = Transaction.Current!;
        Guid name = transaction.TransactionInformation.DistributedIdentifier;
        transaction.EnlistVolatile(
            new Cache { OnCommit = () => onDecided?.Invoke().GetAwaiter().GetResult() }, EnlistmentOptions.None);
        await ExecuteAsync(OrdersText, $"INSERT INTO orders VALUES ({++_order}, 'a bicycle')");
        await ExecuteAsync(StockText, "UPDATE stock SET left_over = left_over - 1 WHERE goods = 'a bicycle'");
        await (more?.Invoke() ?? Task.CompletedTask);
        transaction.EnlistVolatile(
            new Cache { OnPrepare = () => onPrepared?.Invoke(name).GetAwaiter().GetResult() }, EnlistmentOptions.None);
        scope.Complete();
        return name;
    }

    /// <summary>Bicycles that were ordered and never left, or left and were never ordered.</summary>
    public async Task<int> MissingAsync()
    {
        await Until.TrueAsync(
            async () => await CountAsync(Orders) + await CountAsync(Stock) == 0, "nothing is prepared");
        return int.Parse(await Orders.ScalarAsync("SELECT count(*) FROM orders", "orders"))
            + int.Parse(await Stock.ScalarAsync("SELECT left_over FROM stock", "stock")) - 10;
    }

    private static async Task ExecuteAsync(string connectionString, string sql)
    {
        await using NpgsqlConnection connection = new(connectionString);
        await connection.OpenAsync();
        await connection.RunAsync(sql);
    }
}
