using System.Collections.Concurrent;
using Ccr.Brokers.Tests.Contract;
using Ccr.LibraryWorker.Brokers;
using NATS.Client.Core;
using NATS.Client.JetStream.Models;

namespace Ccr.Brokers.Tests.JetStream;

/// <summary>What the consumer does only with NATS. The directory Contract has what it does with any broker.</summary>
[Collection(nameof(SharedNats))]
[Trait("Category", "Long")]
[Needs(NatsBroker.Program)]
public sealed class NatsConsumerTests(SharedNats shared) : QueueShop(shared)
{
    private NatsQueue Nats => (NatsQueue)Queue;

    [Fact]
    public async Task A_message_is_not_redelivered_during_a_slow_handler_or_an_outage()
    {
        await ConsumeAsync(new() { Concurrency = 2 }, async (message, cancel) =>
        {
            await Task.Delay(message.Id == "1" ? 2 * SharedNats.AckWait : TimeSpan.Zero, cancel);
            await SellAsync(message);
        });
        await PublishAsync("1");
        await UntilSoldAsync(1);
        Assert.Empty(Seen.Values(Waits, "Reason"));

        Gate.Shut();
        await PublishAsync("2");
        await UntilLoggedAsync(Waits);
        await Task.Delay(2 * SharedNats.AckWait);
        Gate.Open();

        await UntilSoldAsync(2);
        Assert.Equal(2u, (await Nats.LookAsync()).Delivered.ConsumerSeq);
    }

    [Fact]
    public async Task A_long_outage_and_an_abort_return_a_message_before_its_AckWait()
    {
        Queue = Nats with { AckWait = TimeSpan.FromHours(1) };
        TaskCompletionSource entered = new();
        TestConsumer consumer = await ConsumeAsync(new() { Concurrency = 2 }, (_, cancel) =>
        {
            entered.TrySetResult();
            return Task.Delay(Timeout.Infinite, cancel);
        });
        await UntilAsync(async () => await consumer.HealthAsync() == TestConsumer.Healthy);
        Gate.Shut();
        await PublishAsync("1");

        // As a replica that is not cut off would.
        await Nats.UseAsync(async nats =>
        {
            await UntilLoggedAsync(Waits);
            var got = await (await nats.GetConsumerAsync(Queue.Destination, NatsQueue.Consumer)).NextAsync<byte[]>();
            await got!.NakAsync(new() { DoubleAck = true });
            return got;
        });
        Gate.Open();
        await entered.Task;
        await consumer.AbortAsync();
        await ConsumeAsync(new() { Concurrency = 2 });

        await UntilSoldAsync(1);
    }

    [Fact]
    public async Task The_order_holds_among_replicas_and_after_a_lost_connection()
    {
        TaskCompletionSource entered = new(), release = new();
        using TcpProxy gate = new(Queue.Broker.Port);
        await PublishAsync(Ids(20));
        await StartAsync(Queue.Through(gate.Port), new(), async (_, _) =>
        {
            entered.TrySetResult();
            await release.Task;
            throw new FormatException();
        });
        await entered.Task;
        await StartAsync(Queue);
        await StartAsync(Queue);

        gate.Shut();
        await UntilLoggedAsync(Waits);
        release.SetResult();

        await UntilSoldAsync(20);
        Assert.Equal(string.Join(' ', Ids(20)), await SoldAsync());
    }

    [Theory]
    [InlineData("MaxAckPending")]
    [InlineData("MaxDeliver")]
    [InlineData("AckPolicy")]
    [InlineData("HeadersOnly")]
    [InlineData("InactiveThreshold")]
    [InlineData("push")]
    public async Task An_unsafe_consumer_is_refused_before_its_first_message(string setting)
    {
        ConsumerConfig safe = new(NatsQueue.Consumer) { MaxAckPending = 1 };
        await Nats.UseAsync(nats => nats.DeleteConsumerAsync(Queue.Destination, NatsQueue.Consumer));
        await SetAsync(setting switch
        {
            "MaxAckPending" => new(NatsQueue.Consumer),
            "MaxDeliver" => safe with { MaxDeliver = 100 },
            "AckPolicy" => safe with { AckPolicy = ConsumerConfigAckPolicy.All },
            "HeadersOnly" => safe with { HeadersOnly = true },
            "InactiveThreshold" => safe with { InactiveThreshold = TimeSpan.FromHours(1) },
            _ => safe with { DeliverSubject = "pushed" },
        });
        await PublishAsync("1");

        TestConsumer consumer = await StartAsync(Queue);

        await UntilLoggedAsync(Waits);
        Assert.Contains(setting, await consumer.HealthAsync(), StringComparison.Ordinal);
        Assert.Equal(0u, (await Nats.LookAsync()).Delivered.ConsumerSeq);
    }

    [Fact]
    public async Task A_later_limit_of_deliveries_stops_the_consumer_until_it_is_lifted()
    {
        TestConsumer consumer = await ConsumeAsync();
        await UntilAsync(async () => await consumer.HealthAsync() == TestConsumer.Healthy);

        await SetAsync(new(NatsQueue.Consumer) { MaxAckPending = 1, MaxDeliver = 1 });

        await UntilAsync(async () => (await consumer.HealthAsync()).Contains("MaxDeliver", StringComparison.Ordinal));
        await Queue.ProvideAsync();
        await PublishAsync("1");
        await UntilSoldAsync(1);
    }

