using System.Diagnostics;
using Etcdserverpb;
using Grpc.Core;

namespace Ccr.Clustering;

/// <summary>
/// Talks to one member of etcd, and turns to the next one after a failure. It uses only the generated stubs of
/// dotnet-etcd: that package's own client repeats requests, and its caller cannot tell.
/// </summary>
internal sealed partial class EtcdClient(ClusterOptions options) : IEtcd
{
    /// <summary>A silent member is left quickly. The timeout grows while all are slow.</summary>
    private const int TimeoutMsMin = 1_500, TimeoutMsMax = 6_000;

    private volatile int _timeoutMs = TimeoutMsMin;

    public TxnResponse Txn(TxnRequest request) =>
        Call((to, call) => new KV.KVClient(to).Txn(request, call), response => response.Header);

    public StatusResponse? Status()
    {
        EtcdMember member = Current();
        StatusResponse? status = member.DeniesStatus ? null : Call(
            (to, call) => EtcdMember.UnlessDenied(
                () => new Maintenance.MaintenanceClient(to).Status(new StatusRequest(), call)),
            response => response?.Header);
        member.DeniesStatus = status is null;
        return status;
    }

    public EtcdMetrics? Metrics()
    {
        EtcdMember member = Current();
        Admit(member);
        return EtcdMetrics.Parse(member.ReadMetrics(TimeoutMsMax));
    }

    public long Grant(int seconds) => Call(
        (to, call) => new Lease.LeaseClient(to).LeaseGrant(new LeaseGrantRequest { TTL = seconds }, call),
        response => response.Header).ID;

    public bool KeepAlive(long lease) => Call(
        (to, call) => to.BlockingUnaryCall(KeepAliveOnce, null, call, new LeaseKeepAliveRequest { ID = lease }),
        response => response.Header).TTL > 0;

    /// <summary>On the wire, a stream with one request and one response is a unary call.</summary>
    private static Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse> KeepAliveOnce { get; } = new(
        MethodType.Unary,
        "etcdserverpb.Lease",
        "LeaseKeepAlive",
        new(Google.Protobuf.MessageExtensions.ToByteArray, LeaseKeepAliveRequest.Parser.ParseFrom),
        new(Google.Protobuf.MessageExtensions.ToByteArray, LeaseKeepAliveResponse.Parser.ParseFrom));

    public async Task WatchDeletesAsync(string prefix, long revision, Action<string> deleted, CancellationToken stop)
    {
        EtcdMember member = Current();
        Admit(member);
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
                new Watch.WatchClient(member.Invoker).Watch(member.Headers, cancellationToken: stop);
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

    private T Call<T>(Func<CallInvoker, CallOptions, T> send, Func<T, ResponseHeader?> headerOf)
    {
        EtcdMember member = Current();
        Admit(member);
        T response = Send(member, send);
        Admit(member, headerOf(response));
        return response;
    }

    private T Send<T>(EtcdMember member, Func<CallInvoker, CallOptions, T> send)
    {
        (int timeoutMs, long since) = (_timeoutMs, Stopwatch.GetTimestamp());
        try
        {
            T response = member.Send(send, timeoutMs);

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
}
