using System.Text.Json;
using Ccr.Messaging;
using MassTransit;

namespace MassTransitOutbox;

/// <summary>Publishes the messages of Ccr's outbox through MassTransit. A destination names a message type.</summary>
internal sealed class MassTransitSender(IBus bus) : IMessageSender
{
    private static readonly Dictionary<string, Type> Types = new() { [nameof(Sold)] = typeof(Sold) };

    public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
    {
        // Publish returns when RabbitMQ has confirmed. If it throws, Ccr sends the batch again later.
        ILookup<bool, OutboxMessage> known = messages.ToLookup(message => Types.ContainsKey(message.Destination));
        await Task.WhenAll(known[true].Select(message => PublishAsync(message, cancellationToken)));
        return [.. known[false].Select(message => new RejectedMessage(message, "Its message type is unknown."))];
    }

    private Task PublishAsync(OutboxMessage message, CancellationToken cancellation) => bus.Publish(
        JsonSerializer.Deserialize(message.Body.Span, Types[message.Destination])!,
        context =>
        {
            context.MessageId = Guid.Parse(message.Id); // the same in each delivery, for the consumer's inbox
            context.GetPayload<RabbitMqSendContext>().Mandatory = true; // fails while no queue is bound
            foreach ((string name, string value) in message.Headers)
            {
                context.Headers.Set(name, value);
            }
        },
        cancellation);
}
