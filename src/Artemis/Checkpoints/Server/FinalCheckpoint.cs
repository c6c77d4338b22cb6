using Ccr.Client;

namespace Ccr.Artemis;

/// <summary>
/// Turns a scheduled checkpoint into the last one, for a stop or a switchover. The program stays paused from that
/// checkpoint on, so it does nothing that a restart would repeat. It resumes if the checkpoint does not commit.
/// </summary>
/// <param name="wanted">Set to request a checkpoint.</param>
/// <param name="time">The clock.</param>
/// <param name="stopScheduler">Called when the final checkpoint has committed.</param>
internal sealed class FinalCheckpoint(AsyncSignal wanted, TimeProvider time, Action stopScheduler)
    : ICheckpointParticipant
{
    /// <summary>Failures are retried for this long, which lets a primary give up a lost backup.</summary>
    private static readonly TimeSpan RetryPeriod = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private Request? _request;
    private bool _isArmed; // the scheduler's open transaction is for the request
    private Func<Task>? _resume;

    /// <inheritdoc/>
    public bool JoinsPause => _isArmed;

    /// <inheritdoc/>
    public bool AllowsDirectCommit => Volatile.Read(ref _request) is null;

    /// <summary>Returns the number of the checkpoint, or null if none has committed and the program runs.</summary>
    /// <param name="accept">Asked at the commit. If it returns false, the program resumes.</param>
    /// <param name="ended">Completes if the program ends by itself.</param>
    internal async Task<long?> TakeAsync(Func<bool> accept, Task ended)
    {
        Request request = new(accept, time.GetTimestamp());
        lock (_lock)
        {
            _request = request;
        }

        wanted.Set();
        await ((Task)Task.WhenAny(request.Result.Task, ended)).WaitAsync(Limit, time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_lock)
        {
            request.Result.TrySetResult(null);
            (_request, _isArmed) = (null, false);
            Resume();
        }

        return await request.Result.Task.ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ITransactionWatch? WatchScheduled()
    {
        lock (_lock)
        {
            _isArmed = _request is { Result.Task.IsCompleted: false };
            return _isArmed ? new Watch(this) : null;
        }
    }

    /// <inheritdoc/>
    public bool KeepsPaused(Func<Task> resume)
    {
        lock (_lock)
        {
            _resume = _isArmed ? resume : null;
            return _isArmed;
        }
    }

    /// <inheritdoc/>
    public void AttemptFailed(string why) => Resume();

    /// <inheritdoc/>
    public void Committed(long number)
    {
        lock (_lock)
        {
            if (_resume is null || _request is not { } request)
            {
                return;
            }

            if (request.Accept())
            {
                _resume = null;
                stopScheduler();
            }

            request.Result.TrySetResult(_resume is null ? number : null);
        }
    }

    private void Resume()
    {
        lock (_lock)
        {
            _ = _resume?.Invoke();
            _resume = null;
        }
    }

    private void TransactionEnded()
    {
        lock (_lock)
        {
            _isArmed = false;
            Resume();
            if (_request is { } request && time.GetElapsedTime(request.At) > RetryPeriod)
            {
                request.Result.TrySetResult(null);
            }
        }
    }

    private sealed record Request(Func<bool> Accept, long At)
    {
        internal TaskCompletionSource<long?> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private sealed class Watch(FinalCheckpoint final) : ITransactionWatch
    {
        public CancellationToken Abandoned => CancellationToken.None;

        public void Failed(string why) => final.Resume();

        public void Dispose() => final.TransactionEnded();
    }
}
