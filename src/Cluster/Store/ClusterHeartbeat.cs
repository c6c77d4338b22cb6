using Ccr.CcrManager;

namespace Ccr.Clustering;

/// <summary>Runs a step at the cluster's interval, and logs whether etcd is available.</summary>
internal sealed class ClusterHeartbeat(ClusterConnection cluster, Action step)
    : StoreHeartbeat(cluster.Time, cluster.Interval, TimeSpan.FromMilliseconds(250), new(cluster.Time.GetTimestamp()))
{
    private static readonly TimeSpan LogEvery = TimeSpan.FromMinutes(1);

    private long _loggedAt;

    /// <summary>How long the last heartbeat took that was answered.</summary>
    public TimeSpan Duration { get; private set; }

    /// <summary>Null unless etcd has been failing for a whole lease. An election is shorter.</summary>
    public IOException? LastingFailure => Silence > cluster.Lease ? Failure : null;

    protected override void Send()
    {
        long since = cluster.Time.GetTimestamp();
        step();
        (Duration, bool wasDown) = (cluster.Time.GetElapsedTime(since), Failure is not null);
        Answered();
        if (wasDown)
        {
            ClusterLog.EtcdAvailable(cluster.Logger);
        }
    }

    protected override StoreStatus Failed(IOException failure)
    {
        EtcdError? error = (failure as EtcdException)?.Error;
        if (Failure is null || error > (Failure as EtcdException)?.Error
            || cluster.Time.GetElapsedTime(_loggedAt) > LogEvery)
        {
            _loggedAt = cluster.Time.GetTimestamp();
            ClusterLog.EtcdUnavailable(cluster.Logger, failure.Message);
        }

        return Status with { Failure = failure, Denial = error == EtcdError.Rejected ? failure : null };
    }
}
