using Grpc.Core;

namespace Ccr.Grpc;

/// <summary>The call as its handler sees it: cancelled also when its branch is rolled back.</summary>
internal sealed class BranchCallContext(
    ServerCallContext call, Func<Metadata, Task> writeHeaders, CancellationToken stopped) : ServerCallContext
{
    /// <summary>Where GetHttpContext looks in a context that ASP.NET Core has not made itself.</summary>
    private const string HttpContextKey = "__HttpContext";

    protected override CancellationToken CancellationTokenCore => stopped;

    protected override string MethodCore => call.Method;

    protected override string HostCore => call.Host;

    protected override string PeerCore => call.Peer;

    protected override DateTime DeadlineCore => call.Deadline;

    protected override Metadata RequestHeadersCore => call.RequestHeaders;

    protected override Metadata ResponseTrailersCore => call.ResponseTrailers;

    protected override AuthContext AuthContextCore => call.AuthContext;

    protected override IDictionary<object, object> UserStateCore
    {
        get
        {
            call.UserState.TryAdd(HttpContextKey, call.GetHttpContext());
            return call.UserState;
        }
    }

    protected override Status StatusCore
    {
        get => call.Status;
        set => call.Status = value;
    }

    protected override WriteOptions? WriteOptionsCore
    {
        get => call.WriteOptions;
        set => call.WriteOptions = value;
    }

    /// <summary>The call's requests; the wait for the next one ends with the branch.</summary>
    public IAsyncStreamReader<T> Reader<T>(IAsyncStreamReader<T> requests) => new StoppedReader<T>(requests, stopped);

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => writeHeaders(responseHeaders);

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        call.CreatePropagationToken(options);

    private sealed class StoppedReader<T>(IAsyncStreamReader<T> requests, CancellationToken stopped)
        : IAsyncStreamReader<T>
    {
        public T Current => requests.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken) =>
            requests.MoveNext(cancellationToken.CanBeCanceled ? cancellationToken : stopped);
    }
}
