using System.IO.Pipelines;
using System.Net;
using System.Net.Http.Headers;
using Ccr.Http;
using Ccr.Protocol.Messages;
using Microsoft.AspNetCore.Http;
using Yarp.ReverseProxy.Forwarder;

namespace Ccr.Sidecar;

/// <summary>Passes the requests without a transaction to the program, as any reverse proxy does.</summary>
internal sealed class PassingRelay(IHttpForwarder forwarder, ProgramAddress program) : IDisposable
{
    private static readonly ForwarderRequestConfig Http1 = new()
    {
        Version = HttpVersion.Version11,
        VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        ActivityTimeout = Timeout.InfiniteTimeSpan,
    };

    private static readonly ForwarderRequestConfig Http2 = Http1 with { Version = HttpVersion.Version20 };

    private readonly HttpMessageInvoker _client = new(new Flushing { InnerHandler = new OnceHandler() });
    private readonly Headers _headers = new(program);
    private readonly CancellationTokenSource _stopping = new();
    private int _running;

    public bool IsFull => Volatile.Read(ref _running) >= SidecarLimits.PassedRequests;

    public async Task RelayAsync(HttpContext http)
    {
        try
        {
            await (Interlocked.Increment(ref _running) > SidecarLimits.PassedRequests
                ? RefuseAsync(http)
                : LostTransaction.TryRejectToken(http) ?? TryReject(http) ?? ForwardAsync(http));
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }

    /// <summary>Ends the WebSockets, which would hold up the stop.</summary>
    public void Stop() => _stopping.Cancel();

    public void Dispose()
    {
        _client.Dispose();
        _stopping.Dispose();
    }

    private static Task RefuseAsync(HttpContext http) => HttpMessages.RespondAsync(
        http, StatusCodes.Status503ServiceUnavailable,
        $"The sidecar has {SidecarLimits.PassedRequests} requests without a transaction, which is the limit.");

    /// <summary>A gRPC call of a transaction has not joined it, and would commit on its own.</summary>
    private static Task? TryReject(HttpContext http) =>
        http.Request.Headers.ContainsKey(ServiceRequest.GrpcHeader)
        || http.Request.Headers.ContainsKey(RequestContext.Header)
            ? HttpMessages.RespondAsync(http, StatusCodes.Status501NotImplemented, HttpMessages.NoGrpc)
            : null;

    private async Task ForwardAsync(HttpContext http)
    {
        bool isGrpc = HttpProtocol.IsHttp2(http.Request.Protocol) && HttpSupport.IsGrpc(http.Request.ContentType)
            && !http.Request.ContentType!.Contains("-web", StringComparison.OrdinalIgnoreCase);
        ForwarderError error = await forwarder.SendAsync(
            http, program.Root, _client, isGrpc ? Http2 : Http1, _headers,
            HttpMessages.IsWebSocket(http.Request) ? _stopping.Token : CancellationToken.None);
        if (error != ForwarderError.None && !http.Response.HasStarted && !http.RequestAborted.IsCancellationRequested)
        {
            await HttpMessages.RespondAsync(
                http, http.Response.StatusCode,
                http.GetForwarderErrorFeature()?.Exception?.GetBaseException().Message ?? $"{error}");
        }
    }

    private sealed class Headers(ProgramAddress program) : HttpTransformer
    {
        public override async ValueTask TransformRequestAsync(
            HttpContext httpContext, HttpRequestMessage proxyRequest, string destinationPrefix,
            CancellationToken cancellationToken)
        {
            await base.TransformRequestAsync(httpContext, proxyRequest, destinationPrefix, cancellationToken);
            string? connection = httpContext.Request.Headers.Connection;
            foreach (string name in httpContext.Request.Headers.Keys)
            {
                // gRPC needs "TE: trailers", which is the only value that YARP has copied.
                if (!HttpMessages.IsPassed(name, connection) && !name.Equals("TE", StringComparison.OrdinalIgnoreCase)
                    && proxyRequest.Headers.NonValidated.Contains(name))
                {
                    proxyRequest.Headers.Remove(name);
                }
            }

            program.Direct(proxyRequest, httpContext);
        }

        public override async ValueTask<bool> TransformResponseAsync(
            HttpContext httpContext, HttpResponseMessage? proxyResponse, CancellationToken cancellationToken)
        {
            if (proxyResponse is null)
            {
                return false;
            }

            HttpResponse response = httpContext.Response;
            HttpMessages.CopyHeaders(proxyResponse, response);
            if (!HttpMessages.HasBody(httpContext.Request.Method, proxyResponse))
            {
                return proxyResponse.StatusCode != HttpStatusCode.ResetContent;
            }

            // A stream's first piece may come much later. A gRPC status must end its stream with the headers.
            if (response.ContentLength is null && !response.Headers.ContainsKey("grpc-status"))
            {
                await response.Body.FlushAsync(cancellationToken);
            }

            return true;
        }
    }

    /// <summary>Sends each piece of a body at once. In HTTP/1, YARP would leave it in HttpClient's buffer.</summary>
    private sealed class Flushing : DelegatingHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request is { Version.Major: 1, Content: { } body })
            {
                request.Content = new FlushedBody(body);
                foreach ((string name, HeaderStringValues values) in body.Headers.NonValidated)
                {
                    request.Content.Headers.TryAddWithoutValidation(name, values);
                }
            }

            return base.SendAsync(request, cancellationToken);
        }
    }

    private sealed class FlushedBody(HttpContent body) : HttpContent
    {
        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken cancellationToken) =>
            body.CopyToAsync(PipeWriter.Create(stream).AsStream(), cancellationToken);

        protected override bool TryComputeLength(out long length)
        {
            length = body.Headers.ContentLength ?? -1;
            return length >= 0;
        }
    }
}
