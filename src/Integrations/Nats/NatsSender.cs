using Ccr.Messaging;
using NATS.Client.Core;
using NATS.Client.JetStream;

namespace Ccr.Nats;

/// <summary>
/// Sends an outbox's messages to NATS JetStream. The destination is the subject, and each message waits for its
/// stream's acknowledgement. The sender creates no stream.
/// </summary>
public sealed class NatsSender : IMessageSender, IAsyncDisposable, IDisposable
{
    private readonly Lock _lock = new();
    private readonly NatsOpts _settings;
    private (NatsLink Link, InterestGuard Guard)? _current;
    private bool _isDisposed;

    /// <summary>Creates a sender. It connects when it first sends, and again after a failure.</summary>
    /// <param name="broker">An address such as nats://user:password@host:4222, or tls://.</param>
    public NatsSender(Uri broker)
        : this(NatsLink.SettingsOf(broker))
    {
    }

    /// <summary>Creates a sender with the client's settings, such as a credentials file or several servers.</summary>
    public NatsSender(NatsOpts settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        _settings = settings;
    }

    /// <inheritdoc/>
    public bool AcceptsConcurrentCalls => true;

    /// <inheritdoc/>
    public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
        IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(messages);
        (NatsLink link, InterestGuard guard) = Connect();
        try
        {
            await link.Connected.WaitAsync(cancellationToken).ConfigureAwait(false);
            RejectedMessage?[] results = await Task.WhenAll(
                messages.Select(one => SendAsync(link, guard, one, cancellationToken))).ConfigureAwait(false);
            return [.. results.OfType<RejectedMessage>()];
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            await DropAsync(link).ConfigureAwait(false);
            throw new IOException($"NATS is not available: {e.GetBaseException().Message}", e);
        }
    }

    /// <summary>Closes the connection. Dispose of the sender after the runtime that uses it.</summary>
    public ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            _isDisposed = true;
            return _current?.Link.DisposeAsync() ?? default;
        }
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => _ = DisposeAsync().AsTask();

    private static async Task<RejectedMessage?> SendAsync(
        NatsLink link, InterestGuard guard, OutboxMessage message, CancellationToken cancel)
    {
        string subject = message.Destination;
        if (MessageFormat.WhyUnfit(message) is { } why)
        {
            return new(message, why);
        }

        if (message.Mandatory && await guard.DroppingStreamAsync(subject, cancel).ConfigureAwait(false) is { } stream)
        {
            return Later($"The stream {stream} has interest retention, and no consumer for the subject '{subject}'.");
        }

        try
        {
            await link.PublishAsync(subject, MessageFormat.HeadersOf(message), message.Body, cancel)
                .ConfigureAwait(false);
            return null;
        }
        catch (NatsPayloadTooLargeException)
        {
            return new(message, $"The message and its headers exceed NATS's max_payload of {link.PayloadMax} bytes.");
        }
        catch (NatsJSApiException e)
        {
            return new(message, $"The stream has refused the message: {e.Message}.")
            {
                TryLater = !ApiErrors.IsOfMessage(e.Error.ErrCode),
            };
        }
        catch (NatsNoRespondersException)
        {
            // A stream that starts or elects its leader looks the same, so not even an optional message is dropped.
            return Later($"NATS has no stream for the subject '{subject}'.");
        }
        catch (NatsNoReplyException) when (!link.IsBroken)
        {
            await link.PingAsync(cancel).ConfigureAwait(false);
            return Later(link.Denial is { } denial && denial.Contains($"\"{subject}\"", StringComparison.Ordinal)
                ? $"{denial}."
                : $"No stream has acknowledged the message. The subject '{subject}' may have none.");
        }

        RejectedMessage Later(string reason) => new(message, reason) { TryLater = true };
    }

    /// <summary>The client would keep a message until it has reconnected, and would not say why it cannot.</summary>
    private (NatsLink Link, InterestGuard Guard) Connect()
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (_current is not { Link.IsBroken: false })
            {
                _ = _current?.Link.DisposeAsync().AsTask();
                NatsLink link = new(_settings);
                _current = (link, new(link));
            }

            return _current.Value;
        }
    }

    private ValueTask DropAsync(NatsLink link)
    {
        lock (_lock)
        {
            _current = _current?.Link == link ? null : _current;
        }

        return link.DisposeAsync();
    }
}
