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

    /// <summary>The state of the member that answers.</summary>
    StatusResponse Status();

    long Grant(int seconds);

    /// <summary>False when the lease has expired.</summary>
    bool KeepAlive(long lease);

    /// <summary>Reports deleted keys from a revision on. It returns when that revision was compacted.</summary>
    Task WatchDeletesAsync(string prefix, long revision, Action<string> deleted, CancellationToken stop);
}
