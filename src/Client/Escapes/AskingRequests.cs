using System.Diagnostics;

namespace Ccr.Client.Escapes;

/// <summary>
/// Recognizes the POST requests that only ask, and so may be repeated. They are judged by their path, because a payment
/// can have the same kind of body.
/// </summary>
internal static class AskingRequests
{
    /// <summary>
    /// The ends of the paths for OAuth tokens (RFC 6749) and introspection (RFC 7662), and for the searches of
    /// Elasticsearch, OpenSearch, Azure AI Search, Meilisearch, Typesense and Qdrant.
    /// </summary>
    private static readonly string[] Endings =
    [
        "/oauth/access_token", "/token.oauth2", "/introspect", "/introspection", "/introspect.oauth2", "/check_token",
        "/tokeninfo", "/_search", "/_msearch", "/_search/template", "/_msearch/template", "/_count", "/_mget",
        "/search", "/search.post.search", "/multi-search", "/multi_search", "/points/query",
    ];

    /// <summary>
    /// A path that ends with "token" may also pay with one, so an earlier segment must be among these.
    /// </summary>
    private static readonly string[] Authorities =
        ["oauth", "oauth2", "oidc", "openid", "openid-connect", "connect", "auth", "identity"];

    /// <summary>True while Npgsql or MySqlConnector opens a connection, and may call a provider of passwords.</summary>
    private static bool IsDriverOpening
    {
        get
        {
            Activity? span = Activity.Current;
            while (span is not null && !IsOpening(span.Source, span.OperationName))
            {
                span = span.Parent;
            }

            return span is not null;
        }
    }

    public static bool OnlyAsks(HttpMethod method, Uri address)
    {
        string path = address.AbsolutePath.TrimEnd('/');
        return IsDriverOpening || (method == HttpMethod.Post
            && (IsForToken(path.Split('/', StringSplitOptions.RemoveEmptyEntries))
                || Array.Exists(Endings, ending => path.EndsWith(ending, StringComparison.OrdinalIgnoreCase))));
    }

    /// <summary>True for the span in which a driver opens a connection.</summary>
    public static bool IsOpening(ActivitySource source, string span) => source.Name switch
    {
        "Npgsql" => span.StartsWith("CONNECT", StringComparison.Ordinal),
        "MySqlConnector" => span == "Open",
        _ => false,
    };

    private static bool IsForToken(string[] segments) =>
        segments is [.. var before, var last] && last.Equals("token", StringComparison.OrdinalIgnoreCase)
        && (before is [] || before.Intersect(Authorities, StringComparer.OrdinalIgnoreCase).Any());
}
