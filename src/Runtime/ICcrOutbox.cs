using Ccr.Messaging;

namespace Ccr;

/// <summary>Sends messages if, and only if, their transaction commits. AddCcr and FakeCcr provide it.</summary>
public interface ICcrOutbox
{
    /// <inheritdoc cref="Outbox.SendAsync(string, ReadOnlyMemory{byte}, string?, CancellationToken)"/>
    ValueTask<string> SendAsync(
        string destination, ReadOnlyMemory<byte> body, string? key = null,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Outbox.SendAsync(OutboxMessage, CancellationToken)"/>
    ValueTask SendAsync(OutboxMessage message, CancellationToken cancellationToken = default);
}
