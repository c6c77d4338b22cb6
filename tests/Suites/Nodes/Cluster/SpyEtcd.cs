using Etcdserverpb;

namespace Ccr.Clustering.Tests;

/// <summary>A real client, with hooks that put a fault at an exact step.</summary>
internal sealed class SpyEtcd(ClusterOptions options) : IEtcd
{
    private readonly EtcdClient _real = new(options);
    private Action<Func<TxnResponse>>? _atNextBatch;
    private int _skipped;
    private long _expired;

    public Action? BeforeWatch { get; set; }

    /// <summary>A request with log records times out. The fault may send it, now or later.</summary>
    public void LoseBatch(Action<Func<TxnResponse>> fault, int after = 0) => (_skipped, _atNextBatch) = (after, fault);

    /// <summary>The next lease is one that etcd does not have when it is used.</summary>
    public void ExpireNextLease() => _expired = 4711;

    public TxnResponse Txn(TxnRequest request)
    {
        if (request.Success.Any(op => op.RequestPut?.Key.ToStringUtf8().Contains("/log/") == true)
            && _skipped-- <= 0 && Interlocked.Exchange(ref _atNextBatch, null) is { } fault)
        {
            fault(() => _real.Txn(request));
            throw new EtcdException(EtcdError.Slow, "The reply is lost.");
        }

        return _real.Txn(request);
    }

    public StatusResponse? Status() => _real.Status();

    public long Grant(int seconds) => Interlocked.Exchange(ref _expired, 0) is not 0 and var lease ? lease
        : _real.Grant(seconds);

    public bool KeepAlive(long lease) => _real.KeepAlive(lease);

    public Task WatchDeletesAsync(string prefix, long revision, Action<string> deleted, CancellationToken stop)
    {
        BeforeWatch?.Invoke();
        return _real.WatchDeletesAsync(prefix, revision, deleted, stop);
    }

    public void Dispose() => _real.Dispose();
}
