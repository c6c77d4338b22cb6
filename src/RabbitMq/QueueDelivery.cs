using System.Globalization;
using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>The channel on which messages arrive.</summary>
/// <param name="Connection">The channel's connection.</param>
/// <param name="Channel">The channel on which the messages are acknowledged.</param>
/// <param name="Closing">Cancelled when the channel is being closed.</param>
internal sealed record DeliverySource(BrokerConnection Connection, IChannel Channel, CancellationToken Closing);

/// <summary>
/// A delivered message that is not yet acknowledged. It also builds the properties of the message's copies.
/// </summary>
internal sealed class QueueDelivery : HeldMessage
{
    /// <summary>The names of the headers of a copy.</summary>
    private const string Exchange = "ccr-exchange", RoutingKey = "ccr-routing-key", EarlierReturns = "ccr-returns",
        Error = "ccr-error", Queue = "ccr-queue";

    /// <summary>
    /// The broker's delivery limit applies to x-delivery-count. RabbitMQ 4.3 adds x-acquired-count, which counts all
    /// returns to the queue.
    /// </summary>
    private const string DeliveryCount = "x-delivery-count", AcquiredCount = "x-acquired-count";

    /// <summary>
    /// After this many returns to the queue, a message is replaced by a copy. A closed channel returns its messages,
    /// and by default a quorum queue drops a message after 20 returns. A policy can lower that limit, and AMQP does not
    /// expose it.
    /// </summary>
    private const int ReturnsOfRenewal = 4;

    private const int ErrorCharsMax = 2_000;

    private QueueDelivery(ReceivedMessage message, bool isRedelivered)
        : base(message.Id)
    {
        Message = message;
        Returns = isRedelivered ? NumberOf(DeliveryCount) : 0; // a first delivery can have its publisher's header
        IsRedelivered = isRedelivered || NumberOf(EarlierReturns) > 0;
        NearsDeliveryLimit = Returns >= ReturnsOfRenewal;
    }

    public required DeliverySource Source { get; init; }

    public required ulong Tag { get; init; }

    /// <summary>The message. Its ID is empty if the message has none.</summary>
    public ReceivedMessage Message { get; }

    /// <summary>How often the message has been returned to the queue.</summary>
    public long Returns { get; }

    /// <summary>The exception that the option IdOf has thrown, or null.</summary>
    public Exception? IdError { get; private init; }

    /// <summary>
    /// The queue from which the message was parked. Null if release 0.4.0 has parked it, which did not record the
    /// queue.
    /// </summary>
    public string? ParkedFrom => Message.Headers.GetValueOrDefault(Queue);

    /// <summary>Reads a delivery. The message must own its body, because the client reuses its buffers.</summary>
    public static QueueDelivery Of(
        DeliverySource source, ulong tag, bool isRedelivered, ReceivedMessage message,
        Func<ReceivedMessage, string?>? idOf)
    {
        if (message.Properties.Headers?.ContainsKey(RoutingKey) == true && message.Headers is var texts)
        {
            message = message with
            {
                Exchange = texts.GetValueOrDefault(Exchange, ""),
                RoutingKey = texts.GetValueOrDefault(RoutingKey, ""),
            };
        }

        Exception? error = null;
        try
        {
            message = idOf is null ? message : message with { Id = idOf(message) ?? "" };
        }
        catch (Exception e)
        {
            (message, error) = (message with { Id = "" }, e);
        }

        return new(message, isRedelivered) { Source = source, Tag = tag, IdError = error };
    }

    public ValueTask AcknowledgeAsync() => Source.Channel.BasicAckAsync(Tag, multiple: false, CancellationToken.None);

    /// <summary>Acknowledges the message once the broker has confirmed its copy, so no crash can lose both.</summary>
    public async Task MoveAsync(string queue, BasicProperties copy, CancellationToken cancel)
    {
        // A refusal closes the publishing channel, so the copy is not published on the delivery's channel.
        IChannel channel = await Source.Connection.SharedChannelAsync(cancel).ConfigureAwait(false);
        await channel.BasicPublishAsync("", queue, mandatory: true, copy, Message.Body, cancel).ConfigureAwait(false);
        await AcknowledgeAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// The properties of a copy for the same queue. The broker's delivery count starts again for that copy.
    /// </summary>
    public BasicProperties Renewed()
    {
        BasicProperties copy = Copy();
        copy.Headers![EarlierReturns] = Returns + NumberOf(EarlierReturns);
        return copy;
    }

    /// <summary>A copy for the error queue, where it does not expire.</summary>
    public BasicProperties Parked(string queue, string why)
    {
        BasicProperties copy = Copy();
        copy.ClearExpiration();
        (copy.Headers![Error], copy.Headers[Queue]) = (string.Concat(why.EnumerateRunes().Take(ErrorCharsMax)), queue);
        return copy;
    }

    /// <summary>A copy of a parked message for its queue.</summary>
    public BasicProperties Requeued() => Copy(Error, Queue);

    /// <summary>
    /// Copies the properties. CC and BCC are dropped, because the broker would route the copy by them. The user ID is
    /// dropped, because the broker would refuse that of another user.
    /// </summary>
    private BasicProperties Copy(params string[] without)
    {
        Dictionary<string, object?> headers = (Message.Properties.Headers ?? new Dictionary<string, object?>())
            .Where(header => header.Key is not ("CC" or "BCC" or DeliveryCount or AcquiredCount or EarlierReturns)
                && !without.Contains(header.Key))
            .ToDictionary();
        (headers[Exchange], headers[RoutingKey]) = (Message.Exchange, Message.RoutingKey);
        return new BasicProperties(Message.Properties) { Headers = headers, UserId = null, Persistent = true };
    }

    private long NumberOf(string header) =>
        Message.Properties.Headers is { } all && all.TryGetValue(header, out object? value) && value is int or long
            ? Convert.ToInt64(value, CultureInfo.InvariantCulture)
            : 0;
}
