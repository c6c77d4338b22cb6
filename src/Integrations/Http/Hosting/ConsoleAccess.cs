using System.Net;
using Ccr.Client.Watching;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Authorization.Infrastructure;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Http;

/// <summary>Decides who may see an application's console.</summary>
internal static class ConsoleAccess
{
    private const string NoPolicy =
        "The Ccr console needs an authorization policy, except over loopback in development: call "
        + "MapCcrConsole().RequireAuthorization(POLICY), without AllowAnonymous. A container's published port "
        + "is not loopback: use a policy, the host's network, or 'kubectl port-forward'.";

    private const string OnlyLogin =
        "The policy of the Ccr console admits every signed-in user, and the console can show other users' data. Pass "
        + "RequireAuthorization a policy that only operators meet. If all users are operators, call "
        + "MapCcrConsole().AllowAllUsers().";

    /// <summary>The metadata of AllowAllUsers.</summary>
    public static object AllUsers { get; } = new();

    /// <summary>
    /// Returns a 403 response, or null if access is allowed. Authorization metadata is enough, because ASP.NET Core
    /// itself fails a request whose metadata no middleware has checked.
    /// </summary>
    public static async Task<EndpointResponse?> RefuseAsync(HttpContext context)
    {
        EndpointMetadataCollection metadata = context.GetEndpoint()!.Metadata;
        string? why = metadata.GetMetadata<IAuthorizeData>() is null || metadata.Any(one => one is IAllowAnonymous)
            ? NoPolicy
            : metadata.Contains(AllUsers) || await NeedsMoreThanLoginAsync(context, metadata).ConfigureAwait(false)
            ? null
            : OnlyLogin;
        return why is null || IsLocalDevelopment(context) ? null : EndpointResponse.Text(403, why);
    }

    /// <summary>Combines the policies as the authorization middleware does, so a custom provider counts too.</summary>
    private static async Task<bool> NeedsMoreThanLoginAsync(HttpContext context, EndpointMetadataCollection metadata)
    {
        AuthorizationPolicy? policy = await AuthorizationPolicy.CombineAsync(
            context.RequestServices.GetRequiredService<IAuthorizationPolicyProvider>(),
            metadata.GetOrderedMetadata<IAuthorizeData>(), metadata.GetOrderedMetadata<AuthorizationPolicy>())
            .ConfigureAwait(false);
        return metadata.GetOrderedMetadata<IAuthorizationRequirementData>().SelectMany(data => data.GetRequirements())
            .Concat(policy?.Requirements ?? []).Any(one => one is not DenyAnonymousAuthorizationRequirement);
    }

    private static bool IsLocalDevelopment(HttpContext context)
    {
        // Only localhost and IP addresses are accepted. Any other host name may belong to a web page whose name
        // resolves to this machine (DNS rebinding).
        string host = context.Request.Host.Host;
        bool isLocalName = $".{host}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
            || IPAddress.TryParse(host, out _);

        // A forwarded header can replace the client's address, but not the server's.
        return isLocalName && IsLocal(context.Connection.RemoteIpAddress) && IsLocal(context.Connection.LocalIpAddress)
            && context.RequestServices.GetRequiredService<IHostEnvironment>().IsDevelopment();
    }

    /// <summary>True for loopback, and for no address, as with a Unix socket or an in-memory test server.</summary>
    private static bool IsLocal(IPAddress? address) =>
        address is null || IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);
}
