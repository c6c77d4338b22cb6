using System.Buffers;
using System.Collections.Frozen;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Ccr.Http;

/// <summary>
/// Passes a request to the replica that has its branch, and streams both bodies over HTTP/2. The forwarder adds no mark
/// to the response, so the caller sees it as one more gateway.
/// </summary>
internal sealed class Forwarder : IDisposable
{
    private static readonly HttpRequestOptionsKey<NodeName> Owner = new("ccr-owner");

    private static readonly FrozenSet<string> NotPassed =
        FrozenSet.Create(StringComparer.OrdinalIgnoreCase, "Expect", "Host", ForwardedRequest.Header);

    private readonly ApplicationCertificate? _certificate;
    private readonly HttpMessageInvoker _client;

    public Forwarder(ApplicationCertificate? certificate)
    {
        _certificate = certificate;
        _client = new HttpMessageInvoker(new SocketsHttpHandler
        {
            ConnectCallback = ConnectAsync,
            ConnectTimeout = TimeSpan.FromSeconds(5),
            PooledConnectionLifetime = TimeSpan.FromMinutes(1), // each handshake validates the certificates again
            EnableMultipleHttp2Connections = true,
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
            ActivityHeadersPropagator = null,
            RequestHeaderEncodingSelector = static (_, _) => Encoding.UTF8,
            ResponseHeaderEncodingSelector = static (_, _) => Encoding.UTF8,
        });
    }

    /// <summary>
    /// Forwards the request to the replica that owns the branch. Returns why its response has not arrived, or null.
    /// </summary>
    public async Task<string?> SendAsync(HttpContext http, NodeName owner, string address, string key)
    {
        ForwardedBody? body = ForwardedBody.Of(http);
        using HttpRequestMessage request = RequestOf(http, address, key, body);
        request.Options.Set(Owner, owner);
        try
        {
            using HttpResponseMessage response =
                await _client.SendAsync(request, http.RequestAborted).ConfigureAwait(false);
            await CopyAsync(response, http).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            if (http.Response.HasStarted || http.RequestAborted.IsCancellationRequested)
            {
                http.Abort(); // the caller must not take a part of the response for all of it
            }
            else
            {
                http.Response.Clear();
                http.Response.StatusCode = StatusCodes.Status502BadGateway;
            }

            return http.RequestAborted.IsCancellationRequested ? null : e.GetBaseException().Message;
        }
        finally
        {
            await (body?.EndAsync() ?? Task.CompletedTask).ConfigureAwait(false);
        }
    }

    public void Dispose() => _client.Dispose();

    private static HttpRequestMessage RequestOf(HttpContext http, string address, string key, HttpContent? body)
    {
        HttpRequestMessage request = new(HttpMethod.Parse(http.Request.Method), $"http://{address}/")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = body,
        };
        foreach ((string name, StringValues values) in http.Request.Headers)
        {
            if (!NotPassed.Contains(name) && !HopHeaders.Contains(name, http.Request.Headers.Connection)
                && !request.Headers.TryAddWithoutValidation(name, values.ToArray()))
            {
                (request.Content ??= new ByteArrayContent([])).Headers.TryAddWithoutValidation(name, values.ToArray());
            }
        }

        if (Activity.Current is { IdFormat: ActivityIdFormat.W3C, Id: { } span })
        {
            request.Headers.Remove("traceparent");
            request.Headers.Add("traceparent", span);
        }

        request.Headers.TryAddWithoutValidation(ForwardedRequest.Header, ForwardedRequest.Describe(http, key));
        if (http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = null; // the owner applies this limit, or that of its endpoint
        }

        return request;
    }

    private static async Task CopyAsync(HttpResponseMessage from, HttpContext http)
    {
        HttpResponse to = http.Response;
        to.StatusCode = (int)from.StatusCode;
        foreach ((string name, HeaderStringValues values) in
            from.Headers.NonValidated.Concat(from.Content.Headers.NonValidated))
        {
            to.Headers[name] = values.ToArray();
        }

        Stream body = await from.Content.ReadAsStreamAsync(http.RequestAborted).ConfigureAwait(false);
        byte[] buffer = ArrayPool<byte>.Shared.Rent(16 << 10);
        try
        {
            // A stream's headers must not wait for its first message. A gRPC status must end its stream at once.
            Task<int> reading = body.ReadAsync(buffer, http.RequestAborted).AsTask();
            if (!reading.IsCompleted && to.ContentLength is null && !to.Headers.ContainsKey("grpc-status"))
            {
                await ((Task)to.Body.FlushAsync(http.RequestAborted))
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            for (int count = await reading.ConfigureAwait(false); count > 0;)
            {
                await to.Body.WriteAsync(buffer.AsMemory(0, count), http.RequestAborted).ConfigureAwait(false);
                count = await body.ReadAsync(buffer, http.RequestAborted).ConfigureAwait(false);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }

        foreach ((string name, HeaderStringValues values) in from.TrailingHeaders.NonValidated)
        {
            if (to.SupportsTrailers())
            {
                to.AppendTrailer(name, values.ToArray());
            }
        }
    }

    /// <summary>Connects to a replica. Without a certificate, only loopback addresses are allowed (SEM-23).</summary>
    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        string address = FrameAddress.Tcp(context.DnsEndPoint.Host.Trim('[', ']'), context.DnsEndPoint.Port).ToString();
        Socket socket = await FrameDialer.ConnectAsync(address, cancellation).ConfigureAwait(false);
        Stream stream = new NetworkStream(socket, ownsSocket: true);
        try
        {
            if (_certificate is null)
            {
                return IPAddress.IsLoopback(((IPEndPoint)socket.RemoteEndPoint!).Address)
                    ? stream
                    : throw new IOException("It is on another machine, and this replica has no certificate.");
            }

            context.InitialRequestMessage.Options.TryGetValue(Owner, out NodeName owner);
            SslClientAuthenticationOptions options = _certificate.Calling(owner);
            options.ApplicationProtocols = [SslApplicationProtocol.Http2];
            SslStream tls = new(stream);
            stream = tls;
            await tls.AuthenticateAsClientAsync(options, cancellation).ConfigureAwait(false);
            return tls;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
