using System.Data.Common;
using System.Diagnostics;
using System.Globalization;
using Ccr.Bench.Replicas;
using Ccr.Demo.Messages;
using Ccr.Messaging;
using Dapper;
using RabbitMQ.Client;

namespace Ccr.Bench.Messages;

/// <summary>What a silent destination, the hosted consumer and a long snapshot cost.</summary>
internal sealed class TroubleBenchmark : IBenchmark
{
    private const string Silent = "silent";
    private const int Pairs = 7, Clients = 8, Orders = 600;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(1);

    private int _lastId;

    public string Name => "messages-trouble";

    public string Group => "messages";

    public string Summary => "A destination that never answers, the RabbitMQ consumer, and a long snapshot";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using MessageServers servers = await MessageServers.StartAsync();
        await using RabbitMqSender rabbit = new(servers.Broker.Address);
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            builder => servers.Settings.AddDatabases(builder).AddInbox("orders")
                .AddOutbox("orders", new PartlySilentSender(rabbit)),
            cancellation);
        await using IConnection connection = await Queues.ConnectAsync(servers.Broker.Address);
        report.Add(await SilenceAsync(ccr, servers, connection));
        report.Add(await ConsumerAsync(ccr, servers.Broker.Address, rabbit, 1));
        report.Add(await ConsumerAsync(ccr, servers.Broker.Address, rabbit, Clients));
        report.Add(await SnapshotAsync(ccr, servers));
    }

    /// <summary>A turn with trouble begins with 100 messages for the silent destination.</summary>
    private static async Task<Figure> SilenceAsync(CcrRuntime ccr, MessageServers servers, IConnection connection)
    {
        MessageLoad load = new(ccr, new IChannel[Clients]);
        await load.ConsumeAsync(connection);
        await load.RateAsync(usesOutbox: true, Clients, 4 * Turn);
        PairedFigure rate = new("messages to one destination while another never answers", "a second", "without it");
        for (int pair = 0; pair < Pairs; pair++)
        {
            await rate.AddAsync(WithSilenceAsync, () => load.RateAsync(usesOutbox: true, Clients, Turn));
        }

        return rate.AtLeast(0.9)
            .RatioInRow("One destination while another never answers, against no rows for that one");

        async Task<double> WithSilenceAsync()
        {
            await SendAsync(ccr, Silent, 100, null);
            double result = await load.RateAsync(usesOutbox: true, Clients, Turn);
            await servers.Orders.ExecuteAsync($"DELETE FROM ccr.outbox WHERE destination = '{Silent}'");
            return result;
        }
    }

    private static async Task<Figure> SnapshotAsync(CcrRuntime ccr, MessageServers servers)
    {
        int count = ReplicaServers.IsQuick ? 10_000 : 100_000;
        await TimeAsync();
        double fresh = await TimeAsync();
        await using DbConnection report = await ccr.Database("orders").Source.OpenConnectionAsync();
        await report.ExecuteAsync("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM sales");
        await SendAsync(ccr, PartlySilentSender.Nowhere, 1, "hot", connection => connection.ExecuteAsync($"""
            INSERT INTO ccr.outbox (
                application, id, destination, message_key, key_hash, headers, body, action, origin, created_at)
            SELECT application, id, destination, message_key, key_hash, headers, body, action, origin, created_at
            FROM (SELECT * FROM ccr.outbox ORDER BY seq DESC LIMIT 1) last, generate_series(1, {count})
            """));
        await Until.TrueAsync(
            async () => await servers.Orders.TryQueryAsync(
                "SELECT 1 FROM ccr.outbox ORDER BY application DESC, seq DESC LIMIT 1") is [],
            "the messages are sent", 600_000);
        double late = await TimeAsync();
        return new Figure(
            $"SendAsync after {count} messages of its key, during a long snapshot", Math.Round(late), "µs",
            string.Create(CultureInfo.InvariantCulture, $"a fresh table: {fresh:F0}"), Math.Round(late / fresh, 2),
            "1.5 or less", late / fresh <= 1.5);

        async Task<double> TimeAsync()
        {
            List<double> times = [];
            while (times.Count < 201)
            {
                await ccr.RunAsync(async cancel =>
                {
                    await ccr.OpenAsync("orders", cancel);
                    long start = Stopwatch.GetTimestamp();
                    await ccr.Outbox.SendAsync(PartlySilentSender.Nowhere, default, "hot", cancel);
                    times.Add(Stopwatch.GetElapsedTime(start).TotalMicroseconds);
                });
                await Task.Delay(5);
            }

            return times.Order().ElementAt(100);
        }
    }

    private static Task SendAsync(
        CcrRuntime ccr, string destination, int count, string? key, Func<DbConnection, Task>? then = null) =>
        ccr.RunAsync(async cancel =>
        {
            for (int i = 0; i < count; i++)
            {
                await ccr.Outbox.SendAsync(destination, default, key, cancel);
            }

            await (then?.Invoke(await ccr.OpenAsync("orders", cancel)) ?? Task.CompletedTask);
        });

    /// <summary>The handwritten consumer prefetches more messages than it can run, which Ccr's does not.</summary>
    private async Task<Figure> ConsumerAsync(CcrRuntime ccr, Uri broker, RabbitMqSender rabbit, ushort concurrency)
    {
        PairedFigure rate = new(
            $"messages that the consumer handles, {concurrency} at once", "a second", "a handwritten consumer");
        await RateAsync(isHosted: true);
        await RateAsync(isHosted: false);
        for (int pair = 0; pair < Pairs; pair++)
        {
            await rate.AddAsync(() => RateAsync(isHosted: true), () => RateAsync(isHosted: false));
        }

        return rate.AtLeast(concurrency == 1 ? 0.5 : 0.8)
            .RatioInRow("The consumer, against a handwritten one that prefetches");

        async Task<double> RateAsync(bool isHosted)
        {
            await Queues.CreateAsync(broker, Queues.Orders);
            await rabbit.SendAsync(
                [.. Enumerable.Range(0, Orders).Select(_ => new OutboxMessage(Queues.Orders, MessageLoad.BodyOf(0)))],
                CancellationToken.None);
            (long start, int handled) = (0, 0);
            TaskCompletionSource<double> done = new(TaskCreationOptions.RunContinuationsAsynchronously);
            await using IConnection connection = await Queues.ConnectAsync(broker);
            await using RabbitMqConsumer consumer =
                new(ccr, new(broker, Queues.Orders) { Concurrency = concurrency }, (_, _) => WorkAsync());
            await (isHosted ? consumer.StartAsync(CancellationToken.None) : Queues.ConsumeAsync<int>(
                connection, Queues.Orders,
                (id, _) => ccr.RunAsync(async cancel =>
                    await (await ccr.Inbox.TryAddAsync(Queues.Orders, id, cancel) ? WorkAsync() : Task.CompletedTask)),
                concurrency));
            return await done.Task.WaitAsync(TimeSpan.FromMinutes(1));

            async Task WorkAsync()
            {
                Interlocked.CompareExchange(ref start, Stopwatch.GetTimestamp(), 0);
                await Worker.WriteAsync(ccr, Interlocked.Increment(ref _lastId));
                ccr.AfterCommit(() => _ = Interlocked.Increment(ref handled) == Orders
                    && done.TrySetResult(Orders / Stopwatch.GetElapsedTime(start).TotalSeconds));
            }
        }
    }

    /// <summary>RabbitMQ, with a destination that never answers, and one that drops its messages.</summary>
    private sealed class PartlySilentSender(RabbitMqSender rabbit) : IMessageSender
    {
        public const string Nowhere = "nowhere";

        public bool AcceptsConcurrentCalls => true;

        public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
            IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
        {
            string destination = messages[0].Destination;
            await Task.Delay(destination == Silent ? Timeout.Infinite : 0, cancellationToken);
            return destination == Nowhere ? [] : await rabbit.SendAsync(messages, cancellationToken);
        }
    }
}
