using System.Text.Json;
using Ccr.Demo.Messages;
using Ccr.LibraryWorker.Brokers;
using Ccr.Messaging;
using NATS.Client.Core;
using NATS.Client.JetStream;

namespace Ccr.Brokers.Tests.JetStream;

/// <summary>NATS with the default settings of its streams and consumers.</summary>
public sealed class NatsCampaignBroker(NatsBroker server) : ICampaignBroker
{
    public string Name => "NATS";

    public Uri Address => server.Address;

    public Task CreateQueuesAsync() =>
        Task.WhenAll(QueueOf(Queues.Orders).ProvideAsync(4), QueueOf(Queues.Replies).ProvideAsync(4));

    public Task<IAsyncDisposable> ListenAsync(Func<string, Reply, Task> receive) =>
        Task.FromResult<IAsyncDisposable>(new Listener(Address, receive));

    public async Task<bool> SendAsync(OutboxMessage[] messages, CancellationToken cancellation)
    {
        // Each copy of an order gets a subject of its own, so that it reaches the inbox.
        return await QueueOf(Queues.Orders).SendAsync(
            [.. messages.Select((one, i) => one with { Destination = $"{one.Destination}.{i}" })]) is [];
    }

    public Task<long> CountAsync(string queue) => QueueOf(queue).CountAsync();

    public Task KillAsync() => server.KillAsync();

    public Task StartAsync() => server.StartAsync();

    private NatsQueue QueueOf(string name) => new(Address, name);

    /// <summary>The client reconnects by itself.</summary>
    private sealed class Listener : IAsyncDisposable
    {
        private readonly CancellationTokenSource _end = new();
        private readonly Task _run;

        public Listener(Uri broker, Func<string, Reply, Task> receive) => _run = RunAsync(broker, receive);

        public async ValueTask DisposeAsync()
        {
            await _end.CancelAsync();
            await _run.ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            _end.Dispose();
        }

        private async Task RunAsync(Uri broker, Func<string, Reply, Task> receive)
        {
            await using NatsConnection connection = new(new() { Url = $"{broker}" });
            INatsJSConsumer replies =
                await new NatsJSContext(connection).GetConsumerAsync(Queues.Replies, NatsQueue.Consumer);
            await foreach (INatsJSMsg<byte[]> got in replies.ConsumeAsync<byte[]>(cancellationToken: _end.Token))
            {
                await receive(
                    got.Headers!["Nats-Msg-Id"]!,
                    JsonSerializer.Deserialize<Reply>(got.Data, JsonSerializerOptions.Web)!);
                await got.AckAsync();
            }
        }
    }
}
