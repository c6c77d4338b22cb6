using Ccr.Runtime.Messaging.Consuming;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace Ccr.Messaging;

/// <summary>The channel on which messages arrive.</summary>
/// <param name="Queue">The queue's name.</param>
/// <param name="Connection">The channel's connection.</param>
/// <param name="Channel">The channel on which the messages are acknowledged.</param>
/// <param name="Publishing">The connection for the messages' copies.</param>
/// <param name="Errors">Takes the parked messages.</param>
/// <param name="Closing">Cancelled when the channel is being closed.</param>
internal sealed record DeliverySource(
    string Queue, BrokerConnection Connection, IChannel Channel, BrokerLink Publishing, ErrorQueue Errors,
    CancellationToken Closing);

/// <summary>A delivered message that is not yet acknowledged.</summary>
/// <param name="message">The message. Its ID is empty if the message has none.</param>
/// <param name="copies">The message's history.</param>
/// <param name="isFull">See <see cref="CopyHeaders.IsFull"/>.</param>
internal sealed class QueueDelivery(ReceivedMessage message, MessageCopies copies, bool isFull)
    : QueueDelivery<ReceivedMessage>(message.Id, message), ILimitedDelivery
{
    public required DeliverySource Source { get; init; }

    public required ulong Tag { get; init; }

    public MessageCopies Copies => copies;

    /// <summary>
    /// True also for a full frame. Otherwise the copies of a message that crashes the process would get no note, and
    /// would never be parked.
    /// </summary>
    public override bool IsRedelivered => copies.IsRedelivered || isFull;

    public override IReadOnlyDictionary<string, string> Headers => Message.Headers;

    public long Returns => copies.Returns;

    public bool NeedsCopy => copies.NeedsCopy;

    /// <summary>A full frame cannot show that it was requeued, so it would be parked again.</summary>
    public bool MayHaveCopy => copies.MayHaveCopy && !isFull;

    public bool IsRequeued => copies.IsRequeued;

    internal override string WhyNoId => "It has no message_id, which the inbox needs. Set that property, or IdOf.";

    /// <summary>Reads a delivery. It copies the body, because the client reuses its buffers.</summary>
    public static QueueDelivery Of(
        DeliverySource source, BasicDeliverEventArgs got, Func<ReceivedMessage, string?>? idOf)
    {
        MessageCopies copies = new(got.BasicProperties, got.Exchange, got.RoutingKey, got.Redelivered);
        ReceivedMessage message = new(got.BasicProperties.MessageId ?? "", got.Body.ToArray())
        {
            Properties = got.BasicProperties,
            Exchange = copies.Exchange,
            RoutingKey = copies.RoutingKey,
        };
        Exception? error = null;
        try
        {
            message = idOf is null ? message : message with { Id = idOf(message) ?? "" };
        }
        catch (Exception e)
        {
            (message, error) = (message with { Id = "" }, e);
        }

        bool isFull = CopyHeaders.IsFull(got.BasicProperties, source.Connection.FrameMax);
        return new(message, copies, isFull) { Source = source, Tag = got.DeliveryTag, IdError = error };
    }

    public override Task AcknowledgeAsync() =>
        Source.Channel.BasicAckAsync(Tag, multiple: false, CancellationToken.None).AsTask();

    public override async Task ParkAsync(string reason, CancellationToken cancellationToken)
    {
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Source.Closing);
        await Source.Errors.ParkAsync(this, reason, linked.Token).ConfigureAwait(false);
    }

    public Task CopyAsync(CancellationToken cancel) => CopyAsync(Source.Queue, Copies.Renewed(), cancel);

    /// <summary>Returns when the broker has confirmed the copy. Only then may the message be acknowledged.</summary>
    public Task CopyAsync(string queue, BasicProperties copy, CancellationToken cancel) =>
        CopyPublisher.PublishAsync(Source.Publishing, queue, copy, Message.Body, cancel);
}
