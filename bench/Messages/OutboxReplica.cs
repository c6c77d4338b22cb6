using Ccr.Bench.Growth;
using Ccr.Demo.Messages;
using Ccr.Messaging;

namespace Ccr.Bench.Messages;

/// <summary>A replica in a process of its own. It answers each line with its peak resident memory.</summary>
internal static class OutboxReplica
{
    internal const string Verb = "outbox";

    /// <param name="unsent">If not 0, it commits so many messages, and its sender never returns.</param>
    /// <param name="settings">The arguments of a <see cref="Worker"/>.</param>
    internal static async Task<int> RunAsync(int unsent, string[] settings)
    {
        Worker worker = Worker.Parse(settings);
        await using RabbitMqSender rabbit = new(worker.Broker);
        StuckSender stuck = new();
        IMessageSender sender = unsent == 0 ? rabbit : stuck;
        await using CcrRuntime ccr =
            await CcrRuntime.StartAsync(builder => worker.AddDatabases(builder).AddOutbox("orders", sender));
        for (int sent = 0; sent < unsent || (unsent > 0 && !stuck.IsCalled); sent++)
        {
            await ccr.RunAsync(async cancel =>
            {
                await Worker.WriteAsync(ccr, 0);
                await ccr.Outbox.SendAsync(Queues.Replies, MessageLoad.BodyOf(0), $"{sent}", cancel);
            });
        }

        Console.WriteLine("ready");
        while (await Task.Factory.StartNew(
            Console.ReadLine, default, TaskCreationOptions.LongRunning, TaskScheduler.Default) is not null)
        {
            Console.WriteLine(Memory.Peak());
        }

        return 0;
    }

    private sealed class StuckSender : IMessageSender
    {
        public bool IsCalled { get; private set; }

        public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
            IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
        {
            IsCalled = true;
            await Task.Delay(Timeout.Infinite, cancellationToken);
            return [];
        }
    }
}
