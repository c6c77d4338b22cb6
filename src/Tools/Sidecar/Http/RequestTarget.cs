using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Extensions;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.Sidecar;

/// <summary>Passes on a request's path and query without changing their encoding.</summary>
internal static partial class RequestTarget
{
    private static readonly UriCreationOptions Unchanged =
        new() { DangerousDisablePathAndQueryCanonicalization = true };

    /// <summary>The path and the query as they were sent, if that is safe to append to another address.</summary>
    public static string Of(HttpRequest request) =>
        request.HttpContext.Features.Get<IHttpRequestFeature>()?.RawTarget is ['/', ..] raw
        && !DotSegment().IsMatch(raw)
            ? raw
            : request.GetEncodedPathAndQuery() is ['/', ..] resolved ? resolved : "/";

    public static Uri At(string root, string target) =>
        new(target is ['/', ..] ? root + target : $"{root}/{target}", in Unchanged);

    [GeneratedRegex(@"^[^?]*/(\.|%2[eE]){1,2}([/?]|$)")]
    private static partial Regex DotSegment();
}
