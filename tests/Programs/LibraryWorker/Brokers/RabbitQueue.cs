using System.Text;
using Ccr.Messaging;
using Microsoft.Extensions.DependencyInjection;
using RabbitMQ.Client;

namespace Ccr.LibraryWorker.Brokers;

/// <summary>A quorum queue with the default delivery limit.</summary>
public sealed record RabbitQueue(Uri Broker, string Destination) : TestQueue(Broker, Destination)
{
    public override string Name => Destination;

    public override string ErrorQueue => $"{Name}.error";

    public override Task ProvideAsync(int concurrency = 1) => UseAsync(channel => channel.QueueDeclareAsync(
        Name, durable: true, exclusive: false, autoDelete: false,
        new Dictionary<string, object?> { ["x-queue-type"] = "quorum" }));

    public override Task DeleteAsync() => UseAsync(channel => channel.QueueDeleteAsync(Name));

    public override async Task<long> CountAsync() => await UseAsync(channel => channel.MessageCountAsync(Name));

    public override Task<List<(string Body, string? Reason)>> ParkedAsync() => UseAsync(async channel =>
    {
        List<(string, string?)> all = [];
        while (await channel.BasicGetAsync(ErrorQueue, autoAck: false) is { } got)
        {
            all.Add((
                Encoding.UTF8.GetString(got.Body.Span),
                Encoding.UTF8.GetString((byte[])got.BasicProperties.Headers!["ccr-error"]!)));
        }

        return all;
    });

    public override IMessageSender CreateSender() => new RabbitMqSender(Broker);

    public override Task<int> RequeueAsync() => RabbitMqConsumer.RequeueParkedAsync(OptionsOf(new()));

    public override TestConsumer CreateConsumer(
        CcrRuntime ccr, ConsumerSettings settings, Func<TestMessage, CancellationToken, Task> handle) =>
        new(new RabbitMqConsumer(ccr, OptionsOf(settings), (message, cancel) => handle(Of(message), cancel)));

    public override void AddConsumer(IServiceCollection services, ConsumerSettings settings) =>
        services.AddRabbitMqConsumer<Handler>(OptionsOf(settings));

    private async Task<T> UseAsync<T>(Func<IChannel, Task<T>> use)
    {
        await using IConnection connection = await new ConnectionFactory { Uri = Broker }.CreateConnectionAsync();
        await using IChannel channel = await connection.CreateChannelAsync();
        return await use(channel);
    }

    private static TestMessage Of(ReceivedMessage got) => new(got.Id, got.Body, got.RoutingKey, got.Headers);

    private RabbitMqConsumerOptions OptionsOf(ConsumerSettings settings) => new(Broker, Name)
    {
        Concurrency = settings.Concurrency,
        AttemptsMax = settings.AttemptsMax,
        RunOptions = settings.RunOptions,
    };

    public sealed class Handler(TestHandler handle) : IRabbitMqHandler
    {
        public Task HandleAsync(ReceivedMessage message, CancellationToken cancellationToken) => handle(Of(message));
    }
}
