using Microsoft.AspNetCore.Http;

namespace Ccr.Sidecar;

/// <summary>The service's program, as Sidecar:Program names it.</summary>
internal sealed class ProgramAddress(Uri address)
{
    public string Root { get; } = address.AbsoluteUri.TrimEnd('/');

    /// <summary>Directs a request to the program, and tells it how the request has arrived.</summary>
    public void Direct(HttpRequestMessage request, HttpContext http)
    {
        request.RequestUri = Of(http.Request);

        // Request.Host would decode an international name.
        request.Headers.Remove("Host");
        _ = http.Request.Headers.Host is [[_, ..] host] && request.Headers.TryAddWithoutValidation("Host", host);
        if (http.Connection.RemoteIpAddress is { } caller)
        {
            request.Headers.TryAddWithoutValidation("X-Forwarded-For", caller.ToString());
        }

        // A gateway in front knows the client's scheme better.
        _ = request.Headers.NonValidated.Contains("X-Forwarded-Proto")
            || request.Headers.TryAddWithoutValidation("X-Forwarded-Proto", http.Request.Scheme);
    }

    public Uri Of(HttpRequest request) => RequestTarget.At(Root, RequestTarget.Of(request));
}
