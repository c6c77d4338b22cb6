using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http;

/// <summary>Puts the middleware of a service at the head of the pipeline, where the program is one.</summary>
internal sealed class IncomingRequests(Func<CcrService?> running) : IStartupFilter
{
    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
    {
        if (running() is { } service)
        {
            app.Use(rest => service.Router?.Around(rest, app.ApplicationServices) ?? rest);
            app.Use(rest => ResponseMarker.Around(rest, service));
            app.Use(rest =>
            {
                CcrActionMiddleware joining = new(http => WorkAsync(http, rest), service);
                return http => http.Request.Headers.ContainsKey(RequestContext.Header)
                    && !HttpSupport.IsGrpc(http.Request.ContentType) ? joining.InvokeAsync(http) : rest(http);
            });
        }

        next(app);
    };

    private static Task WorkAsync(HttpContext http, RequestDelegate rest)
    {
        // It is used up: no proxy passes it on, and UseCcrActions does not wait for this very request.
        http.Request.Headers.Remove(RequestContext.Header);
        return rest(http);
    }
}
