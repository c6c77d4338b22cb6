using System.Collections.ObjectModel;

namespace Ccr.Nats;

/// <summary>A message from a stream of NATS.</summary>
/// <param name="Id">The publisher's ID, or else the message's place in its stream.</param>
/// <param name="Body">The message's content.</param>
public sealed record NatsMessage(string Id, ReadOnlyMemory<byte> Body)
{
    /// <summary>The message's subject.</summary>
    public string Subject { get; init; } = "";

    /// <summary>The message's headers. Commas join several values of one name.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = ReadOnlyDictionary<string, string>.Empty;
}

/// <summary>Handles the messages of a <see cref="NatsConsumer"/>. Each attempt has a new service scope.</summary>
public interface INatsHandler
{
    /// <summary>
    /// Handles a message in a Ccr transaction. The transaction commits when this method returns, and is rolled back
    /// when it throws.
    /// </summary>
    /// <param name="message">A message that has not taken effect yet.</param>
    /// <param name="cancellationToken">Cancelled when the transaction can no longer commit.</param>
    Task HandleAsync(NatsMessage message, CancellationToken cancellationToken);
}
