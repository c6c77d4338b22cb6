using Ccr.Messaging;

namespace Ccr;

/// <content>The outbox and the inbox, with the real limits.</content>
public sealed partial class FakeCcr : ICcrOutbox, ICcrInbox
{
    private readonly List<OutboxMessage> _messages = [];
    private readonly HashSet<(string Consumer, string Id)> _received = [];

    /// <summary>The messages of all committed transactions, in order.</summary>
    public IReadOnlyList<OutboxMessage> Messages => CopyOf(_messages);

    /// <inheritdoc/>
    public async ValueTask<string> SendAsync(
        string destination, ReadOnlyMemory<byte> body, string? key = null,
        CancellationToken cancellationToken = default)
    {
        OutboxMessage message = new(destination, body) { Key = key };
        await SendAsync(message, cancellationToken).ConfigureAwait(false);
        return message.Id;
    }

    /// <inheritdoc/>
    public ValueTask SendAsync(OutboxMessage message, CancellationToken cancellationToken = default)
    {
        Outbox.Check(message);
        cancellationToken.ThrowIfCancellationRequested();
        lock (_lock)
        {
            Running(nameof(SendAsync)).Messages.Add(message with { Body = message.Body.ToArray() });
            return ValueTask.CompletedTask;
        }
    }

    /// <inheritdoc/>
    public ValueTask<bool> TryAddAsync(
        string consumer, string messageId, CancellationToken cancellationToken = default)
    {
        MessageLimits.CheckName(consumer, "consumer's name", nameof(consumer));
        MessageLimits.CheckName(messageId, "message's ID", nameof(messageId));
        cancellationToken.ThrowIfCancellationRequested();
        lock (_lock)
        {
            FakeAttempt attempt = Running(nameof(TryAddAsync));
            return new(!_received.Contains((consumer, messageId)) && attempt.Received.Add((consumer, messageId)));
        }
    }
}
