using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Ccr.Databases.Testing;
using Ccr.Messaging;
using RabbitMQ.Client;

namespace Ccr.Released.Tests;

/// <summary>What the RabbitMQ consumer of release 3ea278a1 has left in its inbox and in the broker.</summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredConsumerTests
{
    private const string Queue = "orders";

    [Fact]
    [Needs(RabbitMqBroker.Program)]
    public async Task Stored_ids_are_duplicates_and_copies_keep_their_route()
    {
        await using RabbitMqBroker broker = await RabbitMqBroker.StartNewAsync();
        await using IConnection link = await new ConnectionFactory { Uri = broker.Address }.CreateConnectionAsync();
        await using IChannel channel = await link.CreateChannelAsync(new(true, true));
        await channel.QueueDeclareAsync(
            Queue, durable: true, exclusive: false, autoDelete: false,
            new Dictionary<string, object?> { ["x-queue-type"] = "quorum" });
        JsonNode stored = JsonNode.Parse(
            await File.ReadAllTextAsync(Path.Combine(AppContext.BaseDirectory, ServerArchive.Fifth, "broker.json")))!;

        foreach (string engine in (string[])[StoredServer.PostgreSql, StoredServer.MariaDb, StoredServer.MySql])
        {
            foreach (string id in (string[])["order-1", new('x', 201), "a\0b"])
            {
                await channel.BasicPublishAsync("", Queue, true, new BasicProperties { MessageId = id }, new byte[1]);
            }

            await PublishAsync(channel, stored[0]!); // as an operator moves it back from the error queue

            ReceivedMessage first = await FirstHandledAsync(engine, broker.Address);
            Assert.Equal(
                ("parked", "shop", "order.placed", "東京", "body of parked"),
                (first.Id, first.Exchange, first.RoutingKey, first.Headers["city"],
                    Encoding.UTF8.GetString(first.Body.Span)));
        }

        // This copy has 99 returns. That release counted stops and outages too, so one more does not park it.
        await channel.QueuePurgeAsync(Queue);
        await PublishAsync(channel, stored[1]!);
        await using (IChannel lost = await link.CreateChannelAsync())
        {
            Assert.NotNull(await lost.BasicGetAsync(Queue, autoAck: false));
            await lost.CloseAsync();
        }

        ReceivedMessage copy = await FirstHandledAsync(StoredServer.PostgreSql, broker.Address);
        Assert.Equal(("returned", "shop", "order.placed"), (copy.Id, copy.Exchange, copy.RoutingKey));
    }

    private static async Task<ReceivedMessage> FirstHandledAsync(string engine, Uri broker)
    {
        await using StoredServer server = await StoredServer.StartAsync(ServerArchive.OnVolume(engine));
        await using CcrRuntime ccr =
            await CcrRuntime.StartAsync(ccr => server.Configure(ccr, "mail", "orders").AddInbox("orders"));
        ConcurrentQueue<ReceivedMessage> handled = [];
        await using RabbitMqConsumer consumer = new(ccr, new(broker, Queue) { Concurrency = 1 }, (message, _) =>
        {
            handled.Enqueue(message);
            return Task.CompletedTask;
        });
        await consumer.StartAsync(CancellationToken.None);
        await Until.TrueAsync(() => !handled.IsEmpty, $"a message is handled on {engine}", 120_000);
        await consumer.StopAsync(CancellationToken.None);
        return handled.First();
    }

    internal static ValueTask PublishAsync(IChannel channel, JsonNode message, string queue = Queue)
    {
        BasicProperties properties = new()
        {
            MessageId = $"{message["messageId"]}",
            CorrelationId = $"{message["correlationId"]}",
            Type = $"{message["type"]}",
            Persistent = (bool)message["persistent"]!,
            Headers = message["headers"]!.AsObject().ToDictionary(
                one => one.Key,
                one => one.Value!.GetValueKind() == JsonValueKind.Number ? (object?)(long)one.Value : $"{one.Value}"),
        };
        return channel.BasicPublishAsync("", queue, true, properties, Encoding.UTF8.GetBytes($"{message["body"]}"));
    }
}
