using System.Collections.ObjectModel;

namespace Ccr.Messaging;

/// <summary>A message for a broker.</summary>
/// <param name="Destination">Where it goes, such as a queue's name. Only the sender interprets it.</param>
/// <param name="Body">Its content.</param>
public sealed record OutboxMessage(string Destination, ReadOnlyMemory<byte> Body)
{
    /// <summary>The same in every delivery, so that consumers can drop duplicates. By default a new GUID.</summary>
    public string Id { get; init; } = Guid.CreateVersion7().ToString();

    /// <summary>Messages with the same key first arrive in commit order. Null: no order.</summary>
    public string? Key { get; init; }

    /// <summary>Ccr adds "traceparent" and "tracestate" of the current activity, unless the first is there.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; init; } = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>The exchange or topic that gets it. Null: that of the sender.</summary>
    public string? Exchange { get; init; }

    /// <summary>False for an event that the broker may drop if it has no subscriber. The default is true.</summary>
    public bool Mandatory { get; init; } = true;

    /// <summary>In a reply, what identifies its request.</summary>
    public string? CorrelationId { get; init; }

    /// <summary>In a request, the destination of its reply.</summary>
    public string? ReplyTo { get; init; }

    /// <summary>The name of its type, for the receiver.</summary>
    public string? Type { get; init; }

    /// <summary>The broker may drop it this long after it has got it. The time in the outbox does not count.</summary>
    public TimeSpan? TimeToLive { get; init; }
}
