using System.Text;
using RabbitMQ.Client;

namespace Ccr.Messaging;

/// <summary>A message from a RabbitMQ queue.</summary>
/// <param name="Id">The message's ID, which is the same in every delivery.</param>
/// <param name="Body">The message's content.</param>
public sealed record ReceivedMessage(string Id, ReadOnlyMemory<byte> Body)
{
    /// <summary>The exchange to which the message was first published.</summary>
    public string Exchange { get; init; } = "";

    /// <summary>The routing key with which the message was first published.</summary>
    public string RoutingKey { get; init; } = "";

    /// <summary>The message's AMQP properties, such as ReplyTo, CorrelationId and Type.</summary>
    public IReadOnlyBasicProperties Properties { get; init; } = new BasicProperties();

    /// <summary>The headers whose values are text. <see cref="Properties"/> has all headers.</summary>
    public IReadOnlyDictionary<string, string> Headers => (Properties.Headers ?? new Dictionary<string, object?>())
        .Where(header => header.Value is byte[] or string).ToDictionary(
            header => header.Key, header => header.Value as string ?? Encoding.UTF8.GetString((byte[])header.Value!));
}

/// <summary>Handles the messages of a <see cref="RabbitMqConsumer"/>. Each attempt has a new service scope.</summary>
public interface IRabbitMqHandler
{
    /// <summary>
    /// Handles a message in a Ccr transaction. The transaction commits when this method returns, and is rolled back
    /// when it throws.
    /// </summary>
    /// <param name="message">A message that has not taken effect yet.</param>
    /// <param name="cancellationToken">Cancelled when the transaction can no longer commit.</param>
    Task HandleAsync(ReceivedMessage message, CancellationToken cancellationToken);
}
