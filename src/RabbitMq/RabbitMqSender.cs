using System.Text;
using Ccr.Resources.Xa;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace Ccr.Messaging;

/// <summary>
/// Sends an outbox's messages to RabbitMQ. They are persistent and mandatory, and each waits for the broker's
/// confirmation. The destination is the routing key, and the ID is the property message_id. It declares no queue.
/// </summary>
public sealed class RabbitMqSender : IMessageSender, IAsyncDisposable, IDisposable
{
    private const int ShortStringBytesMax = 255;
    private const string ContentType = "content-type";
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(1);

    private readonly IConnectionFactory _factory;
    private IConnection? _connection;
    private IChannel? _channel;
    private volatile bool _isDisposed;

    /// <summary>Creates a sender. It connects when it first sends, and again after a failure.</summary>
    /// <param name="broker">An address such as amqp://user:password@host:5672/vhost, or amqps://.</param>
    public RabbitMqSender(Uri broker)
        : this(new ConnectionFactory
        {
            Uri = broker ?? throw new ArgumentNullException(nameof(broker)),
            AutomaticRecoveryEnabled = false,
        })
    {
    }

    /// <summary>Creates a sender with the connection settings of a factory, such as a client certificate.</summary>
    public RabbitMqSender(IConnectionFactory factory) =>
        _factory = factory ?? throw new ArgumentNullException(nameof(factory));

    /// <summary>The exchange for all messages. With the default one, a destination is the name of a queue.</summary>
    public string Exchange { get; init; } = "";

    /// <inheritdoc/>
    public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(messages);
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        IChannel? channel = null;
        try
        {
            channel = await OpenAsync(cancellationToken).ConfigureAwait(false);
            RejectedMessage?[] results = await Task.WhenAll(
                messages.Select(message => PublishAsync(channel, message, cancellationToken))).ConfigureAwait(false);
            return [.. results.OfType<RejectedMessage>()];
        }
        catch (Exception) when (channel?.CloseReason is { ReplyCode: Constants.PreconditionFailed } reason)
        {
            // One message has closed the channel, for example by its size. The broker does not say which.
            if (messages is [{ } only])
            {
                return [new RejectedMessage(only, reason.ReplyText)];
            }

            int half = messages.Count / 2;
            return
            [
                .. await SendAsync([.. messages.Take(half)], cancellationToken).ConfigureAwait(false),
                .. await SendAsync([.. messages.Skip(half)], cancellationToken).ConfigureAwait(false),
            ];
        }
        catch (Exception e)
        {
            await CloseAsync().ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
            throw new IOException(e.Message, e); // an outage, which counts against no message
        }
    }

    /// <summary>Closes the connection. Dispose of the sender after the runtime that uses it.</summary>
    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        await CloseAsync().ConfigureAwait(false);
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => Blocking.Run(DisposeAsync().AsTask());

    private static bool IsTooLong(string text) => Encoding.UTF8.GetByteCount(text) > ShortStringBytesMax;

    private async Task<RejectedMessage?> PublishAsync(
        IChannel channel, OutboxMessage message, CancellationToken cancellation)
    {
        string? type = message.Headers.GetValueOrDefault(ContentType);
        if (message.Headers.Keys.Concat([message.Id, message.Destination, type ?? ""]).Any(IsTooLong))
        {
            return new RejectedMessage(message,
                $"AMQP allows {ShortStringBytesMax} bytes for an ID, a routing key, a content type and a header name.");
        }

        BasicProperties properties = new()
        {
            Persistent = true,
            MessageId = message.Id,
            ContentType = type,
            Headers = message.Headers.Where(header => header.Key != ContentType)
                .ToDictionary(header => header.Key, object? (header) => header.Value),
        };
        try
        {
            await channel.BasicPublishAsync(
                Exchange, message.Destination, mandatory: true, properties, message.Body, cancellation)
                .ConfigureAwait(false);
            return null;
        }
        catch (PublishException e)
        {
            return new RejectedMessage(message, e.IsReturn
                ? $"RabbitMQ has no queue for the routing key '{message.Destination}' at the exchange '{Exchange}'."
                : "RabbitMQ did not accept the message (basic.nack). Its queue may be full, or may have no quorum.");
        }
    }

    private async Task<IChannel> OpenAsync(CancellationToken cancellation)
    {
        if (_channel is { IsOpen: true } open)
        {
            return open;
        }

        await CloseAsync().ConfigureAwait(false);
        IConnection connection = await _factory.CreateConnectionAsync("Ccr outbox", cancellation).ConfigureAwait(false);
        _connection = connection;
        CreateChannelOptions confirmed =
            new(publisherConfirmationsEnabled: true, publisherConfirmationTrackingEnabled: true);
        return _channel = await connection.CreateChannelAsync(confirmed, cancellation).ConfigureAwait(false);
    }

    private async Task CloseAsync()
    {
        _channel = null;
        if (Interlocked.Exchange(ref _connection, null) is { } connection)
        {
            await EndAsync(connection).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        static async Task EndAsync(IConnection connection)
        {
            await using (connection.ConfigureAwait(false))
            {
                await connection.AbortAsync(CloseTimeout).ConfigureAwait(false);
            }
        }
    }
}
