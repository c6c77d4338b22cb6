using Ccr.Demo.Messages;
using Ccr.Messaging;
using RabbitMQ.Client;

namespace Ccr.Brokers.Tests;

/// <summary>Parked messages go back with one call.</summary>
[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class RequeueTests(SharedBroker shared) : ConsumerShop(shared)
{
    private RabbitMqConsumerOptions Options => new(Broker.Address, Queue) { AttemptsMax = 1 };

    [Fact]
    public async Task A_message_returns_to_the_queue_that_has_parked_it()
    {
        await ParkAsync(3);
        await ConsumeAsync();

        int moved = await RabbitMqConsumer.RequeueParkedAsync(new(Broker.Address, "other") { ErrorQueue = ErrorQueue });

        await UntilSoldAsync(3);
        Assert.Equal((3, "1 2 3"), (moved, await SoldAsync()));
    }

    [Fact]
    public async Task More_refused_calls_than_the_delivery_limit_of_the_error_queue_lose_no_message()
    {
        await Queues.CreateAsync(Broker.Address, ErrorQueue);
        await ParkAsync(1);
        await using IChannel channel = await Connection.CreateChannelAsync();
        await channel.QueueDeleteAsync(Queue);
        for (int call = 0; call < 25; call++)
        {
            await Assert.ThrowsAsync<IOException>(() => RabbitMqConsumer.RequeueParkedAsync(Options));
            await UntilAsync(async () => (await LookAtAsync(ErrorQueue)).MessageCount == 1);
        }

        await Queues.CreateAsync(Broker.Address, Queue);

        Assert.Equal(1, await RabbitMqConsumer.RequeueParkedAsync(Options));
    }

    [Fact]
    public async Task A_call_during_an_alarm_fetches_no_message()
    {
        await ParkAsync(1);
        await Broker.ControlAsync("set_vm_memory_high_watermark", "0");
        try
        {
            IOException error =
                await Assert.ThrowsAsync<IOException>(() => RabbitMqConsumer.RequeueParkedAsync(Options));
            Assert.Contains("alarm", error.Message, StringComparison.Ordinal);
        }
        finally
        {
            await Broker.ControlAsync("set_vm_memory_high_watermark", "0.6");
        }

        await using IChannel channel = await Connection.CreateChannelAsync();
        Assert.False((await channel.BasicGetAsync(ErrorQueue, autoAck: true))!.Redelivered);
    }

    private async Task ParkAsync(int count)
    {
        await PublishAsync(Ids(count));
        await using RabbitMqConsumer failing = await ConsumeAsync(Options, (_, _) => throw new FormatException());
        await UntilLoggedAsync(1613, count);
    }
}
