using System.Diagnostics;
using System.Globalization;
using Ccr.Bench.Replicas;
using Ccr.Bench.TwoNode;
using Ccr.Demo.Messages;
using RabbitMQ.Client;

namespace Ccr.Bench.Messages;

/// <summary>A new replica sends a backlog to RabbitMQ. Its rows are copies of a real one, with 10,000 keys.</summary>
internal sealed class BacklogBenchmark : IBenchmark
{
    public string Name => "messages-backlog";

    public string Group => "messages";

    public string Summary => "Time and memory for a backlog of 1,000,000 messages, against 100,000";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        int small = ReplicaServers.IsQuick ? 10_000 : 100_000, large = 10 * small;
        await using MessageServers servers = await MessageServers.StartAsync();
        using (ChildProcess first = await servers.StartReplicaAsync(unsent: 1))
        {
            first.Kill();
        }

        // An empty action marks a commit as proven. Copies of such a row would be sent without any scan.
        await servers.Orders.ExecuteAsync(
            "CREATE TABLE template AS SELECT * FROM ccr.outbox WHERE action <> '' LIMIT 1");
        if (await servers.Orders.TryQueryAsync("SELECT 1 FROM template") is not [_])
        {
            throw new InvalidOperationException("The killed replica has left no message that needs a proof.");
        }

        (double baseSeconds, double baseMiB) = await DrainAsync(servers, small, cancellation);
        (double seconds, double mebibytes) = await DrainAsync(servers, large, cancellation);
        report.Add(Of("time", seconds, baseSeconds, "s", 12));
        report.Add(Of("peak memory", mebibytes, baseMiB, "MiB", 1.2));

        Figure Of(string what, double value, double baseline, string unit, double target) => new Figure(
            $"{what} for a backlog of {large} messages", Math.Round(value, 1), unit,
            string.Create(CultureInfo.InvariantCulture, $"{small} messages: {baseline:F1}"),
            Math.Round(value / baseline, 2), string.Create(CultureInfo.InvariantCulture, $"{target} or less"),
            value / baseline <= target)
            .RatioInRow($"The {what} for a backlog of 1,000,000 messages, against 100,000");
    }

    private static async Task<(double Seconds, double Mebibytes)> DrainAsync(
        MessageServers servers, int count, CancellationToken cancellation)
    {
        await Queues.CreateAsync(servers.Broker.Address, Queues.Replies);
        await servers.Orders.ExecuteAsync("TRUNCATE ccr.outbox");
        for (int added = 0; added < count; added += 10_000)
        {
            await servers.Orders.ExecuteAsync("""
                INSERT INTO ccr.outbox (
                    application, id, destination, message_key, key_hash, headers, body, action, origin, created_at)
                SELECT application, gen_random_uuid(), destination, key, key, headers, body, action, origin, created_at
                FROM template, generate_series(1, 10000) key
                """);
        }

        using ChildProcess replica = await servers.StartReplicaAsync(unsent: 0);
        long start = Stopwatch.GetTimestamp();
        await Until.TrueAsync(IsEmptyAsync, () => "the backlog is sent", TimeSpan.FromMinutes(30), cancellation);
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        await using IConnection connection = await Queues.ConnectAsync(servers.Broker.Address);
        await using IChannel channel = await connection.CreateChannelAsync(null, cancellation);
        await Until.TrueAsync(
            async () => await channel.MessageCountAsync(Queues.Replies, cancellation) >= count, "the queue has all");
        return (seconds, long.Parse(await replica.AskAsync(""), CultureInfo.InvariantCulture) / 1048576.0);

        async Task<bool> IsEmptyAsync()
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100), cancellation);
            return await servers.Orders.TryQueryAsync(
                "SELECT 1 FROM ccr.outbox ORDER BY application DESC, seq DESC LIMIT 1") is [];
        }
    }
}
