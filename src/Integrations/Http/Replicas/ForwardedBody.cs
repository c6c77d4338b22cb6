using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Ccr.Http;

/// <summary>The body of a request that is forwarded. Each part is sent at once, as a gRPC stream needs it.</summary>
internal sealed class ForwardedBody(PipeReader body) : HttpContent
{
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _ended = new(); // without a timer: nothing to dispose of
    private Task? _copying;

    /// <summary>Wraps the request's body. Returns null for a request without a body.</summary>
    public static ForwardedBody? Of(HttpContext http)
    {
        if (HttpSupport.IsGrpc(http.Request.ContentType)
            && http.Features.Get<IHttpMinRequestBodyDataRateFeature>() is { } rate)
        {
            rate.MinDataRate = null; // a stream may be idle
        }

        return http.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false }
            ? null
            : new ForwardedBody(http.Request.BodyReader);
    }

    /// <summary>
    /// Stops the copying, and waits for it. The response may end first, and the body must not be read after the request
    /// has ended.
    /// </summary>
    public async Task EndAsync()
    {
        await _ended.CancelAsync().ConfigureAwait(false);
        Task copying;
        lock (_lock)
        {
            copying = _copying ??= Task.CompletedTask;
        }

        await copying.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            return _copying is null
                ? _copying = CopyAsync(stream, cancellationToken)
                : Task.FromException(new IOException("The body of the request cannot be sent a second time."));
        }
    }

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }

    private async Task CopyAsync(Stream to, CancellationToken cancellation)
    {
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, _ended.Token);
        await to.FlushAsync(linked.Token).ConfigureAwait(false); // the headers
        for (bool isLast = false; !isLast;)
        {
            ReadResult read = await body.ReadAsync(linked.Token).ConfigureAwait(false);
            try
            {
                foreach (ReadOnlyMemory<byte> part in read.Buffer)
                {
                    await to.WriteAsync(part, linked.Token).ConfigureAwait(false);
                }
            }
            finally
            {
                body.AdvanceTo(read.Buffer.End);
            }

            isLast = read.IsCompleted;
            await (isLast ? Task.CompletedTask : to.FlushAsync(linked.Token)).ConfigureAwait(false);
        }
    }
}
