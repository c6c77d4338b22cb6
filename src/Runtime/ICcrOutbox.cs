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

    /// <inheritdoc cref="Outbox.CallWithCompensationAsync{T}"/>
    Task<T> CallWithCompensationAsync<T>(
        string destination, ReadOnlyMemory<byte> body, Func<string, CancellationToken, Task<T>> call,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="Outbox.CallWithCompensationAsync{T}"/>
    Task CallWithCompensationAsync(
        string destination, ReadOnlyMemory<byte> body, Func<string, CancellationToken, Task> call,
        CancellationToken cancellationToken = default);
}
