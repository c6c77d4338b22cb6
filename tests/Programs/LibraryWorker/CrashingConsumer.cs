using System.Data.Common;
using System.Diagnostics;
using Ccr.LibraryWorker.Brokers;
using Ccr.TestSupport;

namespace Ccr.LibraryWorker;

/// <summary>
/// Ccr's own consumer, whose process ends at the message "poison". It stops in order when a message is parked and the
/// queue is empty.
/// </summary>
internal static class CrashingConsumer
{
    public static async Task RunAsync(Uri broker, string queue, string database, string log)
    {
        await using CcrRuntime ccr =
            await CcrRuntime.StartAsync(ccr => ccr.UseLog(log).AddPostgreSql("orders", database).AddInbox("orders"));
        TestQueue source = broker.Scheme == "nats" ? new NatsQueue(broker, queue) : new RabbitQueue(broker, queue);
        await using TestConsumer consumer = source.CreateConsumer(
            ccr, new() { Concurrency = 4 }, (message, cancel) => HandleAsync(ccr, message, cancel));
        await consumer.StartAsync();
        string parked = $"Degraded The error queue {source.ErrorQueue} has messages: 1.";
        await Until.TrueAsync(
            async () => await consumer.HealthAsync() == parked && await source.CountAsync() == 0,
            "the queue is empty", 120_000);
    }

    /// <summary>The other messages take longer, so each crash also ends those that run beside the poison.</summary>
    private static async Task HandleAsync(CcrRuntime ccr, TestMessage message, CancellationToken cancel)
    {
        await using DbCommand work = (await ccr.OpenAsync("orders", cancel)).CreateCommand();
        work.CommandText = message.Id == "poison" ? "SELECT pg_sleep(0.1)" : "SELECT pg_sleep(0.4)";
        await work.ExecuteNonQueryAsync(cancel);
        if (message.Id == "poison")
        {
            Process.GetCurrentProcess().Kill();
        }
    }
}
