using System.Collections.Concurrent;
using System.Diagnostics;
using Ccr.LibraryWorker.Brokers;
using Ccr.Messaging;

namespace Ccr.Brokers.Tests.Contract;

/// <summary>A message gets from the sender to the handler whole and once, through stops and the error queue.</summary>
public abstract class DeliveryContract(IQueueSource source) : QueueShop(source)
{
    [Fact]
    public async Task A_message_keeps_its_ID_its_body_its_headers_and_its_trace_also_when_it_is_requeued()
    {
        const string Trace = "0123456789abcdef0123456789abcdef";
        OutboxMessage sent = new(Queue.Destination, (byte[])[0, 255, 13, 10])
        {
            Id = "注文 1",
            Headers = new Dictionary<string, string>
            {
                ["traceparent"] = $"00-{Trace}-0123456789abcdef-01",
                ["city"] = "東京",
                ["City"] = "Köln",
            },
        };
        ConcurrentQueue<(TestMessage Message, string Trace)> seen = [];
        await ConsumeAsync(new() { AttemptsMax = 1 }, (message, _) =>
        {
            seen.Enqueue((message, $"{Activity.Current?.TraceId}"));
            return seen.Count == 1 ? throw new FormatException("Nö\nNein") : SellAsync("1");
        });

        Assert.Empty(await Queue.SendAsync(sent));
        await UntilLoggedAsync(Parked);
        Assert.Equal("FormatException: Nö Nein.", Assert.Single(await Queue.ParkedAsync()).Reason);
        await UntilAsync(async () => await Queue.RequeueAsync() == 1);

        await UntilSoldAsync(1);
        Assert.Equal(2, seen.Count);
        Assert.All(seen, one =>
        {
            Assert.Equal((sent.Id, sent.Destination, Trace), (one.Message.Id, one.Message.Destination, one.Trace));
            Assert.Equal(sent.Body.ToArray(), one.Message.Body.ToArray());
            Assert.Equal(("東京", "Köln"), (one.Message.Headers["city"], one.Message.Headers["City"]));
            Assert.DoesNotContain("ccr-error", one.Message.Headers);
        });
    }

    [Fact]
    public async Task The_sender_tells_a_missing_queue_from_a_bad_message_and_from_an_outage()
    {
        OutboxMessage good = new(Queue.Destination, default), lost = new($"no-{Queue.Destination}", default),
            large = new(Queue.Destination, new byte[1024 * 1024]);
        using TcpProxy gate = new(Queue.Broker.Port);
        IMessageSender sender = Queue.Through(gate.Port).CreateSender();
        await using IAsyncDisposable owner = (IAsyncDisposable)sender;

        IReadOnlyList<RejectedMessage> rejected = await sender.SendAsync([lost, large], default);
        gate.Shut();
        await Assert.ThrowsAsync<IOException>(() => sender.SendAsync([good], default));
        gate.Open();

        Assert.Equal([(lost, true), (large, false)], rejected.Select(one => (one.Message, one.TryLater)));
        Assert.Empty(await sender.SendAsync([good], default));
        await UntilAsync(async () => await Queue.CountAsync() == 1);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public async Task Stops_at_any_moment_lose_nothing_and_keep_the_order(int concurrency)
    {
        await Queue.ProvideAsync(concurrency);

        await AssertStopsLoseNothingAsync(Queue, concurrency);
    }

    [Fact]
    public async Task Many_aborted_handlers_lose_no_message()
    {
        await PublishAsync("1");
        for (int start = 0; start <= 25; start++) // more than RabbitMQ's delivery limit
        {
            TaskCompletionSource<string> got = new(TaskCreationOptions.RunContinuationsAsynchronously);
            await using TestConsumer consumer = await StartAsync(Queue, new(), (message, cancel) =>
            {
                got.TrySetResult(message.Destination);
                return Task.Delay(Timeout.Infinite, cancel);
            });

            Assert.StartsWith(
                Queue.Destination, await got.Task.WaitAsync(TimeSpan.FromSeconds(30)), StringComparison.Ordinal);
            await consumer.AbortAsync();
        }
    }

    [Fact]
    public async Task More_handlers_than_a_pool_has_connections_handle_each_message_once()
    {
        const int Messages = 1_000;
        await PublishAsync([.. Ids(Messages).SelectMany(id => (string[])[id, id])]);

        TestConsumer consumer = await ConsumeAsync(new() { Concurrency = 300, AttemptsMax = 1 }, async (message, _) =>
        {
            await SellAsync("orders", 0);
            await SellAsync(message);
        });

        await UntilAsync(async () => await Queue.CountAsync() == 0
            && await Server.ScalarAsync("SELECT count(DISTINCT id) FROM sales", "stock") == $"{Messages}");
        string health = await consumer.HealthAsync();
        await consumer.StopAsync();
        Assert.Equal(($"{Messages} 0", TestConsumer.Healthy), (await RowsAsync(0), health));
    }

    [Fact]
    public async Task Calls_that_requeue_and_lose_their_connection_lose_no_message()
    {
        const int Messages = 100;
        Assert.Equal(0, await Queue.RequeueAsync());
        await PublishAsync(Ids(Messages));
        await ParkAsync(Messages);
        await ConsumeAsync();
        using TcpProxy gate = new(Queue.Broker.Port) { Delay = TimeSpan.FromMilliseconds(10) };
        for (int cut = 1; cut <= 3; cut++)
        {
            Task call = Queue.Through(gate.Port).RequeueAsync();
            await UntilAsync(async () => call.IsCompleted || (await SoldAsync()).Split(' ').Length >= 5 * cut);
            gate.Shut();
            await Task.WhenAny(call);
            gate.Open();
        }

        // The broker may notice the last cut late.
        await UntilAsync(
            async () => await Queue.RequeueAsync() == 0 && (await SoldAsync()).Split(' ').Length >= Messages);
        Assert.Equal(Ids(Messages).Order(), (await SoldAsync()).Split(' ').Order());
    }

    [Fact]
    public async Task A_call_requeues_each_message_once_and_in_its_order()
    {
        await PublishAsync(Ids(3));
        await ParkAsync(3);
        await ConsumeAsync(new() { AttemptsMax = 1 }, (_, _) => throw new FormatException());

        int moved = await Queue.RequeueAsync();

        await UntilLoggedAsync(Parked, 6);
        Assert.Equal(3, moved);
        Assert.Equal([.. Ids(3), .. Ids(3)], Seen.Values(Parked, "MessageId"));
    }
}
