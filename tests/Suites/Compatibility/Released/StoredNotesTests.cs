using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Ccr.Databases.Testing;
using Ccr.Messaging;
using Microsoft.Extensions.Logging;
using RabbitMQ.Client;

namespace Ccr.Released.Tests;

/// <summary>
/// A consumer of release 824f871f has noted two crashes of the message "poison", and an outage of the database stock.
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs + " " + RabbitMqBroker.Program)]
public sealed class StoredNotesTests : IAsyncLifetime
{
    private const string Queue = "orders", ErrorQueue = "orders.error";
    private const int MessageCrashed = 1615;

    private RabbitMqBroker _broker = null!;
    private IConnection _link = null!;
    private IChannel _channel = null!;

    public async ValueTask InitializeAsync()
    {
        _broker = await RabbitMqBroker.StartNewAsync();
        _link = await new ConnectionFactory { Uri = _broker.Address }.CreateConnectionAsync();
        _channel = await _link.CreateChannelAsync(new(true, true));
        foreach (string queue in (string[])[Queue, ErrorQueue])
        {
            await _channel.QueueDeclareAsync(
                queue, durable: true, exclusive: false, autoDelete: false,
                new Dictionary<string, object?> { ["x-queue-type"] = "quorum" });
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _channel.DisposeAsync();
        await _link.DisposeAsync();
        await _broker.DisposeAsync();
    }

    /// <summary>The steps share one broker, because its start takes most of the time.</summary>
    [Fact]
    public async Task The_outage_is_awaited_the_parked_message_moves_back_and_the_crashes_count_on()
    {
        foreach (string engine in (string[])[StoredServer.PostgreSql, StoredServer.MariaDb])
        {
            ServerArchive archive = new(ServerArchive.Sixth, engine);
            await using StoredServer server = await StoredServer.StartAsync(archive);
            IPEndPoint address = new(IPAddress.Parse(archive.Host), archive.Port);

            await RequeueParkedAsync();
            await WaitsForStockAsync(server, address);
            await ParksAfterTwoMoreCrashesAsync(server, address);
        }
    }

    private static Task<CcrRuntime> StartAsync(StoredServer server, TcpProxy orders, TcpProxy stock, ILoggerFactory log)
    {
        return CcrRuntime.StartAsync(ccr => Add(Add(ccr, "orders", orders), "stock", stock)
            .UseName("mail").UseLoggerFactory(log).AddInbox("orders"));

        CcrBuilder Add(CcrBuilder ccr, string name, TcpProxy proxy)
        {
            string text = $"{server.TextOf(name)};Host=127.0.0.1;Port={proxy.Port}";
            return server.IsPostgreSql ? ccr.AddPostgreSql(name, text) : ccr.AddMariaDb(name, text);
        }
    }

    /// <summary>The options name another queue, so only the header ccr-queue leads to the right one.</summary>
    private async Task RequeueParkedAsync()
    {
        string file = Path.Combine(AppContext.BaseDirectory, ServerArchive.Sixth, "broker.json");
        JsonNode stored = JsonNode.Parse(await File.ReadAllTextAsync(file))!;
        await StoredConsumerTests.PublishAsync(_channel, stored[0]!, ErrorQueue);

        Assert.Equal(
            1, await RabbitMqConsumer.RequeueParkedAsync(new(_broker.Address, "other") { ErrorQueue = ErrorQueue }));
    }

    /// <summary>The handler uses no database, so only the stored note can make the consumer wait.</summary>
    private async Task WaitsForStockAsync(StoredServer server, IPEndPoint address)
    {
        using TcpProxy orders = new(address), stock = new(address);
        using LoggerFactory log = new();
        await using CcrRuntime ccr = await StartAsync(server, orders, stock, log);
        ConcurrentQueue<ReceivedMessage> handled = [];
        await using RabbitMqConsumer consumer = new(ccr, new(_broker.Address, Queue), (message, _) =>
        {
            handled.Enqueue(message);
            return Task.CompletedTask;
        });
        stock.Shut();

        await consumer.StartAsync(CancellationToken.None);

        await Until.TrueAsync(
            async () => !handled.IsEmpty || (await consumer.CheckHealthAsync(new())).Description?
                .Contains("database stock", StringComparison.Ordinal) == true,
            "the consumer waits for stock", 120_000);
        Assert.Empty(handled);
        stock.Open();
        await Until.TrueAsync(() => !handled.IsEmpty, "the message is handled", 120_000);
        ReceivedMessage first = Assert.Single(handled);
        Assert.Equal(
            ("parked", "shop", "order.placed", "東京", "body of parked"),
            (first.Id, first.Exchange, first.RoutingKey, first.Headers["city"],
                Encoding.UTF8.GetString(first.Body.Span)));
    }

    /// <summary>A consumer that stops while its inbox is down leaves the same note as a crash.</summary>
    private async Task ParksAfterTwoMoreCrashesAsync(StoredServer server, IPEndPoint address)
    {
        await _channel.BasicPublishAsync("", Queue, true, new BasicProperties { MessageId = "poison" }, new byte[1]);
        await using (IChannel lost = await _link.CreateChannelAsync())
        {
            Assert.NotNull(await lost.BasicGetAsync(Queue, autoAck: false));
            await lost.CloseAsync();
        }

        using LogRecorder seen = new(LogLevel.Warning);
        using LoggerFactory log = new([seen]);
        BasicGetResult? parked = null;
        for (int starts = 0; parked is null && starts < 3; starts++)
        {
            using TcpProxy orders = new(address), stock = new(address);
            await using CcrRuntime ccr = await StartAsync(server, orders, stock, log);
            await using RabbitMqConsumer consumer = new(ccr, new(_broker.Address, Queue), (_, cancel) =>
            {
                orders.Shut();
                return Task.Delay(Timeout.Infinite, cancel);
            });
            await consumer.StartAsync(CancellationToken.None);
            await Until.TrueAsync(
                async () => orders.Refuses || (parked = await _channel.BasicGetAsync(ErrorQueue, true)) is not null,
                "the message is handled or parked", 120_000);
            await consumer.StopAsync(new CancellationToken(canceled: parked is null));
        }

        Assert.Equal(
            ["2", "3", "4"],
            seen.Records.Where(one => one.Id == MessageCrashed).Select(one => one.GetStructuredStateValue("Crashes")));
        Assert.Equal("poison", parked?.BasicProperties.MessageId);

        // The note "parked" stays, so that nobody runs the copy that was made at the message's first return.
        Assert.Empty(await server.ReadAsync(
            $"SELECT id FROM {server.Prefix}inbox WHERE consumer <> '{Queue}' AND id <> 'parked'"));
    }
}
