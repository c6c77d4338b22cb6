using Ccr.Brokers.Tests.Contract;
using Ccr.LibraryWorker.Brokers;

namespace Ccr.Brokers.Tests.JetStream;

/// <summary>One NATS server for all tests, started by the first that needs it.</summary>
public sealed class SharedNats : IAsyncDisposable, IQueueSource
{
    /// <summary>Short, so that a crash costs little time, and so that many handlers and outages outlast it.</summary>
    public static readonly TimeSpan AckWait = TimeSpan.FromSeconds(3);

    private Task<NatsBroker>? _broker;

    public async Task<TestQueue> NewQueueAsync() =>
        new NatsQueue((await (_broker ??= NatsBroker.StartNewAsync())).Address, $"orders-{Guid.NewGuid():N}")
        {
            AckWait = AckWait,
        };

    public async ValueTask DisposeAsync()
    {
        if (_broker is { IsCompletedSuccessfully: true })
        {
            await (await _broker).DisposeAsync();
        }
    }
}

[CollectionDefinition(nameof(SharedNats))]
public sealed class SharedNatsCollection : ICollectionFixture<SharedNats>;
