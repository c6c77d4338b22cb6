using Ccr.Brokers.Tests.Contract;
using Ccr.LibraryWorker.Brokers;

namespace Ccr.Brokers.Tests;

/// <summary>One RabbitMQ for all tests, started by the first that needs it.</summary>
public sealed class SharedBroker : IAsyncLifetime, IQueueSource
{
    public const int MessageMax = 100_000;

    private Task<RabbitMqBroker>? _broker;

    public Task<RabbitMqBroker> GetAsync() =>
        _broker ??= RabbitMqBroker.StartNewAsync($"max_message_size = {MessageMax}");

    public async Task<TestQueue> NewQueueAsync() =>
        new RabbitQueue((await GetAsync()).Address, $"orders-{Guid.NewGuid():N}");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (_broker is { IsCompletedSuccessfully: true })
        {
            await (await _broker).DisposeAsync();
        }
    }
}

[CollectionDefinition(nameof(SharedBroker))]
public sealed class SharedBrokerCollection : ICollectionFixture<SharedBroker>;
