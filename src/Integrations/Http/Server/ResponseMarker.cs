using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http;

/// <summary>Marks the response to a request of an action as the service's own, when its headers are sent.</summary>
internal sealed class ResponseMarker(HttpContext http, RequestContext context, CcrService service)
{
    /// <summary>Set when the request reaches <see cref="CcrActionMiddleware"/>.</summary>
    public AnswerRecorder? Recorder { get; set; }

    /// <summary>Set when the handler begins, or a duplicate gets its response.</summary>
    public BranchContext? Branch { get; set; }

    /// <summary>Set when Ccr rejects the request.</summary>
    public Refusal? Refused { get; set; }

    /// <summary>Returns the marker of this request, and creates it at the first call.</summary>
    public static ResponseMarker Of(HttpContext http, RequestContext context, CcrService service)
    {
        if (http.Features.Get<ResponseMarker>() is not { } marker)
        {
            http.Features.Set(marker = new ResponseMarker(http, context, service));
            http.Response.OnStarting(marker.MarkAsync);
            CacheBypass.Apply(http.Request);
        }

        return marker;
    }

    /// <summary>
    /// Middleware for the start of the pipeline. It also marks responses to requests that never reach the branch, such
    /// as the 401 of authorization, and the 500 of an unhandled exception.
    /// </summary>
    public static RequestDelegate Around(RequestDelegate next, CcrService service) => http =>
    {
        if (ActionHeader.ContextOf(http.Request) is { } context)
        {
            Of(http, context, service);
            return RunAsync(http, next);
        }

        if (ResponseQuery.ContextOf(http.Request) is { } queried)
        {
            return ResponseQuery.RespondAsync(http, queried, service.ResponseTo(queried));
        }

        if (GrpcContextOf(http.Request) is { } grpcContext)
        {
            // This rejection gets no mark, so that the caller can only roll back.
            if (LostTransaction.TryRejectCall(http, grpcContext, service) is { } rejected)
            {
                return rejected;
            }

            Of(http, grpcContext, service);
            return next(http);
        }

        return LostTransaction.TryReject(http, service) ?? next(http);
    };

    private static async Task RunAsync(HttpContext http, RequestDelegate next)
    {
        try
        {
            await next(http).ConfigureAwait(false);
        }
        catch (Exception e) when (!http.Response.HasStarted && !http.RequestAborted.IsCancellationRequested)
        {
            // The web server would send this response without the mark. It still gets the exception, to log it.
            http.Response.Clear();
            http.Response.StatusCode =
                (e as BadHttpRequestException)?.StatusCode ?? StatusCodes.Status500InternalServerError;
            if (HttpProtocol.IsHttp11(http.Request.Protocol))
            {
                http.Response.Headers.Connection = "close";
            }

            await http.Response.CompleteAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Reads the context of a gRPC call from its binary metadata, which is base64 with or without padding.
    /// </summary>
    public static RequestContext? GrpcContextOf(HttpRequest request)
    {
        if (request.Headers[ServiceRequest.GrpcHeader] is not [{ } text])
        {
            return null;
        }

        byte[] bytes = new byte[text.Length];
        return Convert.TryFromBase64String(text.PadRight((text.Length + 3) / 4 * 4, '='), bytes, out int count)
            && RequestContext.TryRead(bytes.AsSpan(0, count), out RequestContext? context)
                ? context
                : null;
    }

    private Task MarkAsync()
    {
        if (Branch?.EffectOutside is { } outside)
        {
            EffectOutsideHeader.Write(http.Response, outside);
        }

        if (Branch?.Effect.HeaderValue is { } effect)
        {
            http.Response.Headers[OutsideEffect.Header] = effect;
        }

        ResponseKind kind = Kind();
        if (!http.Response.Headers.ContainsKey(CcrActionMiddleware.RefusedHeader))
        {
            int attempt = int.TryParse(http.Request.Headers[ResponseMarks.AttemptHeader], out int number) ? number : 0;
            service.Responds(
                context, new SentResponse(http.Response.StatusCode, kind, attempt),
                isAdmitted: Recorder?.KindOfResponse() is not null);
        }

        if (!HttpSupport.IsGrpc(http.Request.ContentType))
        {
            CacheBypass.Apply(http.Response);
        }

        // This also replaces a mark that the application has copied from another service's response.
        http.Response.Headers[ResponseMarks.Header] = ResponseMarks.ValueOf(kind);
        if (Recorder is not null) // for gRPC the interceptor sets a trailer, which can be among the headers
        {
            http.Response.Headers[OverloadSigns.Header] =
                OverloadSigns.ValueOf(Refused?.OverloadedService) ?? OverloadSigns.ValueOf(Branch);
        }

        return Task.CompletedTask;
    }

    private ResponseKind Kind() =>
        !service.IsAddressedBy(context) ? ResponseKind.Unknown
        : http.Response.Headers.ContainsKey(CcrActionMiddleware.RefusedHeader) ? ResponseKind.Final
        : Recorder?.KindOfResponse() is { } kind ? kind
        : service.HasSeen(context) ? ResponseKind.Unknown // another attempt has reached the branch
        : ResponseKind.Provisional;

    /// <summary>Puts <see cref="Around"/> at the start of the pipeline.</summary>
    internal sealed class StartupFilter(CcrService service) : IStartupFilter
    {
        public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => app =>
            next(app.Use(rest => Around(rest, service)));
    }
}
