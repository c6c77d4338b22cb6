using System.Net;
using System.Text;

namespace Ccr.Sidecar;

/// <summary>
/// Sends requests to one server. It sends none twice, adds nothing to a request, and follows nothing in a response.
/// </summary>
/// <param name="stall">How long a server that has begun to respond may leave the request unread.</param>
internal sealed class OnceHandler(TimeSpan stall) : HttpMessageHandler
{
    /// <summary>Much longer than a connection stays idle in the pool.</summary>
    private const int DistrustMs = 60_000;

    private readonly HttpMessageInvoker _pooled = new(NewHandler(Timeout.InfiniteTimeSpan, stall));
    private readonly HttpMessageInvoker _unpooled = new(NewHandler(TimeSpan.Zero, stall));
    private volatile bool _keepsConnections;
    private long _distrustedUntilMs;

    public OnceHandler()
        : this(SidecarLimits.UnreadRequest)
    {
    }

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        bool isPooled = request.Version.Major > 1
            || (_keepsConnections && Environment.TickCount64 >= Volatile.Read(ref _distrustedUntilMs));
        ServerConnection.BeginRequest();
        try
        {
            HttpResponseMessage response = await (isPooled ? _pooled : _unpooled).SendAsync(request, cancellationToken);

            // HttpClient would reuse a connection that a server of HTTP/1.0 is about to close (RFC 9112, 9.3). It would
            // also take the body that some frameworks send with a 204 for the start of the next response.
            _keepsConnections = response.Version > HttpVersion.Version10;
            if (response.Headers.ConnectionClose != true && (!_keepsConnections
                || (response.StatusCode == HttpStatusCode.NoContent && response.Content.Headers.ContentLength > 0)))
            {
                Volatile.Write(ref _distrustedUntilMs, Environment.TickCount64 + DistrustMs);
            }

            return response;
        }
        catch (HttpRequestException e) when (e.InnerException is IOException cause)
        {
            throw new HttpRequestException(
                e.HttpRequestError,
                cause is HttpIOException ? ServerConnection.Closed : cause.Message,
                e.InnerException);
        }
    }

    protected override void Dispose(bool disposing)
    {
        _pooled.Dispose();
        _unpooled.Dispose();
        base.Dispose(disposing);
    }

    private static SocketsHttpHandler NewHandler(TimeSpan lifetime, TimeSpan stall) => new()
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        ActivityHeadersPropagator = null,
        EnableMultipleHttp2Connections = true,
        RequestHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
        ResponseHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
        PooledConnectionLifetime = lifetime,

        // A request fails if the server closes its idle connection at that moment. Gunicorn does so after 2 s.
        PooledConnectionIdleTimeout = TimeSpan.FromMilliseconds(500),

        // HTTP/2 repeats only what the server has declared unprocessed, and reads while it writes.
        PlaintextStreamFilter = (context, _) => new(context.NegotiatedHttpVersion.Major > 1
            ? context.PlaintextStream
            : new ServerConnection(context.PlaintextStream, stall)),
    };
}
