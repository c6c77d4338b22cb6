using Ccr.Messaging;

namespace Ccr.Demo.Messages;

/// <summary>What a <see cref="Campaign"/> needs of its broker.</summary>
public interface ICampaignBroker
{
    string Name { get; }

    Uri Address { get; }

    /// <summary>Replaces the queues of orders and replies by empty ones.</summary>
    Task CreateQueuesAsync();

    /// <summary>Hands each reply and its ID to a plain consumer, until the result is disposed of.</summary>
    Task<IAsyncDisposable> ListenAsync(Func<string, Reply, Task> receive);

    /// <summary>Returns true if the broker has stored all messages.</summary>
    Task<bool> SendAsync(OutboxMessage[] messages, CancellationToken cancellation);

    Task<long> CountAsync(string queue);

    Task KillAsync();

    Task StartAsync();
}
