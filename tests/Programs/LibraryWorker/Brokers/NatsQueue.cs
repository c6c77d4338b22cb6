using System.Text;
using Ccr.Messaging;
using Ccr.Nats;
using Microsoft.Extensions.DependencyInjection;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Ccr.LibraryWorker.Brokers;

/// <summary>A stream with one consumer. Its subjects are its name, and all that begin with it.</summary>
public sealed record NatsQueue(Uri Broker, string Destination) : TestQueue(Broker, Destination)
{
    public const string Consumer = "shop";

    public override string Name => $"{Destination}.{Consumer}";

    public override string ErrorQueue => $"{Destination}-{Consumer}-error";

    /// <summary>Zero stands for the server's default of 30 s.</summary>
    public TimeSpan AckWait { get; init; }

    public StreamConfigRetention Retention { get; init; }

    public int Replicas { get; init; } = 1;

    public StreamConfig Stream =>
        new(Destination, [Destination, $"{Destination}.>"]) { Retention = Retention, NumReplicas = Replicas };

    public override Task ProvideAsync(int concurrency = 1) => UseAsync(async jetStream =>
    {
        await jetStream.CreateStreamAsync(Stream);
        return await jetStream.CreateOrUpdateConsumerAsync(
            Destination, new(Consumer) { AckWait = AckWait, MaxAckPending = concurrency == 1 ? 1 : 0 });
    });

    public override Task DeleteAsync() => UseAsync(jetStream => jetStream.DeleteStreamAsync(Destination));

    public override async Task<long> CountAsync()
    {
        ConsumerInfo info = await LookAsync();
        return (long)info.NumPending + info.NumAckPending;
    }

    public async Task<ConsumerInfo> LookAsync() =>
        (await UseAsync(jetStream => jetStream.GetConsumerAsync(Destination, Consumer))).Info;

    public override Task<List<(string Body, string? Reason)>> ParkedAsync() => UseAsync(async jetStream =>
    {
        const string Header = "ccr-error: ";
        INatsJSStream errors = await jetStream.GetStreamAsync(ErrorQueue);
        List<(string, string?)> all = [];
        for (ulong next = 1; all.Count < errors.Info.State.Messages;)
        {
            StoredMessage got = (await errors.GetAsync(new() { Seq = next, NextBySubj = ">" })).Message;
            string? reason = Encoding.UTF8.GetString(Convert.FromBase64String(got.Hdrs ?? "")).Split("\r\n")
                .SingleOrDefault(line => line.StartsWith(Header, StringComparison.Ordinal));
            all.Add((Encoding.UTF8.GetString(got.Data.Span), reason?[Header.Length..]));
            next = got.Seq + 1;
        }

        return all;
    });

    public override IMessageSender CreateSender() => new NatsSender(Broker);

    public override Task<int> RequeueAsync() => NatsConsumer.RequeueParkedAsync(OptionsOf(new()));

    public override TestConsumer CreateConsumer(
        CcrRuntime ccr, ConsumerSettings settings, Func<TestMessage, CancellationToken, Task> handle) =>
        new(new NatsConsumer(ccr, OptionsOf(settings), (message, cancel) => handle(Of(message), cancel)));

    public override void AddConsumer(IServiceCollection services, ConsumerSettings settings) =>
        services.AddNatsConsumer<Handler>(OptionsOf(settings));

    public async Task<T> UseAsync<T>(Func<INatsJSContext, ValueTask<T>> use)
    {
        await using NatsConnection connection = new(new() { Url = $"{Broker}" });
        return await use(new NatsJSContext(connection));
    }

    protected override string NextDestination() => $"{Destination}.{Guid.NewGuid():N}";

    private static TestMessage Of(NatsMessage got) => new(got.Id, got.Body, got.Subject, got.Headers);

    private NatsConsumerOptions OptionsOf(ConsumerSettings settings) => new(Broker, Destination, Consumer)
    {
        Concurrency = settings.Concurrency,
        AttemptsMax = settings.AttemptsMax,
        RunOptions = settings.RunOptions,
    };

    public sealed class Handler(TestHandler handle) : INatsHandler
    {
        public Task HandleAsync(NatsMessage message, CancellationToken cancellationToken) => handle(Of(message));
    }
}
