using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Ccr.Http.Tests;

/// <summary>Each write fails as in Grpc.Net.Client, when the response overtakes it and has no status yet.</summary>
internal sealed class CancelledWrites : Interceptor
{
    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncClientStreamingCallContinuation<TRequest, TResponse> continuation)
    {
        var call = continuation(context);
        return new(new Writer<TRequest>(), call.ResponseAsync, call.ResponseHeadersAsync, call.GetStatus,
            call.GetTrailers, call.Dispose);
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncDuplexStreamingCallContinuation<TRequest, TResponse> continuation)
    {
        var call = continuation(context);
        return new(new Writer<TRequest>(), call.ResponseStream, call.ResponseHeadersAsync, call.GetStatus,
            call.GetTrailers, call.Dispose);
    }

    private sealed class Writer<T> : IClientStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => CompleteAsync();

        public Task CompleteAsync() => Task.FromException(
            new RpcException(new Status(StatusCode.Cancelled, "", new OperationCanceledException())));
    }
}
