using Ccr.Bench.TwoNode;
using Ccr.Databases.Testing;
using Ccr.Demo.Messages;

namespace Ccr.Bench.Messages;

/// <summary>RabbitMQ with a quorum queue, and two PostgreSQL servers. The first one has the outbox.</summary>
internal sealed record MessageServers(RabbitMqBroker Broker, ShopDatabase Orders, ShopDatabase Stock) : IAsyncDisposable
{
    internal Worker Settings =>
        new(Product.PostgreSql, Orders.ConnectionString, Stock.ConnectionString, Broker.Address);

    internal static async Task<MessageServers> StartAsync()
    {
        Task<RabbitMqBroker> broker = RabbitMqBroker.StartNewAsync();
        ShopDatabase orders = await ShopDatabase.StartNewAsync(Product.PostgreSql);
        ShopDatabase stock = await ShopDatabase.StartNewAsync(Product.PostgreSql);
        await Queues.CreateAsync((await broker).Address, Queues.Replies);
        return new MessageServers(await broker, orders, stock);
    }

    /// <summary>See <see cref="OutboxReplica"/>.</summary>
    internal Task<ChildProcess> StartReplicaAsync(int unsent) =>
        ChildProcess.StartAsync([OutboxReplica.Verb, $"{unsent}", .. Settings.ToArguments()]);

    public async ValueTask DisposeAsync()
    {
        await Broker.DisposeAsync();
        await Orders.DisposeAsync();
        await Stock.DisposeAsync();
    }
}
