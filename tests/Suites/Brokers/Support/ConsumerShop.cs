using System.Globalization;
using System.Text;
using Ccr.Demo.Messages;
using Ccr.Messaging;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RabbitMQ.Client;

namespace Ccr.Brokers.Tests;

/// <summary>A shop with an inbox and a quorum queue of its own. Each test starts its consumers itself.</summary>
public abstract class ConsumerShop(SharedBroker shared) : Shop, IAsyncLifetime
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

    protected static string[] Ids(int count) => [.. Enumerable.Range(1, count).Select(id => $"{id}")];

    protected override void Configure(IHostApplicationBuilder builder) =>
        builder.Services.AddCcr(ccr => ccr.AddInbox("orders"));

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

    protected Task SellAsync(ReceivedMessage message) =>
        SellAsync("stock", int.Parse(message.Id, CultureInfo.InvariantCulture));

    /// <summary>The sold IDs, in the order of their rows.</summary>
    protected async Task<string> SoldAsync() =>
        await Server.ScalarAsync("SELECT coalesce(string_agg(id::text, ' ' ORDER BY ctid), '') FROM sales", "stock");

    protected Task UntilSoldAsync(int count) =>
        UntilAsync(async () => await Server.ScalarAsync("SELECT count(*) FROM sales", "stock") == $"{count}");

    protected async Task PublishAsync(params string[] ids)
    {
        await using IChannel channel = await Connection.CreateChannelAsync(new(true, true));
        foreach (string id in ids)
        {
            await channel.BasicPublishAsync(
                "", Queue, true, new BasicProperties { MessageId = id }, Encoding.UTF8.GetBytes(id));
        }
    }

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

    protected Task UntilLoggedAsync(int id, int count = 1) =>
        UntilAsync(() => Task.FromResult(Seen.Values(id, "Queue").Length >= count));
}
