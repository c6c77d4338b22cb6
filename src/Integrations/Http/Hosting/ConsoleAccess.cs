using System.Net;
using Ccr.Client.Watching;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Infrastructure;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr.Http;

/// <summary>Decides who may see an application's console.</summary>
internal sealed class ConsoleAccess(IServiceProvider services)
{
    private bool _hasWarned;

    /// <summary>
    /// Returns a 403 response, or null if access is allowed. Authorization metadata is enough, because ASP.NET Core
    /// itself fails a request whose metadata no middleware has checked.
    /// </summary>
    public static EndpointResponse? Refuse(HttpContext context)
    {
        if (IsAuthorized(context.GetEndpoint()!.Metadata))
        {
            return null;
        }

        // Only localhost and IP addresses are accepted. Any other host name may belong to a web page whose name
        // resolves to this machine (DNS rebinding).
        string host = context.Request.Host.Host;
        bool isLocalName = $".{host}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
            || IPAddress.TryParse(host, out _);

        // A forwarded header can replace the client's address, but not the server's.
        return isLocalName && IsLocal(context.Connection.RemoteIpAddress) && IsLocal(context.Connection.LocalIpAddress)
            && context.RequestServices.GetRequiredService<IHostEnvironment>().IsDevelopment()
            ? null
            : EndpointResponse.Text(
                403, "The Ccr console needs an authorization policy, except over loopback in development: call "
                + "MapCcrConsole().RequireAuthorization(POLICY), without AllowAnonymous. A container's published port "
                + "is not loopback: use a policy, the host's network, or 'kubectl port-forward'.");
    }

    /// <summary>
    /// Warns if every authenticated user may see the console. Called whenever the endpoint is built, which the
    /// authorization middleware does at startup.
    /// </summary>
    public void WarnIfOpen(EndpointBuilder endpoint)
    {
        if (!_hasWarned && IsAuthorized(endpoint.Metadata) && endpoint.Metadata.All(RequiresOnlyLogin)
            && services.GetService<ILoggerFactory>() is { } loggers)
        {
            _hasWarned = true;
            string route = (endpoint as RouteEndpointBuilder)?.RoutePattern.RawText ?? "";
            CcrService.ConsoleOpenToAllUsers(loggers.CreateLogger("Ccr"), route[..(route.LastIndexOf('/') + 1)]);
        }
    }

    private static bool IsAuthorized(IEnumerable<object> metadata) =>
        metadata.Any(one => one is IAuthorizeData) && !metadata.Any(one => one is IAllowAnonymous);

    /// <summary>True for loopback, and for no address, as with a Unix socket or an in-memory test server.</summary>
    private static bool IsLocal(IPAddress? address) =>
        address is null || IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    private bool RequiresOnlyLogin(object? metadata) => metadata switch
    {
        null or IAuthorizationRequirementData => false, // null: only a custom provider knows the policy
        AuthorizationPolicy policy => policy.Requirements.All(one => one is DenyAnonymousAuthorizationRequirement),
        IAuthorizeData data => string.IsNullOrWhiteSpace(data.Roles) && RequiresOnlyLogin(PolicyOf(data.Policy)),
        _ => true,
    };

    private AuthorizationPolicy? PolicyOf(string? name)
    {
        AuthorizationOptions? options = services.GetService<IOptions<AuthorizationOptions>>()?.Value;
        return string.IsNullOrWhiteSpace(name) ? options?.DefaultPolicy : options?.GetPolicy(name);
    }
}
