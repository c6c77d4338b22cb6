using System.Globalization;
using System.Text;
using Ccr.Runtime.Messaging.Consuming;
using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>The properties and the trace context of messages in AMQP.</summary>
internal static class AmqpMessages
{
    public const string TooLong =
        "AMQP allows 255 bytes for an ID, a routing key, an exchange, a property and a header name.";

    private const int ShortStringBytesMax = 255;
    private const string ContentType = "content-type";

    /// <summary>RabbitMQ refuses a message that expires after more than ten years.</summary>
    private const double ExpirationMsMax = 315_360_000_000;

    /// <summary>
    /// The AMQP properties of a message. Null if a text exceeds AMQP's limit (see <see cref="TooLong"/>).
    /// </summary>
    public static BasicProperties? PropertiesOf(OutboxMessage message)
    {
        string? type = message.Headers.GetValueOrDefault(ContentType);
        string?[] texts =
        [
            message.Id, message.Destination, message.Exchange, type, message.CorrelationId, message.ReplyTo,
            message.Type, .. message.Headers.Keys,
        ];
        if (Array.Exists(texts, text => Encoding.UTF8.GetByteCount(text ?? "") > ShortStringBytesMax))
        {
            return null;
        }

        TracedHeaders headers = new();
        foreach ((string name, string value) in message.Headers.Where(header => header.Key != ContentType))
        {
            headers.Add(name, value);
        }

        return new BasicProperties
        {
            Persistent = true,
            MessageId = message.Id,
            ContentType = type,
            CorrelationId = message.CorrelationId,
            ReplyTo = message.ReplyTo,
            Type = message.Type,
            Expiration = message.TimeToLive is { } time
                ? Math.Min(Math.Ceiling(time.TotalMilliseconds), ExpirationMsMax)
                    .ToString("F0", CultureInfo.InvariantCulture)
                : null,
            Headers = headers,
        };
    }

    /// <summary>
    /// Headers that keep a message's trace context. RabbitMQ's client would overwrite it with its own, even one that
    /// has no parent.
    /// </summary>
    private sealed class TracedHeaders : Dictionary<string, object?>, IDictionary<string, object?>
    {
        object? IDictionary<string, object?>.this[string key]
        {
            get => this[key];
            set => this[key] =
                key is MessageSpans.TraceParent or MessageSpans.TraceState && TryGetValue(key, out object? own)
                    ? own
                    : value;
        }
    }
}
