using System.Collections.Concurrent;
using Ccr.Messaging;

namespace Ccr.Released.Tests;

/// <summary>A broker that accepts every message.</summary>
internal sealed class RecordingSender : IMessageSender
{
    internal ConcurrentQueue<OutboxMessage> Messages { get; } = [];

    public Task<IReadOnlyList<RejectedMessage>> SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
    {
        messages.ToList().ForEach(Messages.Enqueue);
        return Task.FromResult<IReadOnlyList<RejectedMessage>>([]);
    }

    internal IEnumerable<string> IdsOf(string? key) => Messages.Where(one => one.Key == key).Select(one => one.Id);

    internal Task WaitAsync(int count) => Until.TrueAsync(() => Messages.Count >= count, $"{count} messages", 120_000);
}
