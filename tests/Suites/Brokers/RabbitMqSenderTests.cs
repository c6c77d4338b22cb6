using System.Text;
using Ccr.Demo.Messages;
using Ccr.Messaging;
using RabbitMQ.Client;

namespace Ccr.Brokers.Tests;

/// <summary>The sender against a real broker.</summary>
[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class RabbitMqSenderTests(SharedBroker shared)
{
    [Fact]
    public async Task A_message_is_persistent_and_keeps_its_ID_and_headers()
    {
        RabbitMqBroker broker = await shared.GetAsync();
        await Queues.CreateAsync(broker.Address, "kept");
        await using RabbitMqSender sender = new(broker.Address);
        OutboxMessage message = new("kept", "{}"u8.ToArray())
        {
            Headers = new Dictionary<string, string> { ["traceparent"] = "00-ä", ["content-type"] = "text/json" },
        };

        Assert.Empty(await sender.SendAsync([message], CancellationToken.None));

        BasicGetResult got = Assert.Single(await TakeAsync(broker, "kept"));
        IReadOnlyBasicProperties has = got.BasicProperties;
        Assert.Equal((message.Id, true, "text/json"), (has.MessageId, has.Persistent, has.ContentType));
        Assert.Equal("00-ä", Encoding.UTF8.GetString((byte[])has.Headers!["traceparent"]!));
        Assert.Equal("{}", Encoding.UTF8.GetString(got.Body.Span));
    }

    [Fact]
    public async Task Only_the_messages_that_the_broker_does_not_take_are_rejected()
    {
        RabbitMqBroker broker = await shared.GetAsync();
        await Queues.CreateAsync(broker.Address, "good");
        await using (IConnection connection = await Queues.ConnectAsync(broker.Address))
        {
            await (await connection.CreateChannelAsync()).QueueDeclareAsync("full", true, false, false,
                new Dictionary<string, object?> { ["x-max-length"] = 0, ["x-overflow"] = "reject-publish" });
        }

        await using RabbitMqSender sender = new(broker.Address);
        OutboxMessage[] good = [.. Enumerable.Range(0, 6).Select(_ => new OutboxMessage("good", new byte[1]))];
        OutboxMessage[] bad =
        [
            new("nowhere", new byte[1]), new("full", new byte[1]), new("good", new byte[SharedBroker.MessageMax + 1]),
            new("good", new byte[1]) { Headers = new Dictionary<string, string> { [new string('x', 256)] = "" } },
        ];

        IReadOnlyList<RejectedMessage> rejected =
            await sender.SendAsync([.. good[..3], .. bad, .. good[3..]], CancellationToken.None);

        Assert.Equal(bad, rejected.Select(one => one.Message));
        Assert.Equal(
            good.Select(one => one.Id).ToHashSet(),
            (await TakeAsync(broker, "good")).Select(one => one.BasicProperties.MessageId!).ToHashSet());
    }

    [Fact]
    public async Task A_missing_exchange_fails_the_batch_until_it_exists()
    {
        RabbitMqBroker broker = await shared.GetAsync();
        await Queues.CreateAsync(broker.Address, "bound");
        await using RabbitMqSender sender = new(broker.Address) { Exchange = "sales" };
        OutboxMessage[] batch = [new("sold", new byte[1])];
        await Assert.ThrowsAnyAsync<IOException>(() => sender.SendAsync(batch, CancellationToken.None));

        await using IConnection connection = await Queues.ConnectAsync(broker.Address);
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.ExchangeDeclareAsync("sales", ExchangeType.Direct, durable: true);
        await channel.QueueBindAsync("bound", "sales", "sold");

        Assert.Empty(await sender.SendAsync(batch, CancellationToken.None));
        Assert.Single(await TakeAsync(broker, "bound"));
    }

    private static async Task<List<BasicGetResult>> TakeAsync(RabbitMqBroker broker, string queue)
    {
        await using IConnection connection = await Queues.ConnectAsync(broker.Address);
        await using IChannel channel = await connection.CreateChannelAsync();
        List<BasicGetResult> all = [];
        while (await channel.BasicGetAsync(queue, autoAck: true) is { } next)
        {
            all.Add(next);
        }

        return all;
    }
}
