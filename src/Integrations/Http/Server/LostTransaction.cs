using System.Globalization;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Http;

namespace Ccr.Http;

/// <summary>Registered by the server's interceptor for gRPC, without which no call joins.</summary>
internal sealed class GrpcJoining;

/// <summary>Rejects a write that was sent in a transaction, and would commit outside it at this service.</summary>
internal static class LostTransaction
{
    /// <summary>The header in which a program gives its sidecar the token of a transaction.</summary>
    public const string TokenHeader = "ccr-transaction";

    /// <summary>The start of the token of any sidecar.</summary>
    public const string TokenPrefix = "ccr_";

    /// <summary>The gRPC status FailedPrecondition.</summary>
    private const string GrpcStatus = "9";

    /// <summary>Responds to a request without a context, or returns null if it may run on its own.</summary>
    public static Task? TryReject(HttpContext http, CcrService service)
    {
        IHeaderDictionary headers = http.Request.Headers;
        if (OutsideRequests.IsRead(http.Request.Method) || headers.ContainsKey(RequestContext.Header)
            || headers.ContainsKey(ServiceRequest.GrpcHeader))
        {
            return null;
        }

        if (TryRejectToken(http) is { } rejected)
        {
            return rejected;
        }

        // Only a request in a transaction counts its attempts.
        return !headers.ContainsKey(ResponseMarks.AttemptHeader) ? null : RejectAsync(
            http, service,
            $"A request to {service.Name} was not executed: it was sent in a transaction, but has lost the header "
            + $"{(HttpSupport.IsGrpc(http.Request.ContentType) ? ServiceRequest.GrpcHeader : RequestContext.Header)} "
            + "in a gateway or a forwarding service. Let a gateway pass that header on. In a service, call this one "
            + "with a client of IHttpClientFactory. If the request is meant to commit on its own, remove the header "
            + $"{ResponseMarks.AttemptHeader} too.");
    }

    /// <summary>Responds to a request that has bypassed its caller's sidecar, or returns null.</summary>
    public static Task? TryRejectToken(HttpContext http)
    {
        if (!http.Request.Headers[TokenHeader].ToString().StartsWith(TokenPrefix, StringComparison.Ordinal))
        {
            return null;
        }

        // A 4xx would look like the service's own rejection, after which a program may commit.
        http.Response.StatusCode = StatusCodes.Status502BadGateway;
        http.Response.ContentType = "text/plain; charset=utf-8";
        return http.Response.WriteAsync(
            "This request has a token, but would run outside its transaction, so it was not executed. Send it to "
            + "/SERVICE/PATH at the port Sidecar:Calls of the caller's own sidecar.\n");
    }

    /// <summary>Responds to a gRPC call that cannot join, or returns null if it can.</summary>
    public static Task? TryRejectCall(HttpContext http, RequestContext context, CcrService service) =>
        context.Server != service.Name || http.RequestServices.GetService(typeof(GrpcJoining)) is not null
            ? null
            : RejectAsync(
                http, service,
                $"A gRPC call to {service.Name} was not executed, because it would commit outside its transaction. "
                + "The service needs AddGrpc().AddCcrInterceptor().");

    private static Task RejectAsync(HttpContext http, CcrService service, string text)
    {
        service.Warn(text);
        Refusal why = new(RefusalCode.ProtocolError, text);
        if (!HttpSupport.IsGrpc(http.Request.ContentType))
        {
            return CcrActionMiddleware.RefuseAsync(http, why);
        }

        http.Response.ContentType = http.Request.ContentType;
        http.Response.Headers.GrpcStatus = GrpcStatus;
        http.Response.Headers.GrpcMessage = Uri.EscapeDataString(text);
        http.Response.Headers[CcrActionMiddleware.RefusedHeader] =
            ((int)why.Code).ToString(CultureInfo.InvariantCulture);
        return Task.CompletedTask;
    }
}
