using Ccr.Messaging;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RabbitMQ.Client;

namespace Ccr.Brokers.Tests;

/// <summary>What the consumer does only with RabbitMQ. The directory Contract has the rest.</summary>
[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class RabbitMqConsumerTests(SharedBroker shared) : ConsumerShop(shared)
{
    [Fact]
    public async Task A_message_without_an_ID_is_parked_and_the_broker_logs_no_error()
    {
        RabbitMqConsumer consumer = await ConsumeAsync();
        await UntilAsync(async () => (await consumer.CheckHealthAsync(new())).Status == HealthStatus.Healthy);
        await using IChannel channel = await Connection.CreateChannelAsync(new(true, true));
        await channel.BasicPublishAsync("", Queue, true, new BasicProperties(), new byte[1]);
        await PublishAsync("1");

        await UntilSoldAsync(1);

        Assert.Equal(
            ["It has no message_id, which the inbox needs. Set that property, or IdOf."],
            Seen.Values(Parked, "Reason"));
        Assert.Equal(1u, (await LookAtAsync(ErrorQueue)).MessageCount);

        // The broker writes its log in order, and some seconds late.
        await Assert.ThrowsAnyAsync<Exception>(() => LookAtAsync($"{Queue}.missing"));
        await UntilAsync(() => Task.FromResult(ErrorsAbout($"{Queue}.missing").Any()));
        Assert.Empty(ErrorsAbout(ErrorQueue));
    }

    private IEnumerable<string> ErrorsAbout(string queue) => Broker.LogLines.Where(
        line => line.Contains("[error]", StringComparison.Ordinal) && line.Contains(queue, StringComparison.Ordinal));
}
