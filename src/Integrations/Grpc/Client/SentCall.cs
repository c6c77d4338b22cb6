using Grpc.Core;

namespace Ccr.Grpc;

/// <summary>The channel's own call. Its four kinds have no common type; what a kind lacks is null.</summary>
internal sealed record SentCall<TRequest, TResponse>(
    IDisposable Call, Task<Metadata> Headers, Func<Status> GetStatus, Func<Metadata> GetTrailers)
{
    public SentCall(AsyncUnaryCall<TResponse> call)
        : this(call, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers) => Response = call.ResponseAsync;

    public SentCall(AsyncClientStreamingCall<TRequest, TResponse> call)
        : this(call, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers) =>
        (Requests, Response) = (call.RequestStream, call.ResponseAsync);

    public SentCall(AsyncServerStreamingCall<TResponse> call)
        : this(call, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers) => Responses = call.ResponseStream;

    public SentCall(AsyncDuplexStreamingCall<TRequest, TResponse> call)
        : this(call, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers) =>
        (Requests, Responses) = (call.RequestStream, call.ResponseStream);

    public IClientStreamWriter<TRequest>? Requests { get; }

    public Task<TResponse>? Response { get; }

    public IAsyncStreamReader<TResponse>? Responses { get; }
}
