using System.Diagnostics;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace Ccr.Sidecar;

/// <summary>The spans that tie Ccr's own to the program's trace. Without an exporter there are none.</summary>
internal static class SidecarSpans
{
    /// <summary>The middleware for a service's port. It precedes Ccr's, which may forward to another replica.</summary>
    public static IEnumerable<IStartupFilter> Filters => CcrTelemetry.Source.HasListeners() ? [new Requests()] : [];

    /// <summary>Covers a caller's transaction with all its attempts.</summary>
    public static Activity? StartRun(string? traceParent) => Start("ccr.run", traceParent, traceState: null);

    /// <summary>A call stays in the transaction's trace, also if the program's client knows nothing of it.</summary>
    public static void PassOn(HttpRequestMessage call)
    {
        if (Activity.Current is { Source.Name: CcrTelemetry.Name } span
            && !call.Headers.NonValidated.Contains(HeaderNames.TraceParent))
        {
            call.Headers.TryAddWithoutValidation(HeaderNames.TraceParent, span.Id);
        }
    }

    /// <summary>A parent that is not valid begins a new trace (W3C Trace Context, 4.3).</summary>
    private static Activity? Start(string name, string? traceParent, string? traceState)
    {
        if (!CcrTelemetry.Source.HasListeners())
        {
            return null;
        }

        _ = ActivityContext.TryParse(traceParent, traceState, isRemote: true, out ActivityContext parent);
        return CcrTelemetry.Source.StartActivity(name, ActivityKind.Server, parent);
    }

    private sealed class Requests : IStartupFilter
    {
        public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
            next(app.Use(async (HttpContext http, RequestDelegate rest) =>
            {
                IHeaderDictionary headers = http.Request.Headers;
                using Activity? span = headers.ContainsKey(RequestContext.Header)
                    ? Start("ccr.request", headers.TraceParent, headers.TraceState)
                    : null;
                await rest(http);
                span?.SetTag("http.response.status_code", http.Response.StatusCode);
                if (http.Response.StatusCode >= StatusCodes.Status500InternalServerError)
                {
                    span?.SetStatus(ActivityStatusCode.Error);
                }
            }));
    }
}
