using Ccr.Brokers.Tests.Support;
using Ccr.Demo.Messages;
using Ccr.LibraryWorker.Brokers;
using Ccr.Messaging;
using RabbitMQ.Client;

namespace Ccr.Brokers.Tests;

/// <summary>A shop with an inbox and a quorum queue of its own. Each test starts its consumers itself.</summary>
public abstract class ConsumerShop(SharedBroker shared) : SalesShop, IAsyncLifetime
{
    private readonly List<RabbitMqConsumer> _consumers = [];

    protected string Queue { get; } = $"orders-{Guid.NewGuid():N}";

    protected string ErrorQueue => $"{Queue}.error";

    protected RabbitMqBroker Broker { get; private set; } = null!;

    protected IConnection Connection { get; private set; } = null!;

    async ValueTask IAsyncLifetime.InitializeAsync()
    {
        Broker = await shared.GetAsync();
        await Queues.CreateAsync(Broker.Address, Queue);
        Connection = await Queues.ConnectAsync(Broker.Address);
        await InitializeAsync();
    }

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await Task.WhenAll(_consumers.Select(one => one.StopAsync(new CancellationToken(canceled: true))));
        await Connection.DisposeAsync();
        await DisposeAsync();
    }

    /// <summary>By default its handler sells the message's ID.</summary>
    protected async Task<RabbitMqConsumer> ConsumeAsync(
        RabbitMqConsumerOptions? options = null, Func<ReceivedMessage, CancellationToken, Task>? handle = null)
    {
        RabbitMqConsumer consumer =
            new(Ccr, options ?? new(Broker.Address, Queue), handle ?? ((message, _) => SellAsync(message)));
        _consumers.Add(consumer);
        await consumer.StartAsync(default);
        return consumer;
    }

    protected Task SellAsync(ReceivedMessage message) => SellAsync(message.Id);

    protected Task PublishAsync(params string[] ids) => new RabbitQueue(Broker.Address, Queue).PublishAsync(ids);

    protected async Task<QueueDeclareOk> LookAtAsync(string queue)
    {
        await using IChannel channel = await Connection.CreateChannelAsync();
        return await channel.QueueDeclarePassiveAsync(queue);
    }

    protected async Task ReplaceQueueAsync(string queue, Dictionary<string, object?> arguments)
    {
        await using IChannel channel = await Connection.CreateChannelAsync();
        await channel.QueueDeleteAsync(queue);
        await channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, arguments);
    }
}
