namespace Ccr.Clustering;

/// <summary>Runs a step at the cluster's interval on its own thread, and knows whether etcd is available.</summary>
internal sealed class ClusterHeartbeat(ClusterConnection cluster, Action step)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LogEvery = TimeSpan.FromMinutes(1);

    private readonly object _signal = new();
    private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskCompletionSource _next = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _running = Task.CompletedTask;
    private volatile IOException? _failure;
    private volatile bool _isStopping;
    private bool _isHurried;
    private long _answeredAt = cluster.Time.GetTimestamp(), _loggedAt;

    /// <summary>Ends with the first heartbeat, whatever its result.</summary>
    public Task First => _first.Task;

    /// <summary>That of the last heartbeat, or null.</summary>
    public IOException? Failure => _failure;

    /// <summary>How long the last heartbeat took that was answered.</summary>
    public TimeSpan Duration { get; private set; }

    public TimeSpan Silence => cluster.Time.GetElapsedTime(Volatile.Read(ref _answeredAt));

    /// <summary>Null unless etcd has been failing for a whole lease. An election is shorter.</summary>
    public string? WhyDown => _failure is { } failure && Silence > cluster.Lease ? failure.Message : null;

    public Action? AfterBeat { get; set; }

    public void Start() => _running = Task.Factory.StartNew(
        Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>The next heartbeat begins at once. The task ends with it.</summary>
    public Task Hurry()
    {
        lock (_signal)
        {
            _isHurried = true;
            Monitor.Pulse(_signal);
            return _next.Task;
        }
    }

    public Task StopAsync()
    {
        _isStopping = true;
        Hurry();
        return _running;
    }

    public void Beat()
    {
        long since = cluster.Time.GetTimestamp();
        try
        {
            step();
            Duration = cluster.Time.GetElapsedTime(since);
            Volatile.Write(ref _answeredAt, cluster.Time.GetTimestamp());
            if (Interlocked.Exchange(ref _failure, null) is not null)
            {
                ClusterLog.EtcdAvailable(cluster.Logger);
            }
        }
        catch (Exception e)
        {
            // Whatever it is, this thread has to go on: the leases depend on it.
            bool isNews = _failure is null || (e as EtcdException)?.Error > (_failure as EtcdException)?.Error;
            if (!_isStopping && (isNews || cluster.Time.GetElapsedTime(_loggedAt) > LogEvery))
            {
                _loggedAt = since;
                ClusterLog.EtcdUnavailable(cluster.Logger, e.Message);
            }

            _failure = e as IOException ?? new IOException(e.Message, e);
        }

        AfterBeat?.Invoke();
        _first.TrySetResult();
    }

    private void Run()
    {
        while (!_isStopping)
        {
            TaskCompletionSource done;
            lock (_signal)
            {
                (done, _next, _isHurried) = (_next, new(TaskCreationOptions.RunContinuationsAsynchronously), false);
            }

            Beat();
            done.SetResult();
            lock (_signal)
            {
                _ = _isHurried || _isStopping
                    || Monitor.Wait(_signal, _failure is null ? cluster.Interval : RetryPause);
            }
        }

        _next.SetResult();
    }
}
