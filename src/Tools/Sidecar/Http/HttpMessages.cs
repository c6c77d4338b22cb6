using System.Net;
using System.Net.Http.Headers;
using Ccr.Client;
using Ccr.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Ccr.Sidecar;

/// <summary>Copies the requests and responses of a transaction between Kestrel and HttpClient.</summary>
internal static class HttpMessages
{
    public const string TokenHeader = LostTransaction.TokenHeader;

    /// <summary>The transaction's ID, which a handler may log.</summary>
    public const string IdHeader = "ccr-transaction-id";

    /// <summary>The value of <see cref="TokenHeader"/> for a call outside a transaction.</summary>
    public const string NoToken = "none";

    /// <summary>
    /// The response header by which a service's sidecar reports that it has undone the request. The sidecar of
    /// a caller from release 0.7.0 needs it to send that request again. Its value is the service's name.
    /// </summary>
    public const string UndoneHeader = "ccr-undone";

    public const string NoGrpc = "The sidecar does not support gRPC in a transaction.";

    public static bool IsRead(HttpRequest request) => OutsideRequests.IsRead(request.Method);

    /// <summary>Other offers of an upgrade, such as h2c and TLS, are ignored (RFC 9110, 7.8).</summary>
    public static bool IsWebSocket(HttpRequest request) =>
        request.HttpContext.Features.Get<IHttpExtendedConnectFeature>() is { IsExtendedConnect: true }
        || "websocket".Equals(request.Headers.Upgrade, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns why this request cannot be part of a transaction, or null.</summary>
    public static string? WhyUnsupported(HttpRequest request) =>
        request.ContentType?.StartsWith("application/grpc", StringComparison.OrdinalIgnoreCase) == true
            ? NoGrpc
        : IsWebSocket(request) || HttpMethods.IsConnect(request.Method)
            ? "The sidecar does not support an upgrade to a WebSocket or a tunnel in a transaction."
        : null;

    /// <summary>False for the headers of one hop, and for those of Ccr.</summary>
    /// <param name="header">The header's name.</param>
    /// <param name="connection">The message's header Connection.</param>
    public static bool IsPassed(string header, string? connection) =>
        !HopHeaders.Contains(header, connection) && !header.StartsWith("ccr-", StringComparison.OrdinalIgnoreCase)
        && !header.StartsWith("ccr_", StringComparison.OrdinalIgnoreCase); // CGI and WSGI make these two the same

    /// <exception cref="InvalidOperationException">The body is above its limit or the budget.</exception>
    public static Task<HeldBody> ReadBodyAsync(HttpContext http, CancellationToken cancellation) => HeldBody.ReadAsync(
        http.Request.Body,
        http.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: false }
            ? 0
            : http.Request.ContentLength,
        MemoryBudget.OfProcess, cancellation);

    /// <summary>The request has the header Host of its new address.</summary>
    public static HttpRequestMessage RequestOf(HttpRequest from, Uri to, HeldBody body)
    {
        HttpRequestMessage request = new(HttpMethod.Parse(from.Method), to) { Content = body };
        string? connection = from.Headers.Connection;
        foreach ((string name, StringValues values) in from.Headers)
        {
            _ = IsPassed(name, connection) && !name.Equals("Host", StringComparison.OrdinalIgnoreCase)
                && (request.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values)
                    || body.Headers.TryAddWithoutValidation(name, (IEnumerable<string?>)values));
        }

        return request;
    }

    /// <summary>Sends a request, frees its body, and reads its whole response.</summary>
    public static async Task<HttpResponseMessage> SendAsync(
        HttpMessageInvoker client, HttpRequestMessage request, CancellationToken cancellation)
    {
        HttpResponseMessage response = await client.SendAsync(request, cancellation);
        try
        {
            request.Content?.Dispose();
            using HttpContent sent = response.Content;
            long? length = !HasBody(request.Method.Method, response) ? 0
                : response.Headers.TransferEncodingChunked == true ? null
                : sent.Headers.ContentLength;
            response.Content = await HeldBody.ReadAsync(
                await sent.ReadAsStreamAsync(cancellation), length, MemoryBudget.OfProcess, cancellation);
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

    public static bool HasBody(string method, HttpResponseMessage response) =>
        (int)response.StatusCode is not (< 200 or 204 or 205 or 304) && !HttpMethods.IsHead(method);

    public static void CopyHeaders(HttpResponseMessage from, HttpResponse to)
    {
        string? connection = from.Headers.NonValidated.TryGetValues("Connection", out var named) ? $"{named}" : null;
        foreach ((string name, HeaderStringValues values) in
            from.Headers.NonValidated.Concat(from.Content.Headers.NonValidated))
        {
            if (IsPassed(name, connection))
            {
                to.Headers[name] = values.Count == 1 ? values.ToString() : new StringValues([.. values]);
            }
        }

        // RFC 9112, 6.3. Kestrel would respond with 500.
        if (from.StatusCode is < HttpStatusCode.OK or HttpStatusCode.NoContent or HttpStatusCode.ResetContent
            || from.Headers.NonValidated.Contains("Transfer-Encoding"))
        {
            to.ContentLength = null;
        }
    }

    /// <summary>Sends a response from <see cref="SendAsync"/>.</summary>
    public static async Task RespondAsync(
        HttpContext http, HttpResponseMessage response, CancellationToken cancellation)
    {
        http.Response.StatusCode = (int)response.StatusCode;
        CopyHeaders(response, http.Response);
        if (HasBody(http.Request.Method, response))
        {
            http.Response.ContentLength = ((HeldBody)response.Content).Length;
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
}
