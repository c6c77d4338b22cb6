using System.Text.Json;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace Ccr.Demo.Messages;

/// <summary>The quorum queues of the demonstration, through RabbitMQ.Client.</summary>
public static class Queues
{
    public const string Orders = "orders", Replies = "replies";

    public static Task<IConnection> ConnectAsync(Uri broker) =>
        new ConnectionFactory { Uri = broker }.CreateConnectionAsync();

    /// <summary>Replaces these queues by empty ones.</summary>
    public static async Task CreateAsync(Uri broker, params string[] names)
    {
        await using IConnection connection = await ConnectAsync(broker);
        await using IChannel channel = await connection.CreateChannelAsync();
        foreach (string name in names)
        {
            await channel.QueueDeleteAsync(name);
            await channel.QueueDeclareAsync(
                name, durable: true, exclusive: false, autoDelete: false,
                new Dictionary<string, object?> { ["x-queue-type"] = "quorum" });
        }
    }

    /// <summary>Acknowledges each message after its handler. The client reconnects by itself.</summary>
    /// <param name="connection">Disposing of it ends the consumer.</param>
    /// <param name="queue">The queue.</param>
    /// <param name="handle">Gets the message's ID and its body.</param>
    /// <param name="concurrency">How many handlers run at once.</param>
    public static async Task ConsumeAsync<T>(
        IConnection connection, string queue, Func<string, T, Task> handle, ushort concurrency = 1)
    {
        IChannel channel = await connection.CreateChannelAsync(new(false, false, null, concurrency));
        await channel.BasicQosAsync(0, (ushort)(concurrency == 1 ? 500 : 2 * concurrency), global: false);
        AsyncEventingBasicConsumer consumer = new(channel);
        consumer.ReceivedAsync += async (_, delivery) =>
        {
            T body = JsonSerializer.Deserialize<T>(delivery.Body.Span, JsonSerializerOptions.Web)!;
            await handle(delivery.BasicProperties.MessageId!, body);
            await channel.BasicAckAsync(delivery.DeliveryTag, multiple: false, CancellationToken.None);
        };
        await channel.BasicConsumeAsync(queue, autoAck: false, consumer);
    }
}
