using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Ccr.Http;

/// <summary>
/// The header with which a replica forwards a request. It holds what the first replica knew about the request and its
/// connection, so that the application sees the caller's address and certificate, and never those of a replica.
/// </summary>
internal static class ForwardedRequest
{
    public const string Header = "ccr-forwarded";

    /// <summary>The header's value: the version and the fields, percent-encoded, with spaces between them.</summary>
    /// <param name="http">The request as it has arrived.</param>
    /// <param name="key">The receiver's key, from the store.</param>
    public static string Describe(HttpContext http, string key)
    {
        (HttpRequest request, ConnectionInfo connection) = (http.Request, http.Connection);
        string?[] fields =
        [
            "1", key, request.Scheme, request.Headers.Host, request.PathBase.Value, request.Path.Value,
            request.QueryString.Value, http.Features.Get<IHttpRequestFeature>()?.RawTarget,
            EndPointOf(connection.RemoteIpAddress, connection.RemotePort),
            EndPointOf(connection.LocalIpAddress, connection.LocalPort),
            connection.ClientCertificate is { } certificate ? Convert.ToBase64String(certificate.RawData) : "",
            http.Features.Get<IHttpMaxRequestBodySizeFeature>()?.MaxRequestBodySize
                ?.ToString(CultureInfo.InvariantCulture),
            http.Features.Get<IHttpBodyControlFeature>() is { AllowSynchronousIO: true } ? "sync" : "async",
        ];
        return string.Join(' ', fields.Select(field => Uri.EscapeDataString(field ?? "")));
    }

    /// <summary>Makes a request look as it did at the first replica. False when it lacks this replica's key.</summary>
    public static bool TryRestore(HttpContext http, string key)
    {
        string[] fields = [.. http.Request.Headers[Header].ToString().Split(' ').Select(Uri.UnescapeDataString)];
        if (fields is not
            [
                "1", string given, string scheme, string host, string pathBase, string path, string query,
                string target, string remote, string local, string certificate, string bodyLimit, string io, ..
            ]
            || !CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(given), Encoding.UTF8.GetBytes(key)))
        {
            return false;
        }

        IHttpRequestFeature request = http.Features.GetRequiredFeature<IHttpRequestFeature>();
        (request.Scheme, request.PathBase, request.Path) = (scheme, pathBase, path);
        (request.QueryString, request.RawTarget, request.Headers.Host) = (query, target, host);
        request.Headers.Remove(Header);

        // Set new feature objects, because those of the web server belong to the connection, which many requests share.
        _ = IPEndPoint.TryParse(remote, out IPEndPoint? from);
        _ = IPEndPoint.TryParse(local, out IPEndPoint? to);
        http.Features.Set<IHttpConnectionFeature>(new HttpConnectionFeature
        {
            ConnectionId = http.Features.Get<IHttpConnectionFeature>()?.ConnectionId ?? "",
            RemoteIpAddress = from?.Address,
            RemotePort = from?.Port ?? 0,
            LocalIpAddress = to?.Address,
            LocalPort = to?.Port ?? 0,
        });
        TlsConnectionFeature tls = new();
        if (certificate.Length > 0)
        {
            tls.ClientCertificate = X509CertificateLoader.LoadCertificate(Convert.FromBase64String(certificate));
            http.Response.RegisterForDispose(tls.ClientCertificate);
        }

        http.Features.Set<ITlsConnectionFeature>(tls);
        http.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize =
            long.TryParse(bodyLimit, CultureInfo.InvariantCulture, out long limit) ? limit : null;
        http.Features.GetRequiredFeature<IHttpBodyControlFeature>().AllowSynchronousIO = io == "sync";
        return true;
    }

    private static string EndPointOf(IPAddress? address, int port) =>
        address is null ? "" : new IPEndPoint(address, port).ToString();
}
