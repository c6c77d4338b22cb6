using Ccr.Client;
using Ccr.Http;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Ccr.Grpc;

/// <summary>
/// Makes gRPC calls within the transaction that the calling code works for: the transaction is extended to the service,
/// and the call carries the branch in its metadata. Without a transaction the call goes as it is. A call has to be
/// awaited, or its stream read to the end, before the transaction can commit.
/// </summary>
public sealed class CcrClientInterceptor : Interceptor
{
    private readonly string _server;

    /// <summary>For calls to one service.</summary>
    /// <param name="server">Its name as a Server: "osaka.billing". The Location Server knows its node.</param>
    public CcrClientInterceptor(string server)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(server);
        _server = server;
    }

    /// <summary>Nothing is sent in silence outside the transaction.</summary>
    /// <exception cref="NotSupportedException">The calling code works for a transaction.</exception>
    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        BlockingUnaryCallContinuation<TRequest, TResponse> continuation)
    {
        if (ServiceRequest.IsWithinAction)
        {
            throw new NotSupportedException(
                $"A blocking call cannot join a transaction: use {context.Method.Name}Async. "
                + ServiceRequest.OptOut);
        }

        CheckOutside();
        return continuation(request, context);
    }

    /// <inheritdoc/>
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation) =>
        Begin(context, within => new(continuation(request, within))) is { } call
            ? new(call.ResponseAsync(), call.HeadersAsync(), call.GetStatus, call.GetTrailers, call.Dispose)
            : continuation(request, context);

    /// <inheritdoc/>
    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncClientStreamingCallContinuation<TRequest, TResponse> continuation) =>
        Begin(context, within => new(continuation(within))) is { } call
            ? new(call, call.ResponseAsync(), call.HeadersAsync(), call.GetStatus, call.GetTrailers, call.Dispose)
            : continuation(context);

    /// <inheritdoc/>
    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation) =>
        Begin(context, within => new(continuation(request, within))) is { } call
            ? new(call, call.HeadersAsync(), call.GetStatus, call.GetTrailers, call.Dispose)
            : continuation(request, context);

    /// <inheritdoc/>
    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncDuplexStreamingCallContinuation<TRequest, TResponse> continuation) =>
        Begin(context, within => new(continuation(within))) is { } call
            ? new(call, call, call.HeadersAsync(), call.GetStatus, call.GetTrailers, call.Dispose)
            : continuation(context);

    private OutgoingCall<TRequest, TResponse>? Begin<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        Func<ClientInterceptorContext<TRequest, TResponse>, SentCall<TRequest, TResponse>> send)
        where TRequest : class
        where TResponse : class
    {
        if (ServiceRequest.Begin(_server) is { } request)
        {
            return new(request, context.Options, options => send(new(context.Method, context.Host, options)));
        }

        CheckOutside();
        return null;
    }

    /// <summary>A gRPC method does not say whether it writes. This blocks only during its attempt's commit.</summary>
    private void CheckOutside() => EscapedWrites.Check(_server);
}
