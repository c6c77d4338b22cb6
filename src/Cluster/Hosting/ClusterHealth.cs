using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Clustering;

/// <summary>The problems of a cluster, as one member sees them.</summary>
internal sealed class ClusterHealth(ClusterStore store) : IHealthSource
{
    private static readonly TimeSpan Slow = TimeSpan.FromSeconds(1);

    public string Subject => "etcd";

    /// <summary>What is known without a request. Their commands lack the word ccrctl.</summary>
    public IEnumerable<HealthProblem> Known()
    {
        ClusterHeartbeat beat = store.Heartbeat;
        string? trouble = beat.Failure?.Message
            ?? (store.Cluster.Alarms is [string alarm, ..] ? $"etcd reports '{alarm.Trim()}'. See 'etcdctl alarm list'."
            : beat.Duration > Slow ? $"etcd is slow: a heartbeat took {beat.Duration.TotalMilliseconds:F0} ms."
            : null);
        if (trouble is not null)
        {
            yield return beat.LastingFailure is null
                ? new(ProblemKinds.StoreDegraded, HealthLevel.Warning, Subject, trouble, "cluster")
                : new(ProblemKinds.StoreUnreachable, HealthLevel.Critical, Subject, trouble, "cluster");
        }

        IEnumerable<(string Node, string? Why)> failed =
        [
            .. store.Watch.Candidates.Select(one => (one.Key, one.Value.Objection)),
            .. store.Held.SelectMany(slot => slot.Missing.Select(database => (slot.Node,
                $"{store.Member.Name} has taken over {slot.Node}, and has no connection string for its database "
                + $"{database}. Add that database here, with the same address."))),
        ];
        foreach ((string node, string? why) in failed.Where(one => one.Why is not null))
        {
            yield return new(ProblemKinds.TakeoverFailed, HealthLevel.Critical, node, why!, "cluster");
        }
    }

    public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        Known().ToList().ForEach(one => findings.Add(one with { Command = findings.Ccrctl(one.Command) }));
        if (store.Heartbeat.Failure is null && !store.Member.IsReplica)
        {
            await Task.Run(() => AddLost(findings), cancellation).WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    private void AddLost(HealthFindings findings)
    {
        foreach (Mvccpb.KeyValue row in store.Cluster.Read(Ops.GetAll(store.Cluster.Keys.Lost(""))).Rows(0))
        {
            findings.Add(new HealthProblem(
                ProblemKinds.ServerLost,
                HealthLevel.Warning,
                row.Name(),
                $"{row.Name()} is down, and {row.Value.ToStringUtf8()} has taken over its log. What a file Server on "
                + "its machine had promised waits for that machine.",
                findings.Ccrctl("cluster")));
        }
    }
}
