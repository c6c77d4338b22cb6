using System.Text;

namespace Ccr.Client.Watching;

/// <summary>
/// The console, independent of a web server. AddCcr provides it and Ccr.Http maps it, though neither of the two
/// references the other (docs/internals/adr/0020).
/// </summary>
internal interface IConsoleSite
{
    /// <param name="path">Relative to the console's root, without a leading slash.</param>
    /// <param name="query">The encoded query string.</param>
    /// <param name="cancellation">Cancelled when the client has disconnected.</param>
    Task<EndpointResponse> GetAsync(string path, string query, CancellationToken cancellation);
}

/// <summary>A response of the console, a probe or the metrics.</summary>
internal sealed record EndpointResponse(int Status, string ContentType, byte[] Body)
{
    /// <summary>
    /// The headers of every response. With Trusted Types, the browser refuses to parse any string as HTML.
    /// </summary>
    public static IReadOnlyList<(string Name, string Value)> Headers { get; } =
    [
        ("Cache-Control", "no-store"),
        ("X-Content-Type-Options", "nosniff"),
        ("Referrer-Policy", "no-referrer"),
        ("Cross-Origin-Resource-Policy", "same-origin"),
        ("Content-Security-Policy",
            "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
            + "require-trusted-types-for 'script'"),
    ];

    public static EndpointResponse Text(int status, string line) =>
        new(status, "text/plain; charset=utf-8", Encoding.UTF8.GetBytes(line + "\n"));
}
