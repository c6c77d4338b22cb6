using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Ccr.Sidecar;

/// <summary>
/// Lets a port without TLS serve gRPC beside HTTP/1. Kestrel chooses between the two only by what TLS has negotiated,
/// so a connection that begins with the preface of HTTP/2 gets that result (RFC 9113, 3.3).
/// </summary>
internal sealed class PlainHttp2 : ITlsApplicationProtocolFeature
{
    public ReadOnlyMemory<byte> ApplicationProtocol { get; } = "h2"u8.ToArray();

    private static ReadOnlySpan<byte> Preface => "PRI "u8;

    public static ConnectionDelegate Before(ConnectionDelegate next) => async connection =>
    {
        if (await HasPrefaceAsync(connection))
        {
            connection.Features.Set<ITlsConnectionFeature>(new TlsConnectionFeature());
            connection.Features.Set<ITlsApplicationProtocolFeature>(new PlainHttp2());
        }

        await next(connection);
    };

    private static async Task<bool> HasPrefaceAsync(ConnectionContext connection)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(
            connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().ConnectionClosedRequested);
        limit.CancelAfter(SidecarLimits.Handshake);
        try
        {
            PipeReader input = connection.Transport.Input;
            ReadOnlySequence<byte> start = (await input.ReadAtLeastAsync(Preface.Length, limit.Token)).Buffer;
            bool hasPreface = new SequenceReader<byte>(start).IsNext(Preface);
            input.AdvanceTo(start.Start);
            return hasPreface;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return false; // Kestrel deals with a silent or broken connection
        }
    }
}
