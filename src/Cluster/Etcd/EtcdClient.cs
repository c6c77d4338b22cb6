using System.Diagnostics;
using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;

namespace Ccr.Clustering;

/// <summary>
/// Talks to one member of etcd, and turns to the next one after a failure. It uses only the generated stubs of
/// dotnet-etcd: that package's own client repeats requests, and its caller cannot tell.
/// </summary>
internal sealed class EtcdClient(ClusterOptions options) : IEtcd
{
    /// <summary>A silent member is left quickly. The timeout grows while all are slow.</summary>
    private const int TimeoutMsMin = 1_500, TimeoutMsMax = 6_000;

    private readonly Lock _lock = new();
    private Member? _member;
    private int _next;
    private bool _isDisposed;
    private volatile int _timeoutMs = TimeoutMsMin;

    public TxnResponse Txn(TxnRequest request) => Call((to, call) => new KV.KVClient(to).Txn(request, call));

    public StatusResponse Status() =>
        Call((to, call) => new Maintenance.MaintenanceClient(to).Status(new StatusRequest(), call));

    public long Grant(int seconds) =>
        Call((to, call) => new Lease.LeaseClient(to).LeaseGrant(new LeaseGrantRequest { TTL = seconds }, call)).ID;

    public bool KeepAlive(long lease) => Call((to, call) => to.BlockingUnaryCall(
        KeepAliveOnce, null, call, new LeaseKeepAliveRequest { ID = lease })).TTL > 0;

    /// <summary>On the wire, a stream with one request and one response is a unary call.</summary>
    private static Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse> KeepAliveOnce { get; } = new(
        MethodType.Unary,
        "etcdserverpb.Lease",
        "LeaseKeepAlive",
        new(Google.Protobuf.MessageExtensions.ToByteArray, LeaseKeepAliveRequest.Parser.ParseFrom),
        new(Google.Protobuf.MessageExtensions.ToByteArray, LeaseKeepAliveResponse.Parser.ParseFrom));

    public async Task WatchDeletesAsync(string prefix, long revision, Action<string> deleted, CancellationToken stop)
    {
        Member member = Current();
        WatchCreateRequest watch = new()
        {
            Key = Ops.Bytes(prefix),
            RangeEnd = Ops.EndOf(prefix),
            StartRevision = revision,
            Filters = { WatchCreateRequest.Types.FilterType.Noput },
        };
        try
        {
            using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call =
                new Watch.WatchClient(member.Invoker).Watch(HeadersOf(member.Token), cancellationToken: stop);
            await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = watch }, stop).ConfigureAwait(false);
            await foreach (WatchResponse response in call.ResponseStream.ReadAllAsync(stop).ConfigureAwait(false))
            {
                if (response.CompactRevision > 0)
                {
                    return;
                }

                if (response.Canceled)
                {
                    break;
                }

                response.Events.ToList().ForEach(one => deleted(one.Kv.Key.ToStringUtf8()));
            }
        }
        catch (Exception e) when (e is RpcException or InvalidOperationException or OperationCanceledException)
        {
            // The next request finds out why.
        }

        throw new EtcdException(EtcdError.Unreachable, $"etcd at {member.Url} has ended the watch.");
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
        }

        _member?.Channel.Dispose();
    }

    /// <summary>With "hasleader" a member that is cut off fails at once, and ends its watches.</summary>
    private static Metadata HeadersOf(string? token) =>
        token is null ? [new("hasleader", "true")] : [new("hasleader", "true"), new("token", token)];

    private T Call<T>(Func<CallInvoker, CallOptions, T> send)
    {
        Member member = Current();
        (int timeoutMs, long since) = (_timeoutMs, Stopwatch.GetTimestamp());
        CallOptions With(string? token) => new(HeadersOf(token), DateTime.UtcNow.AddMilliseconds(timeoutMs));
        T LogInAndSend()
        {
            AuthenticateRequest login = new() { Name = options.User, Password = options.Password };
            try
            {
                member.Token = new Auth.AuthClient(member.Invoker).Authenticate(login, With(null)).Token;
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.FailedPrecondition)
            {
                member.Token = null; // authentication is not enabled
            }

            member.HasLoggedIn = true;
            return send(member.Invoker, With(member.Token));
        }

        try
        {
            T response;
            try
            {
                response = options.User is null || member.HasLoggedIn
                    ? send(member.Invoker, With(member.Token))
                    : LogInAndSend();
            }
            catch (RpcException e) when (options.User is not null && NeedsLogin(e))
            {
                response = LogInAndSend();
            }

            // Slowly, because reads are fast on a slow disk too.
            int tookMs = (int)Stopwatch.GetElapsedTime(since).TotalMilliseconds;
            _timeoutMs = Math.Clamp(Math.Max(tookMs * 2, _timeoutMs * 49 / 50), TimeoutMsMin, TimeoutMsMax);
            return response;
        }
        catch (RpcException e)
        {
            throw Leave(member, EtcdException.Of(e, member.Url, timeoutMs));
        }
        catch (Exception e) when (e is ObjectDisposedException or OperationCanceledException)
        {
            throw Leave(member, new EtcdException(EtcdError.Unreachable, $"etcd at {member.Url} is disconnected.", e));
        }
    }

    /// <summary>etcd has not executed such a request.</summary>
    private static bool NeedsLogin(RpcException failure) => failure.StatusCode == StatusCode.Unauthenticated
        || failure.Status.Detail.EndsWith("is old", StringComparison.Ordinal)
        || failure.Status.Detail.EndsWith("user name is empty", StringComparison.Ordinal);

    private Member Current()
    {
        lock (_lock)
        {
            string url = options.Etcd[_next];
            return _isDisposed ? throw new EtcdException(EtcdError.Unreachable, "The connection to etcd is closed.")
                : _member ??= new Member(url, EtcdChannel.Open(url, options));
        }
    }

    /// <summary>That ends the member's other calls and its watch, with the same reason.</summary>
    private EtcdException Leave(Member member, EtcdException failure)
    {
        lock (_lock)
        {
            if (failure.Error is EtcdError.OverQuota or EtcdError.TooLarge)
            {
                return failure;
            }

            if (member.Failure is { } first)
            {
                return new EtcdException(first.Error, first.Message, first.InnerException);
            }

            (member.Failure, _member, _next) = (failure, null, (_next + 1) % options.Etcd.Count);
            _timeoutMs = failure.Error == EtcdError.Slow ? Math.Min(_timeoutMs * 3 / 2, TimeoutMsMax) : _timeoutMs;
        }

        member.Channel.Dispose();
        return failure;
    }

    private sealed record Member(string Url, GrpcChannel Channel)
    {
        public CallInvoker Invoker { get; } = Channel.CreateCallInvoker();

        public string? Token { get; set; }

        public bool HasLoggedIn { get; set; }

        public EtcdException? Failure { get; set; }
    }
}
