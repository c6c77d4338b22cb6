using System.Collections.Concurrent;
using Microsoft.Extensions.Http;

namespace Ccr.Http;

/// <summary>Lets every client of IHttpClientFactory carry the action to the named services, and to no others.</summary>
internal sealed class OutgoingRequests(Func<Uri?, string?>? serviceOf) : IHttpMessageHandlerBuilderFilter
{
    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
    {
        next(builder);
        if (!HandlerOrder.TryArrange(builder.AdditionalHandlers) && serviceOf is not null)
        {
            HandlerOrder.Surround(builder.AdditionalHandlers, new Router(serviceOf));
        }
    };

    private sealed class Router(Func<Uri?, string?> serviceOf) : DelegatingHandler
    {
        private readonly ConcurrentDictionary<string, HttpMessageInvoker> _ways = new(StringComparer.Ordinal);

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            WayOf(request)?.SendAsync(request, cancellationToken) ?? base.SendAsync(request, cancellationToken);

        protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
            WayOf(request)?.Send(request, cancellationToken) ?? base.Send(request, cancellationToken);

        private HttpMessageInvoker? WayOf(HttpRequestMessage request)
        {
            if (serviceOf(request.RequestUri) is not { } name)
            {
                return null;
            }

            if (!HttpSupport.IsGrpc(request.Content?.Headers.ContentType?.MediaType))
            {
                return _ways.GetOrAdd(
                    name,
                    static (server, own) => new HttpMessageInvoker(
                        new CcrActionHandler(server)
                        {
                            InnerHandler = own.Inner,
                            CountsAttempts = true,
                            ServiceOf = own.ServiceOf,
                        },
                        disposeHandler: false),
                    (Inner: InnerHandler!, ServiceOf: serviceOf));
            }

            return request.Headers.Contains(ServiceRequest.GrpcHeader) || !ServiceRequest.IsWithinAction
                ? null
                : throw new InvalidOperationException(
                    $"This gRPC call to {name} would work outside the transaction, and was not sent: add "
                    + $"AddCcrInterceptor(\"{name}\") of the package Ccr.Grpc to its client. "
                    + ServiceRequest.OptOut);
        }
    }
}
