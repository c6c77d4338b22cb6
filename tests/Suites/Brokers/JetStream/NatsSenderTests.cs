using System.Diagnostics;
using Ccr.LibraryWorker.Brokers;
using Ccr.Messaging;
using Ccr.Nats;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Ccr.Brokers.Tests.JetStream;

/// <summary>The sender counts no message as sent that NATS has dropped or changed.</summary>
[Collection(nameof(SharedNats))]
[Needs(NatsBroker.Program)]
public sealed class NatsSenderTests(SharedNats shared)
{
    [Fact]
    public async Task A_stream_drops_a_repeated_message_but_not_its_ID_at_another_subject()
    {
        NatsQueue queue = await NewQueueAsync();
        OutboxMessage placed = new($"{queue.Destination}.placed", default) { Id = "7" };

        Assert.Empty(await queue.SendAsync(placed, placed, placed with { Destination = $"{queue.Destination}.paid" }));

        Assert.Equal(2, (await queue.UseAsync(nats => nats.GetStreamAsync(queue.Destination))).Info.State.Messages);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task What_NATS_cannot_carry_is_rejected()
    {
        NatsQueue queue = await NewQueueAsync();
        OutboxMessage good = new(queue.Destination, default);
        OutboxMessage[] bad =
        [
            With("a", "1\r\nb: 2"), With("a", "1\n"), With("a", " 1"), With("größe", "1"), With("a b", "1"),
            With("Nats-Expected-Stream", "other"), good with { Id = "1 " }, good with { Exchange = "sales" },
            good with { Destination = $"{queue.Destination}.*" }, good with { Destination = "a b" },
        ];

        List<RejectedMessage> rejected = await queue.SendAsync([.. bad, good]);

        Assert.Equal(bad, rejected.Where(one => !one.TryLater).Select(one => one.Message));
        Assert.Equal(1, await queue.CountAsync());

        OutboxMessage With(string name, string value) =>
            good with { Headers = new Dictionary<string, string> { [name] = value } };
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_full_stream_delays_a_message_and_its_size_limit_rejects_one()
    {
        NatsQueue queue = await NewQueueAsync();
        StreamConfig small = queue.Stream with { MaxMsgs = 1, MaxMsgSize = 500, Discard = StreamConfigDiscard.New };
        await queue.UseAsync(nats => nats.UpdateStreamAsync(small));
        OutboxMessage first = new(queue.Destination, default), second = new(queue.Destination, default);

        List<RejectedMessage> rejected = await queue.SendAsync(first, second, new(queue.Destination, new byte[500]));
        await queue.UseAsync(nats => nats.UpdateStreamAsync(queue.Stream));

        Assert.Equal([true, false], rejected.Select(one => one.TryLater));
        Assert.Empty(await queue.SendAsync(second));
        Assert.Equal(2, await queue.CountAsync());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Under_interest_retention_a_message_waits_for_a_consumer_of_its_subject()
    {
        NatsQueue queue = (NatsQueue)await shared.NewQueueAsync() with { Retention = StreamConfigRetention.Interest };
        await using NatsSender sender = new(queue.Broker);
        OutboxMessage[] paid = [new($"{queue.Destination}.paid.7", default)];
        Assert.True(Assert.Single(await sender.SendAsync(paid, default)).TryLater);

        await queue.UseAsync(nats => nats.CreateStreamAsync(queue.Stream));
        Assert.True(Assert.Single(await sender.SendAsync(paid, default)).TryLater);
        await AddConsumerAsync("other", "placed.*");
        Assert.True(Assert.Single(await sender.SendAsync(paid, default)).TryLater);
        Assert.Empty(await sender.SendAsync([paid[0] with { Id = "optional", Mandatory = false }], default));
        await AddConsumerAsync(NatsQueue.Consumer, "paid.*");

        Assert.Empty(await sender.SendAsync(paid, default));
        Assert.Equal(1, await queue.CountAsync());

        Task AddConsumerAsync(string name, string filter) => queue.UseAsync(nats => nats.CreateOrUpdateConsumerAsync(
            queue.Destination, new(name) { FilterSubject = $"{queue.Destination}.{filter}" }));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("{}")]
    [InlineData("thanks")]
    public async Task A_plain_subscriber_is_no_stream(string? response)
    {
        TestQueue missing = await shared.NewQueueAsync();
        await using NatsConnection other = new(new() { Url = $"{missing.Broker}" });
        await using INatsSub<byte[]> subscriber = await other.SubscribeCoreAsync<byte[]>(missing.Destination);
        await other.PingAsync();

        Task<List<RejectedMessage>> sending = missing.SendAsync(new OutboxMessage(missing.Destination, default));
        NatsMsg<byte[]> request = await subscriber.Msgs.ReadAsync();
        if (response is not null)
        {
            await request.ReplyAsync(response);
        }

        Assert.True(Assert.Single(await sending).TryLater);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_user_needs_only_to_publish_and_the_errors_name_a_wrong_login_and_a_missing_permission()
    {
        await using NatsBroker server = await NatsBroker.StartNewAsync(
            "authorization { users = [ { user: admin, password: a },",
            "{ user: shop, password: s3cret, permissions: { publish: [orders] } } ] }");
        NatsQueue queue = new(As("admin", "a"), "orders");
        await queue.ProvideAsync();
        OutboxMessage allowed = new("orders", default), denied = new("orders.other", default);

        List<RejectedMessage> rejected =
            await (queue with { Broker = As("shop", "s3cret") }).SendAsync(allowed, denied);
        IOException login = await Assert.ThrowsAsync<IOException>(
            () => (queue with { Broker = As("shop", "wr0ng") }).SendAsync(allowed));

        Assert.Equal((denied, true), (Assert.Single(rejected).Message, rejected[0].TryLater));
        Assert.Equal(1, await queue.CountAsync());
        Assert.Contains("Permissions Violation", rejected[0].Reason, StringComparison.Ordinal);
        Assert.Contains("Authorization Violation", login.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("wr0ng", $"{login}", StringComparison.Ordinal);

        Uri As(string user, string password) =>
            new UriBuilder(server.Address) { UserName = user, Password = password }.Uri;
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_silent_server_is_an_outage()
    {
        NatsQueue queue = await NewQueueAsync();
        using TcpProxy gate = new(queue.Broker.Port);
        await using NatsSender sender = new(queue.Through(gate.Port).Broker);
        Assert.Empty(await sender.SendAsync([new(queue.Destination, default)], default));

        gate.BlocksResponses = true;

        await Assert.ThrowsAsync<IOException>(() => sender.SendAsync([new(queue.Destination, default)], default));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Options_become_headers_and_the_trace_survives_the_clients_own_span()
    {
        const string Trace = "0123456789abcdef0123456789abcdef";
        using ActivityListener listener = new()
        {
            ShouldListenTo = source => source.Name == "NATS.Net",
            Sample = (ref _) => ActivitySamplingResult.AllDataAndRecorded,
        };
        NatsQueue queue = await NewQueueAsync();
        ActivitySource.AddActivityListener(listener);

        Assert.Empty(await queue.SendAsync(new OutboxMessage(queue.Destination, default)
        {
            CorrelationId = "c",
            ReplyTo = "r",
            Type = "t",
            Headers = new Dictionary<string, string> { ["traceparent"] = $"00-{Trace}-0123456789abcdef-01" },
        }));

        NatsHeaders has = (await queue.UseAsync(async nats =>
            await (await nats.GetConsumerAsync(queue.Destination, NatsQueue.Consumer)).NextAsync<byte[]>()))!.Headers!;
        Assert.Equal("c r t", $"{has["ccr-correlation-id"]} {has["ccr-reply-to"]} {has["ccr-type"]}");
        Assert.StartsWith($"00-{Trace}-", has["traceparent"], StringComparison.Ordinal);
    }

    private async Task<NatsQueue> NewQueueAsync()
    {
        TestQueue queue = await shared.NewQueueAsync();
        await queue.ProvideAsync();
        return (NatsQueue)queue;
    }
}