    [Fact]
    public async Task A_message_without_an_ID_keeps_its_place_as_one_and_a_new_stream_repeats_none()
    {
        await PublishPlainAsync([1]);
        await ParkAsync(1);
        await Queue.DeleteAsync();
        await Queue.ProvideAsync();
        await PublishPlainAsync([2]);
        ConcurrentDictionary<byte, string> ids = [];

        await ConsumeAsync(new(), (message, _) =>
        {
            ids[message.Body.Span[0]] = message.Id;
            return SellAsync("stock", message.Body.Span[0]);
        });
        await Queue.RequeueAsync();

        await UntilSoldAsync(2);
        Assert.Equal([ids[1]], Seen.Values(Parked, "MessageId"));
    }

    /// <summary>The first requeue is within the stream's duplicate window, and so is the second parking.</summary>
    [Theory]
    [InlineData(StreamConfigRetention.Limits)]
    [InlineData(StreamConfigRetention.Interest)]
    [InlineData(StreamConfigRetention.Workqueue)]
    public async Task A_message_of_the_largest_size_is_parked_and_requeued_whole_and_only_for_its_consumer(
        StreamConfigRetention retention)
    {
        await Queue.DeleteAsync();
        Queue = Nats with { Retention = retention };
        await Queue.ProvideAsync();
        NatsHeaders headers = new() { ["Nats-Msg-Id"] = "1", ["Nats-Expected-Stream"] = Queue.Destination };
        byte[] body = new byte[(1024 * 1024) - headers.GetBytesLength()];
        await PublishPlainAsync(body, headers);
        ConcurrentQueue<TestMessage> seen = [];
        TestConsumer consumer = await ConsumeAsync(new() { AttemptsMax = 1 }, (message, _) =>
        {
            seen.Enqueue(message);
            return seen.Count <= 2 ? throw new FormatException() : SellAsync(message);
        });

        for (int parked = 1; parked <= 2; parked++)
        {
            await UntilLoggedAsync(Parked, parked);
            Assert.Equal(1, await Queue.RequeueAsync());
        }

        await UntilSoldAsync(1);
        await UntilAsync(async () => await consumer.HealthAsync() == TestConsumer.Healthy);
        Assert.All(seen, one => Assert.Equal(
            (body.Length, Queue.Destination, Queue.Destination),
            (one.Body.Length, one.Destination, one.Headers["Nats-Expected-Stream"])));
        Assert.Equal(1u, (await Nats.UseAsync(nats => nats.GetStreamAsync(Queue.Destination))).Info.State.LastSeq);
    }

    [Fact]
    public async Task An_error_stream_that_would_drop_messages_is_refused_and_a_full_one_delays_them()
    {
        StreamConfig errors = new(Queue.ErrorQueue, [$"ccr-error-1.{Queue.Name}.>"])
        {
            Retention = StreamConfigRetention.Workqueue,
            MaxMsgs = 1,
        };
        await Nats.UseAsync(nats => nats.CreateStreamAsync(errors));
        await PublishAsync("a", "b", "1");
        TestConsumer consumer = await ConsumeAsync(new() { AttemptsMax = 1 });
        await UntilSaysAsync("cannot keep parked messages");

        await Nats.UseAsync(nats => nats.UpdateStreamAsync(errors with { Discard = StreamConfigDiscard.New }));
        await UntilSaysAsync("cannot be moved");
        await Nats.UseAsync(nats => nats.UpdateStreamAsync(errors with { MaxMsgs = -1 }));

        await UntilSoldAsync(1);
        Assert.Equal(["a", "b"], (await Queue.ParkedAsync()).Select(one => one.Body));

        Task UntilSaysAsync(string words) =>
            UntilAsync(async () => (await consumer.HealthAsync()).Contains(words, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_parked_message_of_format_1_is_read()
    {
        ConcurrentQueue<string> seen = [];
        TestConsumer consumer = await ConsumeAsync(new(), (message, _) =>
        {
            seen.Enqueue($"{message.Id} at {message.Destination}");
            return SellAsync("1");
        });
        await UntilAsync(async () => await consumer.HealthAsync() == TestConsumer.Healthy);
        string subject = $"ccr-error-1.{Queue.Name}.parked.7-1799552631818.orders.placed";
        await Nats.UseAsync(
            nats => nats.PublishAsync(subject, "", headers: new() { ["Ccr1-Msg-Id"] = "orders.placed a" }));
        await Nats.UseAsync(nats => nats.PublishAsync(subject, ""));

        Assert.Equal(2, await Queue.RequeueAsync());

        await UntilSoldAsync(2);
        Assert.Equal(["a at orders.placed", $"{Queue.Destination}:7-1799552631818 at orders.placed"], seen);
    }

    [Fact]
    public async Task A_silent_server_is_noticed()
    {
        using TcpProxy gate = new(Queue.Broker.Port);
        TestConsumer consumer = await StartAsync(Queue.Through(gate.Port));
        await UntilAsync(async () => await consumer.HealthAsync() == TestConsumer.Healthy);

        (gate.BlocksRequests, gate.BlocksResponses) = (true, true);
        await UntilLoggedAsync(Waits);
        gate.Heal();
        await PublishAsync("1");

        await UntilSoldAsync(1);
    }

    private Task SetAsync(ConsumerConfig config) =>
        Nats.UseAsync(nats => nats.CreateOrUpdateConsumerAsync(Queue.Destination, config));

    private async Task PublishPlainAsync(byte[] body, NatsHeaders? headers = null) =>
        Assert.Null((await Nats.UseAsync(nats => nats.PublishAsync(Queue.Destination, body, headers: headers))).Error);
}
