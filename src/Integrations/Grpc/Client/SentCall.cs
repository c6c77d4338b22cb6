using Ccr.Http;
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

    /// <summary>
    /// How a call has ended whose write was cancelled. If the service responds early, Grpc.Net.Client cancels a running
    /// write before it records the status. Null if only the rest of the response stream has the status.
    /// </summary>
    public async Task<RpcException?> EndAsync()
    {
        try
        {
            if (Response is not null)
            {
                await Response.ConfigureAwait(false);
                return new RpcException(GetStatus(), GetTrailers());
            }

            // A refusal has no messages, so this read takes none from the caller.
            if ((await Headers.ConfigureAwait(false)).Get(CcrActionMiddleware.RefusedHeader) is not null)
            {
                await Responses!.MoveNext(CancellationToken.None).ConfigureAwait(false);
            }

            return null;
        }
        catch (Exception e) when (e is RpcException or InvalidOperationException)
        {
            return e as RpcException; // otherwise the caller is reading, and gets the status there
        }
    }
}
