using System.Diagnostics;
using System.Globalization;
using System.Text;
using Ccr.Client;
using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>The properties and the trace context of messages in AMQP.</summary>
internal static class AmqpMessages
{
    public const string TooLong =
        "AMQP allows 255 bytes for an ID, a routing key, an exchange, a property and a header name.";

    private const int ShortStringBytesMax = 255;
    private const string ContentType = "content-type", TraceParent = "traceparent", TraceState = "tracestate";

    /// <summary>RabbitMQ refuses a message that expires after more than ten years.</summary>
    private const double ExpirationMsMax = 315_360_000_000;

    private static readonly ActivitySource Source = new(CcrTelemetry.Name);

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

    /// <summary>Begins a span in the trace of an outgoing message, if Ccr's activity source has a listener.</summary>
    public static Activity? StartSending(OutboxMessage message) => Source.HasListeners()
        && ParentIn(message.Headers) is { } parent
        ? Source.StartActivity($"send {message.Destination}", ActivityKind.Producer, parent)
        : null;

    /// <summary>Continues the trace of a received message. Without a listener it still passes the trace on.</summary>
    public static Activity? StartHandling(string queue, IReadOnlyDictionary<string, string> headers)
    {
        ActivityContext? parent = ParentIn(headers);
        return Source.StartActivity($"process {queue}", ActivityKind.Consumer, parent ?? default)
            ?? (parent is { } known
                ? new Activity($"process {queue}") { TraceStateString = known.TraceState }
                    .SetParentId(known.TraceId, known.SpanId, known.TraceFlags).Start()
                : null);
    }

    private static ActivityContext? ParentIn(IReadOnlyDictionary<string, string> headers) => ActivityContext.TryParse(
        headers.GetValueOrDefault(TraceParent), headers.GetValueOrDefault(TraceState), isRemote: true,
        out ActivityContext parent) ? parent : null;

    /// <summary>
    /// Headers that keep a message's trace context. RabbitMQ's client would overwrite it with its own, even one that
    /// has no parent.
    /// </summary>
    private sealed class TracedHeaders : Dictionary<string, object?>, IDictionary<string, object?>
    {
        object? IDictionary<string, object?>.this[string key]
        {
            get => this[key];
            set => this[key] = key is TraceParent or TraceState && TryGetValue(key, out object? own) ? own : value;
        }
    }
}
