using System.Text;
using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>The headers that Ccr adds to a message's copy, and how they give way to the message's own.</summary>
internal static class CopyHeaders
{
    public const string Exchange = "ccr-exchange", RoutingKey = "ccr-routing-key", EarlierReturns = "ccr-returns",
        Error = "ccr-error", Queue = "ccr-queue";

    /// <summary>The class, the weight and the body's size precede the properties in their frame.</summary>
    private const int PrefixBytes = 12;

    /// <summary>At least the size of <see cref="EarlierReturns"/>, with the table and the delivery mode.</summary>
    private const int MarkBytes = 32;

    /// <summary>
    /// What the publisher has not written, the least useful first. The client adds its sequence number to each tracked
    /// publish, and the broker adds the history of a dead letter without checking the size.
    /// </summary>
    private static readonly string[][] Expendable =
    [
        [Constants.PublishSequenceNumberHeader], [Error], [Exchange, RoutingKey], [Queue],
        [
            "x-death", "x-first-death-exchange", "x-first-death-queue", "x-first-death-reason", "x-last-death-exchange",
            "x-last-death-queue", "x-last-death-reason",
        ],
        [EarlierReturns],
    ];

    /// <summary>The payload of the properties' frame. RabbitMQ accepts one as large as the whole frame.</summary>
    public static long BytesOf(IAmqpHeader properties) => PrefixBytes + properties.GetRequiredBufferSize();

    /// <summary>
    /// True if the frame has no room for <see cref="EarlierReturns"/>, so that a copy looks like a first delivery.
    /// </summary>
    public static bool IsFull(IReadOnlyBasicProperties properties, long frameMax) =>
        BytesOf(new BasicProperties(properties)) + MarkBytes > frameMax;

    /// <summary>Shortens a copy's properties until they fit into a frame.</summary>
    /// <exception cref="IOException">The message's own properties are too large.</exception>
    public static void Fit(BasicProperties copy, long frameMax)
    {
        FixedHeaders headers = new(copy.Headers!);
        copy.Headers = headers;
        if (headers.GetValueOrDefault(Error) is string why && BytesOf(copy) - frameMax is > 0 and long excess
            && Encoding.UTF8.GetByteCount(why) - excess is > 0 and long room)
        {
            headers[Error] =
                string.Concat(why.EnumerateRunes().TakeWhile(one => (room -= one.Utf8SequenceLength) >= 0));
        }

        foreach (string[] names in Expendable.TakeWhile(_ => BytesOf(copy) > frameMax))
        {
            Array.ForEach(names, name => headers.Remove(name));
        }

        if (BytesOf(copy) == frameMax + 1)
        {
            copy.ClearDeliveryMode(); // the original may lack that byte, and a quorum queue stores every message
        }

        if (BytesOf(copy) > frameMax)
        {
            throw new IOException($"Its properties have {BytesOf(copy)} bytes, and frame_max allows {frameMax}.");
        }
    }

    /// <summary>Headers to which RabbitMQ's client cannot add its trace context.</summary>
    private sealed class FixedHeaders(IDictionary<string, object?> headers)
        : Dictionary<string, object?>(headers), IDictionary<string, object?>
    {
        object? IDictionary<string, object?>.this[string key]
        {
            get => this[key];
            set => _ = value;
        }
    }
}
