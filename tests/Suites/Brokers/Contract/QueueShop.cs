using Ccr.Brokers.Tests.Support;
using Ccr.LibraryWorker.Brokers;

namespace Ccr.Brokers.Tests.Contract;

/// <summary>A shop with a queue of its own, at any broker. Each test starts its consumers itself.</summary>
public abstract class QueueShop(IQueueSource source) : SalesShop, IAsyncLifetime
{
    private readonly List<TestConsumer> _consumers = [];

    protected TestQueue Queue { get; set; } = null!;

    async ValueTask IAsyncLifetime.InitializeAsync()
    {
        Queue = await source.NewQueueAsync();
        await Queue.ProvideAsync();
        await InitializeAsync();
    }

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await Task.WhenAll(_consumers.Select(one => one.AbortAsync()));
        await DisposeAsync();
    }

    /// <summary>Prepares the queue, and starts a consumer. By default its handler sells the message's ID.</summary>
    protected async Task<TestConsumer> ConsumeAsync(
        ConsumerSettings? settings = null, Func<TestMessage, CancellationToken, Task>? handle = null)
    {
        await Queue.ProvideAsync(settings?.Concurrency ?? 1);
        return await StartAsync(Queue, settings, handle);
    }

    protected async Task<TestConsumer> StartAsync(
        TestQueue queue, ConsumerSettings? settings = null, Func<TestMessage, CancellationToken, Task>? handle = null)
    {
        TestConsumer consumer =
            queue.CreateConsumer(Ccr, settings ?? new(), handle ?? ((message, _) => SellAsync(message)));
        _consumers.Add(consumer);
        await consumer.StartAsync();
        return consumer;
    }

    protected Task SellAsync(TestMessage message) => SellAsync(message.Id);

    protected Task PublishAsync(params string[] ids) => Queue.PublishAsync(ids);

    /// <summary>Parks all messages of the queue.</summary>
    protected async Task ParkAsync(int count)
    {
        await using TestConsumer failing =
            await ConsumeAsync(new() { AttemptsMax = 1 }, (_, _) => throw new FormatException());
        await UntilLoggedAsync(Parked, count);
    }
}
