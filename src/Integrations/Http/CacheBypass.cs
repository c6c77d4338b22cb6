using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.OutputCaching;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Microsoft.Net.Http.Headers;

namespace Ccr.Http;

/// <summary>
/// Keeps caches away from the requests of a transaction. Its responses can show changes that are later rolled back, and
/// a cached response lacks the transaction's own changes.
/// </summary>
internal sealed class CacheBypass : IOutputCachePolicy, IPostConfigureOptions<OutputCacheOptions>
{
    private const string Bypass = "no-cache, no-store";

    private static readonly string[] OtherControls = [HeaderNames.Expires, "Surrogate-Control", "X-Accel-Expires"];

    /// <summary>The output cache ignores Cache-Control, so it gets a policy.</summary>
    public static void AddTo(IServiceCollection services) => services.TryAddEnumerable(
        ServiceDescriptor.Singleton<IPostConfigureOptions<OutputCacheOptions>, CacheBypass>());

    /// <summary>Makes a proxy pass on the request that a caller sends.</summary>
    public static void Apply(HttpRequestMessage request)
    {
        if (OutsideRequests.IsRead(request))
        {
            request.Headers.TryAddWithoutValidation(HeaderNames.CacheControl, Bypass);
        }
    }

    /// <summary>
    /// Turns the response caching middleware off. It decides before the response's headers are final, and a caller of
    /// an earlier release does not send this header.
    /// </summary>
    public static void Apply(HttpRequest request)
    {
        if (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method))
        {
            request.Headers.CacheControl = Bypass;
        }
    }

    /// <summary>Forbids proxies to store a response, and removes the headers that would overrule that.</summary>
    public static void Apply(HttpResponse response)
    {
        foreach ((string name, _) in response.Headers.Where(header => ControlsCaches(header.Key)).ToArray())
        {
            response.Headers.Remove(name);
        }

        response.Headers.CacheControl = "no-store";
    }

    public void PostConfigure(string? name, OutputCacheOptions options) => options.AddBasePolicy(this);

    public ValueTask CacheRequestAsync(OutputCacheContext context, CancellationToken cancellation)
    {
        if (IsInTransaction(context.HttpContext))
        {
            // An endpoint's policy runs later, and can turn the cache on again. No other request has this key.
            context.EnableOutputCaching = false;
            context.CacheVaryByRules.VaryByValues[RequestContext.Header] = Guid.NewGuid().ToString();
        }

        return default;
    }

    public ValueTask ServeFromCacheAsync(OutputCacheContext context, CancellationToken cancellation) => default;

    public ValueTask ServeResponseAsync(OutputCacheContext context, CancellationToken cancellation)
    {
        context.AllowCacheStorage &= !IsInTransaction(context.HttpContext);
        return default;
    }

    /// <summary>A service removes the header when it joins. A gateway that is no service has only the header.</summary>
    private static bool IsInTransaction(HttpContext http) =>
        http.Features.Get<ResponseMarker>() is not null || http.Request.Headers.ContainsKey(RequestContext.Header);

    private static bool ControlsCaches(string header) =>
        header.EndsWith(HeaderNames.CacheControl, StringComparison.OrdinalIgnoreCase) // CDN-Cache-Control and others
        || OtherControls.Contains(header, StringComparer.OrdinalIgnoreCase);
}
