using Etcdserverpb;

namespace Ccr.Clustering;

/// <summary>
/// The part of etcd's API that Ccr uses. Each call is one attempt, and blocks for a limited time. After an
/// <see cref="EtcdException"/> a write may still take effect, even later.
/// </summary>
internal interface IEtcd : IDisposable
{
    /// <summary>Linearizable, also when it only reads.</summary>
    TxnResponse Txn(TxnRequest request);

    /// <summary>The state of the member that answers. Null where etcd tells that only to the role root.</summary>
    StatusResponse? Status();

    /// <summary>Those of the member that answers. Null where its URL does not serve them.</summary>
    EtcdMetrics? Metrics() => null;

    /// <summary>A sentence for each URL that was found to lead to another etcd.</summary>
    IReadOnlyList<string> Strays => [];

    /// <summary>Asks all URLs, also those that are not in use, and updates <see cref="Strays"/>.</summary>
    void Survey()
    {
    }

    long Grant(int seconds);

    /// <summary>False when the lease has expired.</summary>
    bool KeepAlive(long lease);

    /// <summary>Reports deleted keys from a revision on. It returns when that revision was compacted.</summary>
    Task WatchDeletesAsync(string prefix, long revision, Action<string> deleted, CancellationToken stop);
}
