using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace Ccr.Messaging;

/// <summary>The channel on which messages arrive.</summary>
/// <param name="Connection">The channel's connection.</param>
/// <param name="Channel">The channel on which the messages are acknowledged.</param>
/// <param name="Publishing">The connection for the messages' copies.</param>
/// <param name="Closing">Cancelled when the channel is being closed.</param>
internal sealed record DeliverySource(
    BrokerConnection Connection, IChannel Channel, BrokerLink Publishing, CancellationToken Closing);

/// <summary>A delivered message that is not yet acknowledged.</summary>
internal sealed class QueueDelivery : HeldMessage
{
    private QueueDelivery(ReceivedMessage message, MessageCopies copies, bool isFull)
        : base(message.Id)
    {
        (Message, Copies, IsFull) = (message, copies, isFull);

        // Otherwise the copies of a message that crashes the process would get no note, and would never be parked.
        (IsRedelivered, NeedsCopy) = (copies.IsRedelivered || isFull, copies.NeedsCopy);
    }

    public required DeliverySource Source { get; init; }

    public required ulong Tag { get; init; }

    /// <summary>The message. Its ID is empty if the message has none.</summary>
    public ReceivedMessage Message { get; }

    public MessageCopies Copies { get; }

    /// <inheritdoc cref="CopyHeaders.IsFull"/>
    public bool IsFull { get; }

    /// <summary>The exception that the option IdOf has thrown, or null.</summary>
    public Exception? IdError { get; private init; }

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

    public ValueTask AcknowledgeAsync() => Source.Channel.BasicAckAsync(Tag, multiple: false, CancellationToken.None);

    /// <summary>Returns when the broker has confirmed the copy. Only then may the message be acknowledged.</summary>
    public Task CopyAsync(string queue, BasicProperties copy, CancellationToken cancel) =>
        CopyPublisher.PublishAsync(Source.Publishing, queue, copy, Message.Body, cancel);
}
