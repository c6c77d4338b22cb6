using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http;

/// <summary>The last response that a service has sent for one request.</summary>
/// <param name="Status">The response's status code.</param>
/// <param name="Kind">The response's mark.</param>
/// <param name="Attempt">The attempt that got the response. It is 0 if the caller does not count attempts.</param>
internal readonly record struct SentResponse(int Status, ResponseKind Kind, int Attempt);

/// <summary>
/// Lets a caller query a service for the response that it has sent, when a gateway removes response headers
/// (docs/internals/WIRE.md). The query is a GET, so it changes nothing if it reaches the application. Earlier releases
/// reject the query as unreadable.
/// </summary>
internal static class ResponseQuery
{
    private const string Suffix = ";query=1";
    private const int BodyBytesMax = 4_096;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>The context of the request that a query is about. Null if the given request is no query.</summary>
    public static RequestContext? ContextOf(HttpRequest request) =>
        request.Headers[RequestContext.Header] is [{ } text] && text.EndsWith(Suffix, StringComparison.Ordinal)
        && RequestContext.TryParse(text[..^Suffix.Length], out RequestContext? context)
            ? context
            : null;

    public static Task RespondAsync(HttpContext http, RequestContext context, SentResponse? sent)
    {
        http.Response.Headers[ResponseMarks.Header] = ResponseMarks.ValueOf(ResponseKind.Final);
        http.Response.Headers.CacheControl = "no-store";
        http.Response.ContentType = "text/plain";
        return http.Response.WriteAsync(sent is { } known ? TextOf(known, context.ToText()) : "ccr/1 none");
    }

    /// <summary>Gives a response its mark back, if the service confirms it.</summary>
    public static async Task RestoreMarkAsync(
        HttpRequestMessage request, HttpResponseMessage response, string context, int attempt,
        HttpMessageHandler handler, CancellationToken cancellation)
    {
        using HttpRequestMessage query = QueryFor(request, context);
        (string? text, bool isMarked) = await AskAsync(query, handler, cancellation).ConfigureAwait(false);

        // A gateway that keeps the header has produced the unmarked response itself.
        if (!isMarked && ResponseMarks.ValueOf(KindIn(text, [(int)response.StatusCode], attempt, context)) is { } mark)
        {
            response.Headers.Add(ResponseMarks.Header, mark);
        }
    }

    /// <summary>The mark of the service's redirect. Unknown if its last response was something else.</summary>
    public static async Task<ResponseKind> FindRedirectAsync(
        HttpRequestMessage request, FirstTarget first, string context, int attempt, HttpMessageHandler handler,
        CancellationToken cancellation)
    {
        using HttpRequestMessage query = QueryFor(request, context);
        query.RequestUri = first.Address;
        if (first.Authorization is { } credentials && !query.Headers.NonValidated.Contains("Authorization"))
        {
            query.Headers.TryAddWithoutValidation("Authorization", credentials); // a redirect removes them
        }

        (string? text, _) = await AskAsync(query, handler, cancellation).ConfigureAwait(false);
        return KindIn(text, [300, 301, 302, 303, 307, 308], attempt, context);
    }

    private static async Task<(string? Text, bool IsMarked)> AskAsync(
        HttpRequestMessage query, HttpMessageHandler handler, CancellationToken cancellation)
    {
        using HttpMessageInvoker invoker = new(handler, disposeHandler: false);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(Timeout);
        try
        {
            using HttpResponseMessage reply = await invoker.SendAsync(query, limit.Token).ConfigureAwait(false);
            if (reply.StatusCode != HttpStatusCode.OK)
            {
                return default;
            }

            await reply.Content.LoadIntoBufferAsync(BodyBytesMax, limit.Token).ConfigureAwait(false);
            return (await reply.Content.ReadAsStringAsync(limit.Token).ConfigureAwait(false),
                reply.Headers.Contains(ResponseMarks.Header));
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or IOException
            or OperationCanceledException or InvalidOperationException)
        {
            return default; // the response stays unmarked, so the transaction is rolled back
        }
    }

    /// <summary>The mark that a reply confirms for one of these statuses.</summary>
    private static ResponseKind KindIn(string? reply, int[] statuses, int attempt, string context) =>
        Array.Find(
            [ResponseKind.Final, ResponseKind.Provisional],
            kind => statuses.Any(status => reply == TextOf(new SentResponse(status, kind, attempt), context)));

    /// <summary>
    /// The body of the response to a query. A final response holds for every attempt, so its attempt is 0. The
    /// request's context is included, so that a cached reply cannot match.
    /// </summary>
    private static string TextOf(SentResponse sent, string context) => FormattableString.Invariant(
        $"ccr/1 {sent.Status} {ResponseMarks.ValueOf(sent.Kind)} {AttemptOf(sent)} {context}");

    private static int AttemptOf(SentResponse sent) => sent.Kind == ResponseKind.Final ? 0 : sent.Attempt;

    /// <summary>
    /// Builds the query with the request's URL and credentials, so that the gateway routes both alike.
    /// </summary>
    private static HttpRequestMessage QueryFor(HttpRequestMessage request, string context)
    {
        HttpRequestMessage query = new(HttpMethod.Get, request.RequestUri)
        {
            Version = request.Version,
            VersionPolicy = request.VersionPolicy,
        };
        foreach ((string name, HeaderStringValues values) in request.Headers.NonValidated)
        {
            if (name is not (RequestContext.Header or "Accept-Encoding" or "Connection" or "Expect" or "Range"
                or "Transfer-Encoding" or "Upgrade") && !name.StartsWith("If-", StringComparison.Ordinal))
            {
                query.Headers.TryAddWithoutValidation(name, values);
            }
        }

        query.Headers.Add(RequestContext.Header, context + Suffix);
        query.Headers.CacheControl = new CacheControlHeaderValue { NoCache = true, NoStore = true };
        return query;
    }
}
