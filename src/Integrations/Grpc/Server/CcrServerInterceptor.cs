using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Http;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Ccr.Grpc;

/// <summary>
/// Lets a gRPC call that carries an atomic action work in its branch, once, however often it arrives. Other calls go on
/// as they are. A handler that fails gives the branch up: the whole action is rolled back.
/// </summary>
/// <param name="service">This application as a Server of its node.</param>
internal sealed class CcrServerInterceptor(CcrService service) : Interceptor
{
    /// <inheritdoc/>
    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request, ServerCallContext context, UnaryServerMethod<TRequest, TResponse> continuation) =>
        IsWithinAction(context)
            ? AnswerAsync<TRequest, TResponse>(context, within => continuation(request, within))
            : continuation(request, context);

    /// <inheritdoc/>
    public override Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream, ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation) =>
        IsWithinAction(context)
            ? AnswerAsync<TRequest, TResponse>(context, within => continuation(within.Reader(requestStream), within))
            : continuation(requestStream, context);

    /// <inheritdoc/>
    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request, IServerStreamWriter<TResponse> responseStream, ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation) =>
        IsWithinAction(context)
            ? RunAsync<TRequest, TResponse>(
                context, responseStream, (responses, within) => continuation(request, responses, within))
            : continuation(request, responseStream, context);

    /// <inheritdoc/>
    public override Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream, IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context, DuplexStreamingServerMethod<TRequest, TResponse> continuation) =>
        IsWithinAction(context)
            ? RunAsync<TRequest, TResponse>(context, responseStream,
                (responses, within) => continuation(within.Reader(requestStream), responses, within))
            : continuation(requestStream, responseStream, context);

    private static bool IsWithinAction(ServerCallContext context)
    {
        if (TransactionContext.Locate() is WorkPlace.InRequest entered)
        {
            entered.Use();
            return true;
        }

        return context.GetHttpContext().Request.Headers.ContainsKey(ServiceRequest.GrpcHeader);
    }

    private Task RunAsync<TRequest, TResponse>(
        ServerCallContext context, IServerStreamWriter<TResponse> responses,
        Func<IServerStreamWriter<TResponse>, BranchCallContext, Task> handler)
    {
        CallRecorder<TResponse> recorder =
            new(context, responses, MessageOctets.OfAnswers<TRequest, TResponse>(context));
        return new IncomingCall<TResponse>(service, context, recorder, within => handler(recorder, within)).RunAsync();
    }

    private async Task<TResponse> AnswerAsync<TRequest, TResponse>(
        ServerCallContext context, Func<BranchCallContext, Task<TResponse>> handler)
    {
        OnlyResponse<TResponse> only = new();
        await RunAsync<TRequest, TResponse>(context, only, async (responses, within) =>
        {
            if (await handler(within).ConfigureAwait(false) is { } response)
            {
                await responses.WriteAsync(response).ConfigureAwait(false);
            }
        }).ConfigureAwait(false);
        return only.Message!;
    }

    /// <summary>A single response as a stream of one, so that all kinds of call are recorded alike.</summary>
    private sealed class OnlyResponse<T> : IServerStreamWriter<T>
    {
        public T? Message { get; private set; }

        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => WriteAsync(message, CancellationToken.None);

        public Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            Message = message;
            return Task.CompletedTask;
        }
    }
}
