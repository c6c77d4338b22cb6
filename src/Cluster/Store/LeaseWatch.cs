using System.Collections.Concurrent;
using Etcdserverpb;

namespace Ccr.Clustering;

/// <summary>A slot that may need a takeover.</summary>
internal sealed class Candidate(long since)
{
    public long Since => since;

    /// <summary>The next attempt comes so long after <see cref="Since"/>.</summary>
    public TimeSpan Due { get; set; }

    /// <summary>Why this process cannot take it, or null.</summary>
    public string? Objection { get; set; }
}

/// <summary>
/// Finds the slots without a lease key. It watches only deletions, so a start or a clean stop of another node costs
/// this one no message.
/// </summary>
internal sealed class LeaseWatch(ClusterConnection cluster, ClusterMember member)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);

    private readonly string _prefix = member.IsReplica ? $"{member.Name}-r" : "";

    public ConcurrentDictionary<string, Candidate> Candidates { get; } = new(StringComparer.Ordinal);

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await WatchAsync(stop).ConfigureAwait(false);
                ClusterLog.EtcdWatchCompacted(cluster.Logger);
            }
            catch (IOException)
            {
                // The heartbeat reports that.
            }

            await Task.Delay(RetryPause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Each watch begins with a list, so neither a compaction nor a restore hides a lost node.</summary>
    public Task WatchAsync(CancellationToken stop)
    {
        string leases = cluster.Keys.Lease(_prefix);
        TxnResponse list = cluster.Read(
            Ops.GetAll(cluster.Keys.Slot(_prefix), keysOnly: true), Ops.GetAll(leases, keysOnly: true));
        list.Rows(0).Select(Ops.Name).Except(list.Rows(1).Select(Ops.Name)).ToList().ForEach(Add);
        return cluster.Etcd.WatchDeletesAsync(leases, list.Header.Revision + 1, key => Add(key.Split('/')[^1]), stop);
    }

    private void Add(string node)
    {
        if (member.MayTakeOver(node))
        {
            Candidates[node] = new Candidate(cluster.Time.GetTimestamp());
        }
    }
}
