using Ccr.LibraryWorker.Brokers;
using Ccr.Messaging;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RabbitMQ.Client;

namespace Ccr.Brokers.Tests;

/// <summary>Returns to the queue lose no message, also under the lowest safe delivery limit.</summary>
[Collection(nameof(SharedBroker))]
[Trait("Category", "Long")]
public sealed class DeliveryLimitTests(SharedBroker shared) : ConsumerShop(shared)
{
    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task Clean_stops_return_no_message(int concurrency)
    {
        await LimitAsync(1);
        await PublishAsync(Ids(30));
        for (int start = 0; start < 4; start++)
        {
            TaskCompletionSource entered = new(TaskCreationOptions.RunContinuationsAsynchronously), release = new();
            RabbitMqConsumer consumer = await ConsumeAsync(
                new(Broker.Address, Queue) { Concurrency = concurrency }, async (message, _) =>
                {
                    entered.TrySetResult();
                    await release.Task;
                    await SellAsync(message);
                });
            await entered.Task;
            Task stop = consumer.StopAsync(default);
            release.SetResult();
            await stop;
        }

        string[] sold = (await SoldAsync()).Split(' ');
        await using IChannel channel = await Connection.CreateChannelAsync();
        foreach (string id in Ids(30).Except(sold))
        {
            BasicGetResult? got = await channel.BasicGetAsync(Queue, autoAck: true);
            Assert.Equal((id, false), (got?.BasicProperties.MessageId, got?.Redelivered));
        }

        Assert.InRange(sold.Length, 4, 4 * concurrency);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task Stops_at_any_moment_lose_nothing_and_keep_the_order(int concurrency)
    {
        await LimitAsync(1);

        await AssertStopsLoseNothingAsync(new RabbitQueue(Broker.Address, Queue), concurrency);
    }

    [Theory]
    [InlineData(1, "2 3 1")]
    [InlineData(2, "2 3 1")]
    [InlineData(20, "1 2 3")]
    public async Task A_message_that_keeps_returning_holds_its_place_until_the_broker_drops_it(int limit, string order)
    {
        await LimitAsync(limit);
        await PublishAsync(Ids(3));
        for (int start = 0; start < 3; start++)
        {
            await ReturnAsync();
        }

        Assert.Equal(limit == 1 ? [] : ["1"], Seen.Values(Copied, "MessageId"));
        await ConsumeAsync();

        await UntilSoldAsync(3);
        Assert.Equal(order, await SoldAsync());
    }

    [Fact]
    public async Task The_copy_of_a_parked_message_runs_nowhere_until_that_is_requeued()
    {
        RabbitMqConsumerOptions options = new(Broker.Address, Queue) { AttemptsMax = 1 };
        await PublishAsync(Ids(2));
        await ReturnAsync();
        TaskCompletionSource second = new(TaskCreationOptions.RunContinuationsAsynchronously);
        RabbitMqConsumer first = await ConsumeAsync(options, (message, cancel) =>
            message.Id == "2" && second.TrySetResult()
                ? Task.Delay(Timeout.Infinite, cancel)
                : throw new FormatException());
        await second.Task;
        await first.StopAsync(new CancellationToken(canceled: true));

        await ConsumeAsync(options);
        await UntilAsync(async () => (await LookAtAsync(ErrorQueue)).MessageCount == 2 && await SoldAsync() == "2");

        await RabbitMqConsumer.RequeueParkedAsync(options);
        await UntilSoldAsync(2);
    }

    [Fact]
    public async Task A_full_queue_loses_no_message()
    {
        await ReplaceQueueAsync(Queue, new()
        {
            ["x-queue-type"] = "quorum",
            ["x-delivery-limit"] = 1,
            ["x-max-length"] = 2,
            ["x-overflow"] = "reject-publish",
        });
        await PublishAsync("1");
        int count = 1;
        await ReturnAsync(async () =>
        {
            while (await Record.ExceptionAsync(() => PublishAsync($"{count + 1}")) is null)
            {
                count++;
            }
        });
        await ReturnAsync();

        await ConsumeAsync();
        await UntilAsync(async () => (await SoldAsync()).Split(' ').Contains($"{count}"));
        await RabbitMqConsumer.RequeueParkedAsync(new(Broker.Address, Queue));
        await UntilSoldAsync(count);
        Assert.Equal(Ids(count), (await SoldAsync()).Split(' ').OrderBy(int.Parse));
    }

    [Fact]
    public async Task A_stream_is_refused_before_its_first_message()
    {
        await ReplaceQueueAsync(Queue, new() { ["x-queue-type"] = "stream" });
        RabbitMqConsumer consumer = await ConsumeAsync();

        await UntilAsync(async () => await consumer.CheckHealthAsync(new())
            is { Status: HealthStatus.Degraded, Description: { } why } && why.Contains("is a stream"));

        await ReplaceQueueAsync(Queue, new() { ["x-queue-type"] = "classic" });
        await PublishAsync(Ids(3));
        await UntilSoldAsync(3);
    }

    /// <summary>Takes the first message, and lets it go back to the queue.</summary>
    [Theory]
    [InlineData("quorum", 1)]
    [InlineData("classic", null)]
    public async Task A_message_that_ends_the_process_is_parked_alone_after_five_crashes(string type, int? limit)
    {
        Dictionary<string, object?> arguments = new() { ["x-queue-type"] = type };
        _ = limit is null || arguments.TryAdd("x-delivery-limit", limit);
        await ReplaceQueueAsync(Queue, arguments);

        await AssertPoisonIsParkedAloneAsync(new RabbitQueue(Broker.Address, Queue));
    }

    private async Task ReturnAsync(Func<Task>? meanwhile = null)
    {
        TaskCompletionSource entered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        RabbitMqConsumer consumer = await ConsumeAsync(handle: (_, cancel) =>
        {
            entered.TrySetResult();
            return Task.Delay(Timeout.Infinite, cancel);
        });
        await entered.Task;
        await (meanwhile?.Invoke() ?? Task.CompletedTask);
        await consumer.StopAsync(new CancellationToken(canceled: true));
    }

    private Task LimitAsync(int limit) =>
        ReplaceQueueAsync(Queue, new() { ["x-queue-type"] = "quorum", ["x-delivery-limit"] = limit });
}
