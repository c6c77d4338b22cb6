using System.Diagnostics;
using System.Text;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace Ccr.Nats;

/// <summary>A connection to JetStream. Its owner replaces it after a failure.</summary>
internal sealed class NatsLink : IAsyncDisposable
{
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(1);

    private volatile string? _denial;

    /// <summary>By default the client replaces all characters beyond ASCII in a header.</summary>
    public NatsLink(NatsOpts settings)
    {
        Connection = new(settings with
        {
            HeaderEncoding = Encoding.UTF8,
            CaseSensitiveHeaders = true,
            RetryOnInitialConnect = false,
            SerializerRegistry = NatsDefaultSerializerRegistry.Default,
        });
        JetStream = new(Connection);
        Connection.ServerError += (_, error) =>
        {
            if (error.Kind == NatsServerErrorKind.PermissionsViolation)
            {
                _denial = error.Error;
            }

            return default;
        };
        Connected = Task.Run(() => Connection.ConnectAsync().AsTask());
    }

    public NatsConnection Connection { get; }

    public NatsJSContext JetStream { get; }

    public Task Connected { get; }

    public bool IsBroken => Connected.IsCompleted && Connection.ConnectionState != NatsConnectionState.Open;

    /// <summary>The last missing permission. The server does not respond to a request that it denies.</summary>
    public string? Denial => _denial;

    /// <summary>The server's limit for the headers and the body of a message.</summary>
    public int PayloadMax => Connection.ServerInfo?.MaxPayload ?? int.MaxValue;

    public static NatsOpts SettingsOf(Uri broker)
    {
        ArgumentNullException.ThrowIfNull(broker);
        return new() { Url = broker.OriginalString, Name = "Ccr" };
    }

    /// <summary>Returns when a stream has stored the message.</summary>
    /// <exception cref="NatsJSApiException">The stream has refused it.</exception>
    /// <exception cref="NatsNoRespondersException">No stream has the subject.</exception>
    /// <exception cref="NatsNoReplyException">The server has not responded in time.</exception>
    public async Task PublishAsync(
        string subject, NatsHeaders headers, ReadOnlyMemory<byte> body, CancellationToken cancel)
    {
        // If the client is traced, it replaces the header by its own span, which must belong to the message's trace.
        using Activity? trace = ActivityContext.TryParse(headers["traceparent"], null, out ActivityContext parent)
            ? new Activity("send") { TraceStateString = headers["tracestate"] }
                .SetParentId(parent.TraceId, parent.SpanId, parent.TraceFlags).Start()
            : null;
        NatsMsg<PubAckResponse> response = await Connection.RequestAsync(
            subject, body, headers, NatsRawSerializer<ReadOnlyMemory<byte>>.Default,
            NatsJSJsonSerializer<PubAckResponse>.Default, replyOpts: new() { ThrowIfNoResponders = true },
            cancellationToken: cancel).ConfigureAwait(false);
        if (response.Data?.Error is { ErrCode: > 0 } error)
        {
            throw new NatsJSApiException(error);
        }

        if (response.Data is not { Stream: not null, Seq: > 0, Error: null })
        {
            throw new NatsNoRespondersException(); // a plain subscriber has responded
        }
    }

    /// <summary>Returns when the server has read all that was sent before.</summary>
    public Task PingAsync(CancellationToken cancel) =>
        Connection.PingAsync(cancel).AsTask().WaitAsync(Connection.Opts.RequestTimeout, cancel);

    /// <summary>Closes the connection. Never throws, and waits a second at most.</summary>
    public async ValueTask DisposeAsync()
    {
        await CloseAsync().WaitAsync(CloseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task CloseAsync()
        {
            await Connected.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Connection.DisposeAsync().ConfigureAwait(false);
        }
    }
}
