using System.Globalization;
using System.Net;
using System.Text;
using Ccr.Client.Watching;

namespace Ccr.Services.Endpoints;

/// <summary>The parts of a request that the endpoints use.</summary>
/// <param name="Method">For example GET.</param>
/// <param name="Path">Not decoded: it is only compared with fixed paths.</param>
/// <param name="Query">Without the question mark.</param>
/// <param name="Host">The Host header without its port; null if there is none.</param>
internal sealed record HttpRequest(string Method, string Path, string Query, string? Host);

/// <summary>HTTP/1.1 with one request for each connection, and no request body (docs/internals/adr/0025).</summary>
internal static class HttpMessages
{
    /// <summary>Browsers send the cookies of every other port of the host too.</summary>
    public const int HeadBytesMax = 32 << 10;

    /// <summary>Reads up to the empty line. Returns null if the head is larger than the limit.</summary>
    /// <exception cref="EndOfStreamException">The client has closed the connection.</exception>
    public static async Task<string?> ReadHeadAsync(Stream stream, CancellationToken cancellation)
    {
        byte[] head = new byte[1024];
        for (int length = 0; length < HeadBytesMax;)
        {
            Array.Resize(ref head, length == head.Length ? 2 * length : head.Length);
            length += await stream.ReadAtLeastAsync(head.AsMemory(length), 1, true, cancellation).ConfigureAwait(false);
            if (head.AsSpan().IndexOf("\n\r\n"u8) >= 0 || head.AsSpan().IndexOf("\n\n"u8) >= 0)
            {
                return Encoding.Latin1.GetString(head, 0, length);
            }
        }

        return null;
    }

    /// <summary>Returns null for a malformed request.</summary>
    public static HttpRequest? Parse(string head)
    {
        string[] lines = [.. head.Split('\n').Select(line => line.TrimEnd('\r')).TakeWhile(line => line.Length > 0)];
        string[] hosts = [.. lines.Where(line => line.StartsWith("Host:", StringComparison.OrdinalIgnoreCase))];
        if (lines.FirstOrDefault()?.Split(' ') is not [var method, ['/', ..] target, "HTTP/1.1" or "HTTP/1.0"]
            || hosts.Length > 1)
        {
            return null;
        }

        string[] parts = target.Split('?', 2);
        return new HttpRequest(
            method, parts[0], parts is [_, var query] ? query : "",
            hosts is [var host] ? WithoutPort(host["Host:".Length..].Trim()) : null);
    }

    public static byte[] Format(EndpointResponse response, bool withBody)
    {
        StringBuilder head = new();
        head.Append(CultureInfo.InvariantCulture, $"HTTP/1.1 {response.Status} {(HttpStatusCode)response.Status}\r\n")
            .Append(CultureInfo.InvariantCulture, $"Date: {DateTimeOffset.UtcNow:R}\r\n")
            .Append(CultureInfo.InvariantCulture, $"Content-Type: {response.ContentType}\r\n")
            .Append(CultureInfo.InvariantCulture, $"Content-Length: {response.Body.Length}\r\n")
            .Append("Allow: GET, HEAD\r\nConnection: close\r\n");
        foreach ((string name, string value) in EndpointResponse.Headers)
        {
            head.Append(name).Append(": ").Append(value).Append("\r\n");
        }

        return [.. Encoding.ASCII.GetBytes(head.Append("\r\n").ToString()), .. withBody ? response.Body : []];
    }

    private static string WithoutPort(string host) =>
        (host.LastIndexOf(':') is int colon && colon > host.LastIndexOf(']') ? host[..colon] : host).Trim('[', ']');
}
