using System.Net;
using System.Net.Sockets;
using System.Text;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http;

/// <summary>The request by which a caller finds the first replica of a service (docs/internals/WIRE.md).</summary>
internal static class Discovery
{
    /// <summary>The request header, the last segment of the path, and the name of the HttpClient.</summary>
    public const string Name = OutsideRequests.DiscoveryHeader;

    private const int ResponseBytesMax = 512;

    /// <summary>
    /// Sends the request by HTTP/1.1, and then by HTTP/2 if necessary. A gRPC address may accept only HTTP/2, which a
    /// client has to know beforehand.
    /// </summary>
    /// <exception cref="IOException">No replica has responded.</exception>
    public static async Task<string> AskAsync(
        HttpClient client, string service, string address, bool isUrgent, CancellationToken cancellation)
    {
        Uri target = new($"{new Uri(address).GetLeftPart(UriPartial.Path).TrimEnd('/')}/{Name}");
        string? failure = null;
        foreach (Version version in (Version[])[HttpVersion.Version11, HttpVersion.Version20])
        {
            using HttpRequestMessage request = new(HttpMethod.Post, target)
            {
                Version = version,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            request.Headers.Add(Name, Uri.EscapeDataString(service) + (isUrgent ? "" : ";idle"));
            try
            {
                using HttpResponseMessage response = await client
                    .SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation).ConfigureAwait(false);
                if (response.IsSuccessStatusCode)
                {
                    return await ReadAsync(response, cancellation).ConfigureAwait(false);
                }

                failure ??= $"was answered with {(int)response.StatusCode}";
                if ((int)response.StatusCode is not (400 or 415 or 426 or 464 or 505))
                {
                    break;
                }
            }
            catch (HttpRequestException e)
            {
                failure ??= $"failed: {Printable.Clause(e.Message)}";
                if (e.HttpRequestError is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError)
                {
                    break;
                }
            }
            catch (SocketException e) // HttpClient does not wrap a reset that comes just after the handshake
            {
                failure ??= $"failed: {Printable.Clause(e.Message)}";
                break;
            }
        }

        string shown = target.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped);
        throw new IOException($"POST {shown} {failure}.");
    }

    /// <summary>
    /// Responds to a request that has the discovery header, even if a gateway has rewritten its path.
    /// </summary>
    public static async Task RespondAsync(HttpContext http, string service, IServiceNetwork network)
    {
        string[] fields = http.Request.Headers[Name].ToString().Split(';');
        bool isAddressed = Uri.UnescapeDataString(fields[0]) == service;
        string? text = isAddressed
            ? await network.IntroduceAsync(fields is not [_, "idle", ..], http.RequestAborted).ConfigureAwait(false)
            : null;
        if (text is not null)
        {
            network.NoteRouted();
        }

        http.Response.Headers.CacheControl = "no-store";
        http.Response.StatusCode = text is not null ? StatusCodes.Status200OK
            : isAddressed ? StatusCodes.Status503ServiceUnavailable
            : StatusCodes.Status421MisdirectedRequest;
        http.Response.ContentType = "text/plain";
        await http.Response.WriteAsync(text ?? "", http.RequestAborted).ConfigureAwait(false);
    }

    private static async Task<string> ReadAsync(HttpResponseMessage response, CancellationToken cancellation)
    {
        Stream body = await response.Content.ReadAsStreamAsync(cancellation).ConfigureAwait(false);
        byte[] bytes = new byte[ResponseBytesMax];
        int count = await body.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancellation)
            .ConfigureAwait(false);
        return Encoding.ASCII.GetString(bytes, 0, count);
    }
}
