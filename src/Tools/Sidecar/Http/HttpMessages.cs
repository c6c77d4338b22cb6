using System.Buffers;
using System.Collections.Frozen;
using System.Net.Http.Headers;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Ccr.Sidecar;

/// <summary>Copies requests and responses between Kestrel and HttpClient.</summary>
internal static class HttpMessages
{
    public const string TokenHeader = Ccr.Http.LostTransaction.TokenHeader;

    private static readonly Task<byte[]> NoBody = Task.FromResult<byte[]>([]);

    private static readonly FrozenSet<string> OfOneHop = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "Connection", "Expect", "Host", "HTTP2-Settings", "Keep-Alive", "Proxy-Connection", "TE", "Trailer",
        "Transfer-Encoding", "Upgrade");

    /// <summary>A handler that adds nothing to a request, and follows nothing in a response.</summary>
    public static SocketsHttpHandler NewHandler() => new()
    {
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        ActivityHeadersPropagator = null,
        RequestHeaderEncodingSelector = static (_, _) => Encoding.Latin1,
        ResponseHeaderEncodingSelector = static (_, _) => Encoding.Latin1,

        // A request fails if the server closes its idle connection at that moment. Gunicorn does so after 2 s.
        PooledConnectionIdleTimeout = TimeSpan.FromMilliseconds(500),
    };

    public static bool IsRead(HttpRequest request) =>
        HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);

    /// <summary>Returns why the sidecar cannot relay this request, or null.</summary>
    public static string? WhyUnsupported(HttpRequest request) =>
        request.ContentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true
            ? "The sidecar does not support gRPC."
        : request.Headers.Upgrade is [not "h2c", ..] || HttpMethods.IsConnect(request.Method)
            ? "The sidecar does not support WebSockets and other upgrades."
        : null;

    public static bool HasBody(HttpContext http) =>
        http.Features.Get<IHttpRequestBodyDetectionFeature>() is not { CanHaveBody: false };

    /// <exception cref="InvalidOperationException">The body is too large.</exception>
    public static Task<byte[]> ReadBodyAsync(HttpContext http, CancellationToken cancellation) =>
        http.Request.ContentLength > SidecarLimits.BodyBytes ? throw TooLarge()
        : HasBody(http) ? ReadAsync(http.Request.Body, cancellation)
        : NoBody;

    /// <summary>
    /// The request always has content. HttpClient repeats a request without content if its connection closes before the
    /// response, although the server may have executed it.
    /// </summary>
    public static HttpRequestMessage RequestOf(HttpRequest from, Uri to, HttpContent content)
    {
        HttpRequestMessage request = new(HttpMethod.Parse(from.Method), to) { Content = content };
        foreach ((string name, StringValues values) in from.Headers)
        {
            _ = IsPassed(name) && (request.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values)
                || content.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values));
        }

        return request;
    }

    /// <summary>Sends a request, and reads its whole response.</summary>
    public static async Task<HttpResponseMessage> SendAsync(
        HttpMessageInvoker client, HttpRequestMessage request, CancellationToken cancellation)
    {
        HttpResponseMessage response = await client.SendAsync(request, cancellation);
        try
        {
            // LoadIntoBufferAsync would report the limit as a lost response, which is retried.
            using HttpContent sent = response.Content;
            response.Content =
                new ByteArrayContent(await ReadAsync(await sent.ReadAsStreamAsync(cancellation), cancellation));
            foreach ((string name, HeaderStringValues values) in sent.Headers.NonValidated)
            {
                response.Content.Headers.TryAddWithoutValidation(name, values);
            }

            return response;
        }
        catch
        {
            response.Dispose();
            throw;
        }
    }

    public static async Task RespondAsync(
        HttpContext http, HttpResponseMessage response, CancellationToken cancellation)
    {
        http.Response.StatusCode = (int)response.StatusCode;
        CopyHeaders(response.Headers, http.Response);
        CopyHeaders(response.Content.Headers, http.Response);
        if (http.Response.StatusCode is not (204 or 205 or 304) && !HttpMethods.IsHead(http.Request.Method))
        {
            if (response.Content.Headers.ContentLength is null)
            {
                await http.Response.Body.FlushAsync(cancellation); // a stream's first piece may come much later
            }

            await response.Content.CopyToAsync(http.Response.Body, cancellation);
        }
    }

    /// <summary>Sends an error of the sidecar itself.</summary>
    public static Task RespondAsync(HttpContext http, int status, string text)
    {
        http.Response.StatusCode = status;
        http.Response.ContentType = "text/plain; charset=utf-8";
        http.Response.Headers.XContentTypeOptions = "nosniff";
        return http.Response.WriteAsync($"Ccr: {text}\n", CancellationToken.None);
    }

    public static HttpRequestException ErrorOf(HttpResponseMessage response, string from) =>
        new($"{from} responded with {(int)response.StatusCode}.", null, response.StatusCode);

    private static async Task<byte[]> ReadAsync(Stream from, CancellationToken cancellation)
    {
        using MemoryStream body = new();
        using IMemoryOwner<byte> piece = MemoryPool<byte>.Shared.Rent(16 << 10);
        while (await from.ReadAsync(piece.Memory, cancellation) is > 0 and int count)
        {
            body.Write(body.Length + count <= SidecarLimits.BodyBytes ? piece.Memory.Span[..count] : throw TooLarge());
        }

        return body.ToArray();
    }

    private static InvalidOperationException TooLarge() =>
        new($"An HTTP body may have {SidecarLimits.BodyBytes >> 20} MiB in a transaction.");

    private static bool IsPassed(string header) =>
        !OfOneHop.Contains(header) && !header.StartsWith("ccr-", StringComparison.OrdinalIgnoreCase)
        && !header.StartsWith("ccr_", StringComparison.OrdinalIgnoreCase); // CGI and WSGI make these two the same

    private static void CopyHeaders(HttpHeaders from, HttpResponse to)
    {
        foreach ((string name, HeaderStringValues values) in from.NonValidated)
        {
            if (IsPassed(name))
            {
                to.Headers[name] = values.Count == 1 ? values.ToString() : new StringValues([.. values]);
            }
        }
    }
}
