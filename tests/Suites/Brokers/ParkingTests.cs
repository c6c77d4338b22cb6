using System.Globalization;
using Ccr.Messaging;
using RabbitMQ.Client;

namespace Ccr.Brokers.Tests;

/// <summary>A message that is hard to park is not lost, and does not stop the others.</summary>
[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class ParkingTests(SharedBroker shared) : ConsumerShop(shared)
{
    [Theory]
    [InlineData(0, false)]
    [InlineData(1_500, true)]
    public async Task Headers_that_fill_a_frame_are_parked_and_moved_back_whole(int freeBytes, bool hasReason)
    {
        Dictionary<string, object?> headers = new() { ["large"] = "" };
        BasicProperties properties = new() { MessageId = "1", Type = new('t', 255), Headers = headers };
        int size = (int)Connection.FrameMax - 12 - ((IAmqpHeader)properties).GetRequiredBufferSize() - freeBytes;
        headers["large"] = new string('x', size);
        await using IChannel channel = await Connection.CreateChannelAsync();
        await channel.BasicPublishAsync("", Queue, true, properties, new byte[1]);
        await UntilAsync(async () => (await LookAtAsync(Queue)).MessageCount == 1);
        await PublishAsync("2");
        List<ReceivedMessage> seen = [];
        RabbitMqConsumerOptions options = new(Broker.Address, Queue) { AttemptsMax = 1 };

        await ConsumeAsync(options, (message, _) =>
        {
            seen.Add(message);
            return seen.Count == 1 ? throw new FormatException(new string('ö', 3_000)) : SellAsync(message);
        });

        await UntilSoldAsync(1);
        BasicGetResult parked = (await channel.BasicGetAsync(ErrorQueue, autoAck: false))!;
        Assert.Equal(hasReason, parked.BasicProperties.Headers!.ContainsKey("ccr-error"));
        await channel.CloseAsync();
        await UntilAsync(async () => await RabbitMqConsumer.RequeueParkedAsync(options) == 1);
        await UntilSoldAsync(2);
        Assert.Equal(["1", "2", "1"], seen.Select(one => one.Id));
        Assert.Equal((size, properties.Type), (seen[2].Headers["large"].Length, seen[2].Properties.Type));
    }

    [Theory]
    [InlineData(1, "quorum", "set_vm_memory_high_watermark", "0", "0.6")]
    [InlineData(4, "classic", "set_disk_free_limit", "1000000GB", "50MB")]
    public async Task An_alarm_delays_only_the_bad_messages_and_is_named(
        int concurrency, string type, string command, string raised, string usual)
    {
        await ReplaceQueueAsync(Queue, new() { ["x-queue-type"] = type, ["x-single-active-consumer"] = true });
        await PublishAsync(Ids(60));
        await Broker.ControlAsync(command, raised);
        RabbitMqConsumer consumer;
        try
        {
            consumer = await ConsumeAsync(
                new(Broker.Address, Queue) { Concurrency = concurrency, AttemptsMax = 1 },
                (message, _) => int.Parse(message.Id, CultureInfo.InvariantCulture) % 2 == 1
                    ? throw new FormatException()
                    : SellAsync(message));

            await UntilSoldAsync(30);
            Assert.Contains("alarm", (await consumer.CheckHealthAsync(new())).Description, StringComparison.Ordinal);
        }
        finally
        {
            await Broker.ControlAsync(command, usual);
        }

        await UntilLoggedAsync(Parked, 30);
        await consumer.StopAsync(default);
        Assert.Equal(0u, (await LookAtAsync(Queue)).MessageCount);
        Assert.Equal(30u, (await LookAtAsync(ErrorQueue)).MessageCount);
    }
}
