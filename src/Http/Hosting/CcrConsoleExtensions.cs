using System.Diagnostics.CodeAnalysis;
using System.Net;
using Ccr.Client.Watching;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Serves Ccr's console in an application that uses AddCcr.</summary>
public static class CcrConsoleExtensions
{
    private const string PathValue = "ccrConsolePath";

    /// <summary>
    /// Maps the read-only console. Call RequireAuthorization on the result. Without that, it responds only in the
    /// Development environment, and only at localhost or an IP address.
    /// </summary>
    /// <exception cref="InvalidOperationException">AddCcr was not called.</exception>
    public static IEndpointConventionBuilder MapCcrConsole(
        this IEndpointRouteBuilder endpoints, [StringSyntax("Route")] string pattern = "/ccr")
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(pattern);
        if (endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(IConsoleSite)) == false)
        {
            throw new InvalidOperationException("MapCcrConsole needs services.AddCcr().");
        }

        return endpoints.MapMethods($"{pattern.TrimEnd('/')}/{{**{PathValue}}}", ["GET", "HEAD"], RespondAsync)
            .WithDisplayName("Ccr console");
    }

    private static async Task RespondAsync(HttpContext context)
    {
        string path = context.GetRouteValue(PathValue) as string ?? "";
        string whole = (context.Request.PathBase + context.Request.Path).ToUriComponent();
        EndpointResponse? response = Refuse(context);
        if (response is null && path.Length == 0 && !whole.EndsWith('/'))
        {
            // The page's links are relative. So is this one, for a proxy that removes a prefix.
            context.Response.Redirect($".{whole[Math.Max(0, whole.LastIndexOf('/'))..]}/");
            return;
        }

        response ??= await context.RequestServices.GetRequiredService<IConsoleSite>()
            .GetAsync(path, context.Request.QueryString.Value ?? "", context.RequestAborted).ConfigureAwait(false);
        context.Response.StatusCode = response.Status;
        context.Response.ContentType = response.ContentType;
        context.Response.ContentLength = response.Body.Length;
        foreach ((string name, string value) in EndpointResponse.Headers)
        {
            context.Response.Headers[name] = value;
        }

        await context.Response.Body.WriteAsync(response.Body, context.RequestAborted).ConfigureAwait(false);
    }

    /// <summary>ASP.NET Core itself fails a request whose authorization metadata no middleware has checked.</summary>
    private static EndpointResponse? Refuse(HttpContext context)
    {
        EndpointMetadataCollection metadata = context.GetEndpoint()!.Metadata;
        if (metadata.GetMetadata<IAuthorizeData>() is not null && metadata.GetMetadata<IAllowAnonymous>() is null)
        {
            return null;
        }

        // Any other name may be that of a web page which resolves to this machine (DNS rebinding).
        string host = context.Request.Host.Host;
        bool isLocal = $".{host}".EndsWith(".localhost", StringComparison.OrdinalIgnoreCase)
            || IPAddress.TryParse(host, out _);
        return isLocal && context.RequestServices.GetRequiredService<IHostEnvironment>().IsDevelopment()
            ? null
            : EndpointResponse.Text(
                403, "The Ccr console needs an authorization policy, except at localhost in development: call "
                + "MapCcrConsole().RequireAuthorization(POLICY), without AllowAnonymous.");
    }
}
