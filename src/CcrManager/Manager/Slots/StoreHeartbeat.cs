using Ccr.Client;

namespace Ccr.CcrManager;

/// <summary>What the heartbeats have shown of a store.</summary>
/// <param name="AnsweredAt">The timestamp of the last successful heartbeat.</param>
/// <param name="Failure">The error of the last heartbeat, or null.</param>
/// <param name="NeedsRecheck">An error may have ended the sessions that show this process to be alive.</param>
/// <param name="IsMissing">The failure shows that the store is dropped, or still to be created.</param>
/// <param name="Denial">The error, if the failure shows that this user may not use the store.</param>
internal sealed record StoreStatus(
    long? AnsweredAt = null, IOException? Failure = null, bool NeedsRecheck = false, bool IsMissing = false,
    Exception? Denial = null);

/// <summary>Sends heartbeats on its own thread, so that a starved thread pool does not look like a crash.</summary>
internal abstract class StoreHeartbeat(TimeProvider time, TimeSpan interval, TimeSpan retryPause, StoreStatus initial)
{
    private readonly object _signal = new();
    private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskCompletionSource? _requestedCheck;
    private Task _running = Task.CompletedTask;
    private volatile StoreStatus _status = initial;
    private volatile bool _isClosing, _isStopping;

    public StoreStatus Status
    {
        get => _status;
        protected set
        {
            _status = value;
            Changed?.Invoke();
        }
    }

    /// <summary>Called on the heartbeat's thread after each change of <see cref="Status"/>.</summary>
    public Action? Changed { get; set; }

    /// <summary>Completes with the first heartbeat, whatever its result.</summary>
    public Task First => _first.Task;

    public IOException? Failure => Status.Failure;

    public TimeSpan Silence => Status.AnsweredAt is { } at ? time.GetElapsedTime(at) : TimeSpan.MaxValue;

    public bool IsClosing => _isClosing;

    protected bool IsStopping => _isStopping;

    public void Start() => _running = Task.Factory.StartNew(
        Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>
    /// Checks whether the store still has this process's slots. The task completes after a check that began after this
    /// call.
    /// </summary>
    /// <param name="isNeeded">A transaction is waiting.</param>
    public virtual Task CheckAsync(bool isNeeded = false)
    {
        lock (_signal)
        {
            Monitor.Pulse(_signal);
            return (_requestedCheck ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>The process is stopping: from now on no write waits for a store that is down.</summary>
    public void BeginClose() => _isClosing = true;

    public Task StopAsync()
    {
        _isStopping = true;
        _ = CheckAsync();
        return _running;
    }

    /// <summary>One heartbeat. The simulator calls this in place of <see cref="Start"/>.</summary>
    public void Beat()
    {
        try
        {
            Send();
        }
        catch (Exception e) when (!IsStopping)
        {
            Status = Failed(e as IOException ?? new IOException(e.Message, e));
        }
        catch (Exception)
        {
            // The connection was closed for the stop.
        }

        _first.TrySetResult();
    }

    /// <summary>Shows that this process is alive, checks its slots, and calls <see cref="Answered"/>.</summary>
    protected abstract void Send();

    /// <summary>Logs a failed heartbeat, and returns the next status.</summary>
    protected abstract StoreStatus Failed(IOException failure);

    /// <summary>Checks the slots without a heartbeat. Returns false if a heartbeat is needed.</summary>
    protected virtual bool TryConfirm() => false;

    protected void Answered() => Status = new StoreStatus(time.GetTimestamp());

    private void Run()
    {
        for (long dueMs = 0; !IsStopping;)
        {
            TaskCompletionSource? requested;
            lock (_signal)
            {
                _ = _requestedCheck is not null || Monitor.Wait(_signal, (int)Math.Max(0, dueMs - time.NowMs()));
                (requested, _requestedCheck) = (_requestedCheck, null);
            }

            if (!IsStopping && (time.NowMs() >= dueMs || (requested is not null && !TryConfirm())))
            {
                Beat();
                dueMs = time.NowMs() + (long)(Failure is null ? interval : retryPause).TotalMilliseconds;
            }

            requested?.SetResult();
        }

        _first.TrySetResult();
    }
}
