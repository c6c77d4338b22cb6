using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Ccr.Sidecar;

/// <summary>Recognizes a call that the program's HTTP client has repeated by itself, without any mark.</summary>
internal static class CallFingerprint
{
    /// <summary>Parts of the names of headers that tracers and retry policies set anew for each copy.</summary>
    private static readonly string[] OfCopy =
    [
        "trace", "tracing", "span-id", "baggage", "correlation", "request-id", "requestid", "request-context",
        "request-start", "x-b3-", "x-datadog-", "x-instana-", "newrelic", "uberctx-", "sw8", "retry", "attempt",
        "amz-sdk-request",
    ];

    private static readonly string[] Ignored = ["b3", "content-length", "date", "expect", "host"];

    public static string Of(HttpRequest request, Uri address, HeldBody body)
    {
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        List<string> lines = [];
        foreach ((string header, StringValues values) in request.Headers)
        {
            string name = header.ToLowerInvariant();
            if (HttpMessages.IsPassed(name, request.Headers.Connection) && !Ignored.Contains(name)
                && !Array.Exists(OfCopy, part => name.Contains(part, StringComparison.Ordinal)))
            {
                lines.Add($"{name}: {values}\n");
            }
        }

        lines.Sort(StringComparer.Ordinal);
        hash.AppendData(Encoding.UTF8.GetBytes($"{request.Method} {address.OriginalString}\n{string.Concat(lines)}\n"));
        foreach (ReadOnlyMemory<byte> piece in body.Pieces)
        {
            hash.AppendData(piece.Span);
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }
}
