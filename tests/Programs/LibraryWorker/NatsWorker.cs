using Ccr.Demo.Messages;
using Ccr.LibraryWorker.Brokers;
using Ccr.Nats;

namespace Ccr.LibraryWorker;

/// <summary>The demonstration's worker, with NATS as its broker.</summary>
internal static class NatsWorker
{
    public static async Task RunAsync(Worker settings)
    {
        await using NatsSender sender = new(settings.Broker);
        await settings.RunAsync(sender, async (ccr, send) =>
        {
            NatsConsumerOptions options =
                new(settings.Broker, Queues.Orders, NatsQueue.Consumer) { Concurrency = 4, AttemptsMax = 1 };
            await using NatsConsumer consumer =
                new(ccr, options, (message, _) => Worker.HandleAsync(ccr, message.Body, send));
            await consumer.StartAsync(CancellationToken.None);
            await Worker.ServeAsync();
        });
    }
}
