using System.Collections.ObjectModel;

namespace Ccr.Messaging;

/// <summary>A message for a broker, or for a handler of this application.</summary>
/// <param name="Destination">Where the message goes, such as a queue's name, or that of a handler.</param>
/// <param name="Body">The message's content.</param>
public sealed record OutboxMessage(string Destination, ReadOnlyMemory<byte> Body)
{
    /// <summary>
    /// The message's ID, by default a new GUID. It is the same in every delivery, so that consumers can drop
    /// duplicates.
    /// </summary>
    public string Id { get; init; } = Guid.CreateVersion7().ToString();

    /// <summary>
    /// Messages with the same key first arrive in commit order. A message without a key is not ordered.
    /// </summary>
    public string? Key { get; init; }

    /// <summary>
    /// The message's headers. Ccr adds "traceparent" and "tracestate" of the current activity, unless "traceparent" is
    /// already set.
    /// </summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>
    /// The earliest time of delivery, by the database's clock. Until then the message does not block its key. It is
    /// null in a delivered message.
    /// </summary>
    public DateTimeOffset? NotBefore { get; init; }

    /// <summary>The exchange or topic that gets the message. If null, the sender's default is used.</summary>
    public string? Exchange { get; init; }

    /// <summary>False for an event that the broker may drop if it has no subscriber. The default is true.</summary>
    public bool Mandatory { get; init; } = true;

    /// <summary>In a reply, what identifies its request.</summary>
    public string? CorrelationId { get; init; }

    /// <summary>In a request, the destination of its reply.</summary>
    public string? ReplyTo { get; init; }

    /// <summary>The name of the message's type, for the receiver.</summary>
    public string? Type { get; init; }

    /// <summary>
    /// How long after receiving the message the broker may drop it. The time in the outbox does not count.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>True if Ccr has made the ID for this one message, which therefore has no duplicate.</summary>
    internal bool HasNewId { get; init; }
}

/// <summary>Handles the messages of a local destination. Each attempt has a new service scope.</summary>
public interface IMessageHandler
{
    /// <summary>
    /// Handles a message in a Ccr transaction. The transaction commits when this method returns, and is rolled back
    /// when it throws. An <see cref="IOException"/> or a failed connection means that a provider is down, and does not
    /// count against the message.
    /// </summary>
    /// <param name="message">A message that has not taken effect yet. Its ID is the same in every attempt.</param>
    /// <param name="cancellationToken">Cancelled when the transaction can no longer commit.</param>
    Task HandleAsync(OutboxMessage message, CancellationToken cancellationToken);
}
