using System.Runtime.CompilerServices;
using Ccr.Client;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;

namespace Ccr.Http;

/// <summary>
/// Holds the endpoint of a joined request, and wraps it to see its exceptions, and to tell it from middleware. Other
/// requests do not get this feature, so their routing is unchanged.
/// </summary>
internal sealed class JoinedEndpoint(IEndpointFeature? inner, TransactionContext.Subordinate request) : IEndpointFeature
{
    private static readonly ConditionalWeakTable<RouteEndpoint, RouteEndpoint> Wrapped = [];

    /// <summary>The first exception that the endpoint has thrown, even if the application has handled it.</summary>
    public Exception? Error { get; set; }

    public Endpoint? Endpoint
    {
        get;
        set
        {
            field = value is RouteEndpoint { RequestDelegate: not null } route ? Wrapped.GetValue(route, Wrap) : value;
            inner?.Endpoint = field;
            request.HasEndpoint |= field != value;
        }
    }

    /// <summary>Routing may already have chosen an endpoint.</summary>
    public static JoinedEndpoint AddTo(HttpContext http, TransactionContext.Subordinate request)
    {
        IEndpointFeature? inner = http.Features.Get<IEndpointFeature>();
        JoinedEndpoint joined = new(inner, request) { Endpoint = inner?.Endpoint };
        http.Features.Set<IEndpointFeature>(joined);
        return joined;
    }

    private static RouteEndpoint Wrap(RouteEndpoint route) => new(
        http => RunAsync(http, route.RequestDelegate!), route.RoutePattern, route.Order, route.Metadata,
        route.DisplayName);

    private static async Task RunAsync(HttpContext http, RequestDelegate endpoint)
    {
        if (TransactionContext.Locate().Request is { } request)
        {
            TransactionContext.EnterEndpoint(request);
        }

        try
        {
            await endpoint(http).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            (http.Features.Get<IEndpointFeature>() as JoinedEndpoint)?.Error ??= e;
            throw;
        }
    }
}
