using System.Diagnostics;
using Ccr.Bench.Replicas;
using Ccr.Bench.TwoNode;
using Ccr.Demo.Messages;
using Ccr.Messaging;
using RabbitMQ.Client;

namespace Ccr.Bench.Messages;

/// <summary>What the outbox costs under load and when idle, and how soon it sends a dead replica's messages.</summary>
internal sealed class OutboxBenchmark : IBenchmark
{
    private const string Plain = "a transaction, then a confirmed publish";
    private const int ClientsMax = 64, Pairs = 7;

    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(1), IdleTime = TimeSpan.FromSeconds(12);

    public string Name => "messages-outbox";

    public string Group => "messages";

    public string Summary => "The outbox with RabbitMQ: throughput, delay, a dead replica, and idle statements";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using MessageServers servers = await MessageServers.StartAsync();
        await using RabbitMqSender sender = new(servers.Broker.Address);
        await using CcrRuntime ccr = await CcrRuntime.StartAsync(
            builder => servers.Settings.AddDatabases(builder).AddOutbox("orders", sender), cancellation);
        await using IConnection publisher = await Queues.ConnectAsync(servers.Broker.Address);
        await using IConnection consumer = await Queues.ConnectAsync(servers.Broker.Address);
        MessageLoad load = new(ccr, await Task.WhenAll(Enumerable.Range(0, ClientsMax)
            .Select(_ => publisher.CreateChannelAsync(new(true, true), cancellation))));
        await load.ConsumeAsync(consumer);
        await CompareAsync(load, report, cancellation);
        report.Add(await LoseReplicaAsync(servers));
        report.Add(await IdleAsync(servers.Orders, cancellation));
    }

    private static async Task CompareAsync(MessageLoad load, IReport report, CancellationToken cancellation)
    {
        await load.RateAsync(usesOutbox: false, ClientsMax, 5 * Turn);
        await load.RateAsync(usesOutbox: true, ClientsMax, 5 * Turn);
        await load.RateAsync(usesOutbox: true, 1, 5 * Turn); // leaves a core to the JIT compiler
        foreach (int clients in (int[])[8, ClientsMax])
        {
            PairedFigure rate = new($"transactions with a message, {clients} clients", "a second", Plain);
            for (int pair = 0; pair < Pairs; pair++)
            {
                cancellation.ThrowIfCancellationRequested();
                await rate.AddAsync(
                    () => load.RateAsync(true, clients, Turn), () => load.RateAsync(false, clients, Turn));
            }

            report.Add(rate.AtLeast(0.9)
                .RatioInRow("The outbox, against a transaction and then a confirmed publish"));
        }

        report.Add(await DelayAsync("median time from the commit to the consumer", load, cancellation));
        load.HasKeys = true;
        report.Add(await DelayAsync("the same for a message with a key", load, cancellation));
    }

    private static async Task<Figure> DelayAsync(string name, MessageLoad load, CancellationToken cancellation)
    {
        PairedFigure delay = new(name, "µs", Plain);
        for (int pair = 0; pair < 2 * Pairs; pair++)
        {
            cancellation.ThrowIfCancellationRequested();
            await delay.AddAsync(() => load.DelayAsync(true, 41), () => load.DelayAsync(false, 41));
        }

        return delay.AtMost(1.5);
    }

    /// <summary>It dies with the sender's lock. The time counts from the kill, which is before the takeover.</summary>
    private static async Task<Figure> LoseReplicaAsync(MessageServers servers)
    {
        const string AnyRow = "SELECT 1 FROM ccr.outbox LIMIT 1";
        using ChildProcess replica = await servers.StartReplicaAsync(unsent: 100);
        bool hasLeftSome = await servers.Orders.TryQueryAsync(AnyRow) is [_];
        long start = Stopwatch.GetTimestamp();
        replica.Kill();
        await Until.PromptlyAsync(async () => await servers.Orders.TryQueryAsync(AnyRow) is [], "all are sent", 60_000);
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        return new Figure(
            "from a replica's kill until its messages are confirmed", Math.Round(seconds, 2), "s", null, null,
            "5 or less", hasLeftSome && seconds <= 5);
    }

    private static async Task<Figure> IdleAsync(ShopDatabase orders, CancellationToken cancellation)
    {
        await orders.ExecuteAsync("ALTER SYSTEM SET log_statement = 'all'");
        await orders.ExecuteAsync("SELECT pg_reload_conf()");
        await Task.Delay(Turn, cancellation);
        int before = Statements();
        await Task.Delay(IdleTime, cancellation);
        double rate = (Statements() - before) / IdleTime.TotalSeconds;
        return new Figure(
            "statements of an idle outbox", Math.Round(rate, 2), "a second", null, null, "1 or fewer",
            rate is > 0 and <= 1);

        int Statements() => File.ReadLines(orders.LogFile).Count(
            line => line.Contains("ccr.outbox", StringComparison.Ordinal)
                || line.Contains("ccr.message_tables", StringComparison.Ordinal));
    }
}
