using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Clustering;

/// <summary>The problems of a cluster, as one member sees them.</summary>
internal sealed class ClusterHealth(ClusterStore store) : IHealthSource
{
    private const long DefaultQuotaBytes = 2L << 30;

    private const int PercentFull = 80, PercentWithoutCompaction = 20;

    private static readonly TimeSpan Slow = TimeSpan.FromSeconds(1);

    /// <summary>Each survey asks all members, and a probe may ask for the report every second.</summary>
    private static readonly TimeSpan SurveyEvery = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private Task _survey = Task.CompletedTask;
    private long? _surveyedAt;
    private volatile EtcdMetrics? _metrics;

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
                ? ProblemTable.StoreDegraded.Of(Subject, trouble, "cluster")
                : ProblemTable.StoreUnreachable.Of(Subject, trouble, "cluster");
        }

        foreach (string warning in Warnings().OfType<string>().Where(one => one != trouble))
        {
            yield return ProblemTable.StoreDegraded.Of(Subject, warning, "cluster");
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
            yield return ProblemTable.TakeoverFailed.Of(node, why!, "cluster");
        }
    }

    public async Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        // A silent member must not delay the report. Its answer is in the next one.
        await SurveyAsync().WaitAsync(Slow, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Known().ToList().ForEach(one => findings.Add(one with { Command = findings.Ccrctl(one.Command) }));
        if (store.Heartbeat.Failure is null && !store.Member.IsReplica)
        {
            await Task.Run(() => AddLost(findings), cancellation).WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    private Task SurveyAsync()
    {
        lock (_lock)
        {
            TimeProvider time = store.Cluster.Time;
            if (!_survey.IsCompleted || store.Heartbeat.Failure is not null
                || (_surveyedAt is { } at && time.GetElapsedTime(at) < SurveyEvery))
            {
                return Task.CompletedTask;
            }

            _surveyedAt = time.GetTimestamp();
            return _survey = Task.Factory.StartNew(
                Survey, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
    }

    private void Survey()
    {
        try
        {
            _metrics = store.Cluster.Etcd.Metrics();
            store.Cluster.Etcd.Survey();
        }
        catch (EtcdException)
        {
            // The heartbeat reports that.
        }
    }

    private IEnumerable<string?> Warnings()
    {
        (ClusterConnection cluster, EtcdMetrics? metrics) = (store.Cluster, _metrics);
        long bytes = cluster.Status?.DbSize ?? metrics?.Bytes ?? 0;
        long? told = metrics?.QuotaBytes ?? (cluster.Status?.DbSizeQuota is long quota and not 0 ? quota : null);
        long percent = told <= 0 ? 0 : bytes * 100 / (told ?? DefaultQuotaBytes);
        string used = $"etcd uses {percent} % of {(told is null ? "the default quota" : "its quota")}";
        return
        [
            .. cluster.Etcd.Strays,
            percent >= PercentFull ? $"{used}. Nothing commits when it is full. {EtcdException.QuotaAdvice}."
            : percent >= PercentWithoutCompaction && metrics is { HasCompacted: false }
                ? $"{used}, and has never compacted. Start it with --auto-compaction-retention=5m."
            : null,
            cluster.LacksIndex
                ? "etcd denies Maintenance.Status to this user, and does not serve /metrics. So a restored snapshot "
                    + "may go unnoticed. Upgrade etcd, serve /metrics at its client URLs, or grant the role root."
                : null,
        ];
    }

    private void AddLost(HealthFindings findings)
    {
        foreach (Mvccpb.KeyValue row in store.Cluster.Read(Ops.GetAll(store.Cluster.Keys.Lost(""))).Rows(0))
        {
            findings.Add(ProblemTable.MemberTakenOver.Of(
                row.Name(),
                $"{row.Name()} is down, and {row.Value.ToStringUtf8()} has taken over its log. What a file Server on "
                + "its machine had prepared waits for that machine.",
                findings.Ccrctl("cluster")));
        }
    }
}
