using System.Diagnostics.CodeAnalysis;
using Ccr.Client.Watching;
using Ccr.Http;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Serves Ccr's console in an application that uses AddCcr.</summary>
public static class CcrConsoleExtensions
{
    private const string PathValue = "ccrConsolePath";

    /// <summary>
    /// Maps the read-only console. Call RequireAuthorization with a policy for operators on the result. Without that,
    /// or if the policy needs only a login, it responds only in the Development environment, and only over loopback.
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

        return endpoints
            .MapMethods($"{pattern.TrimEnd('/')}/{{**{PathValue}}}", ["GET", "HEAD"], RespondAsync)
            .WithDisplayName("Ccr console");
    }

    /// <summary>
    /// Opens the console of <see cref="MapCcrConsole"/> to every signed-in user. The console can show the data of any
    /// user, so call this only if all users are operators.
    /// </summary>
    public static IEndpointConventionBuilder AllowAllUsers(this IEndpointConventionBuilder console) =>
        console.RequireAuthorization().WithMetadata(ConsoleAccess.AllUsers);

    private static async Task RespondAsync(HttpContext context)
    {
        string path = context.GetRouteValue(PathValue) as string ?? "";
        string whole = (context.Request.PathBase + context.Request.Path).ToUriComponent();
        EndpointResponse? response = await ConsoleAccess.RefuseAsync(context).ConfigureAwait(false);
        if (response is null && path.Length == 0 && !whole.EndsWith('/'))
        {
            // The page's links are relative, so its URL needs a final slash. The redirect is relative too, because a
            // proxy may remove a prefix.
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
}
