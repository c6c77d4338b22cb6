using System.Globalization;
using System.Text;
using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>Reads the history of a delivered message, and builds the properties of its copies.</summary>
internal sealed class MessageCopies(
    IReadOnlyBasicProperties properties, string exchange, string routingKey, bool isRedelivered)
{
    /// <summary>
    /// The lowest delivery limit that is safe. A closed channel returns its messages to the queue, and a quorum queue
    /// drops a message whose returns exceed the limit. AMQP does not expose the limit.
    /// </summary>
    public const int DeliveryLimitMin = 1;

    /// <summary>
    /// The broker's delivery limit applies to x-delivery-count. RabbitMQ 4.3 adds x-acquired-count, which counts all
    /// returns to the queue.
    /// </summary>
    private const string DeliveryCount = "x-delivery-count", AcquiredCount = "x-acquired-count";

    private const string StreamOffset = "x-stream-offset";
    private const int ErrorCharsMax = 2_000;

    /// <summary>The exchange to which the message was first published.</summary>
    public string Exchange => HasRoute ? TextOf(CopyHeaders.Exchange) ?? "" : exchange;

    public string RoutingKey => HasRoute ? TextOf(CopyHeaders.RoutingKey) ?? "" : routingKey;

    /// <summary>The returns to the queue. The header of a first delivery comes from the publisher.</summary>
    public long Returns => isRedelivered ? NumberOf(DeliveryCount) : 0;

    /// <summary>True if the message or its original was delivered before.</summary>
    public bool IsRedelivered => isRedelivered || NumberOf(CopyHeaders.EarlierReturns) > 0;

    /// <summary>True at the first delivery of a message that was parked before.</summary>
    public bool IsRequeued => HasRoute && !IsRedelivered;

    /// <summary>True if a copy was made after a return, of this message or of its original.</summary>
    public bool MayHaveCopy => NeedsCopy || NumberOf(CopyHeaders.EarlierReturns) > 0;

    /// <summary>True if the broker may drop the message at its next return.</summary>
    public bool NeedsCopy => Returns >= DeliveryLimitMin;

    /// <summary>
    /// The queue from which the message was parked. Null if release 0.4.0 has parked it, which did not record the
    /// queue, or if its frame had no room for that header.
    /// </summary>
    public string? ParkedFrom => TextOf(CopyHeaders.Queue);

    private bool HasRoute => properties.Headers?.ContainsKey(CopyHeaders.RoutingKey) == true;

    /// <summary>A copy for the same queue. The broker's delivery count starts again for that copy.</summary>
    public BasicProperties Renewed()
    {
        BasicProperties copy = Copy();
        copy.Headers![CopyHeaders.EarlierReturns] = Returns + NumberOf(CopyHeaders.EarlierReturns);
        return copy;
    }

    /// <summary>A copy for the error queue, where it does not expire.</summary>
    public BasicProperties Parked(string queue, string why)
    {
        BasicProperties copy = Copy();
        copy.ClearExpiration();
        copy.Headers![CopyHeaders.Error] = string.Concat(why.EnumerateRunes().Take(ErrorCharsMax));
        copy.Headers[CopyHeaders.Queue] = queue;
        return copy;
    }

    /// <summary>A copy of a parked message for its queue.</summary>
    public BasicProperties Requeued() => Copy(CopyHeaders.Error, CopyHeaders.Queue);

    /// <summary>
    /// Copies the properties. CC and BCC are dropped, because the broker would route the copy by them. The user ID is
    /// dropped, because the broker would refuse that of another user.
    /// </summary>
    private BasicProperties Copy(params string[] without)
    {
        Dictionary<string, object?> headers = (properties.Headers ?? new Dictionary<string, object?>())
            .Where(header => header.Key is not ("CC" or "BCC" or DeliveryCount or AcquiredCount or StreamOffset)
                && header.Key != CopyHeaders.EarlierReturns && !without.Contains(header.Key))
            .ToDictionary();
        (headers[CopyHeaders.Exchange], headers[CopyHeaders.RoutingKey]) = (Exchange, RoutingKey);
        return new BasicProperties(properties) { Headers = headers, UserId = null, Persistent = true };
    }

    private object? ValueOf(string header) =>
        properties.Headers is { } all && all.TryGetValue(header, out object? value) ? value : null;

    private string? TextOf(string header) =>
        ValueOf(header) is byte[] bytes ? Encoding.UTF8.GetString(bytes) : ValueOf(header) as string;

    private long NumberOf(string header) =>
        ValueOf(header) is (int or long) and var value ? Convert.ToInt64(value, CultureInfo.InvariantCulture) : 0;
}
