using Ccr.Client;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Ccr.Http;

/// <summary>When a request that arrives once more is executed again, and does not get the kept response.</summary>
internal enum RetryRule
{
    Never,
    WithOtherCredentials,
    AsAnotherAttempt,
    Always,
}

/// <summary>What an HTTP request was answered, for the case that it arrives once more.</summary>
internal sealed record KeptAnswer(
    int Status, KeyValuePair<string, StringValues>[] Headers, KeyValuePair<string, StringValues>[] Trailers,
    byte[] Body) : IKeptAnswer
{
    /// <summary>What the web server makes anew, beside the headers of one hop.</summary>
    private static readonly string[] OfServer = ["Date", "Server"];

    public RetryRule Retry { get; init; }

    /// <summary>The branch in which the request worked.</summary>
    public BranchContext? Branch { get; init; }

    /// <summary>What <see cref="Retry"/> compares: the request's credentials, or the number of its attempt.</summary>
    public string GivenTo { get; init; } = "";

    /// <inheritdoc/>
    public int Octets => 256 + Body.Length + (2 * GivenTo.Length) + Headers.Sum(OctetsOf) + Trailers.Sum(OctetsOf);

    /// <summary>The answer that was just given.</summary>
    public static KeptAnswer Of(HttpResponse response, byte[] body) => new(
        response.StatusCode,
        [
            .. response.Headers.Where(h => !HopHeaders.Contains(h.Key, response.Headers.Connection)
                && !OfServer.Contains(h.Key, StringComparer.OrdinalIgnoreCase)),
        ],
        response.HttpContext.Features.Get<IHttpResponseTrailersFeature>()?.Trailers?.ToArray() ?? [],
        body);

    /// <summary>Gives it once more.</summary>
    public async Task GiveAsync(HttpResponse response, CancellationToken cancellation)
    {
        response.StatusCode = Status;
        foreach ((string name, StringValues value) in Headers)
        {
            response.Headers[name] = value;
        }

        if (Body.Length > 0)
        {
            await response.Body.WriteAsync(Body, cancellation).ConfigureAwait(false);
        }

        foreach ((string name, StringValues value) in Trailers)
        {
            response.AppendTrailer(name, value);
        }
    }

    private static int OctetsOf(KeyValuePair<string, StringValues> header) =>
        2 * (header.Key.Length + header.Value.ToString().Length);
}
