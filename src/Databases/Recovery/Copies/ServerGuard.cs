using System.Data.Common;
using Ccr.Client;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Keeps one connection to a database server (ADR 0019). On that connection, the guard detects other processes that run
/// this manager's log, and lets them detect this process. A lock of an earlier start proves nothing, because the
/// session of a killed process may linger. The holder of such a lock counts only if it responds to a probe.
/// </summary>
internal sealed class ServerGuard(
    string database, Func<CancellationToken, Task<DbConnection>> connect, Func<DbConnection, ILogLocks> locksOf,
    WorkerParts parts, Action<string> foundCopy, CancellationToken cancelAll) : IAsyncDisposable
{
    private const string Running = "running", Question = "question", Answer = "answer";
    private const string SameLog = "another process runs the same log";

    private const int PollMs = 1_000, PooledPollMs = 400, ListenPollMs = 50, RefusedRetryMs = 30_000;
    private const int ListenMs = 5_000, PooledListenMs = 2_000, QueueMs = 6_000;

    /// <summary>Longer than a pulse, and than a server needs to release all locks of a session.</summary>
    private const int ConfirmMs = 500;

    private readonly string _epoch = $"epoch-{parts.Self.Epoch}", _nextEpoch = $"epoch-{parts.Self.Epoch + 1}";
    private readonly CancellationTokenSource _stopping = CancellationTokenSource.CreateLinkedTokenSource(cancelAll);
    private readonly AsyncSignal _wake = new();
    private readonly FailureLog _failures = DatabasesLog.FailuresOf(database, parts.Logger);
    private readonly TaskCompletionSource _checked = NewSource();
    private TaskCompletionSource _nextAttempt = NewSource();
    private Task _running = Task.CompletedTask;
    private long _retryAtMs;
    private volatile string _lastFailure = "";

    /// <summary>The role of the connection; null until it is known.</summary>
    public string? Role { get; private set; }

    /// <summary>Starts the guard. The returned task completes with the first attempt.</summary>
    /// <param name="predecessor">
    /// The check waits for this task, so that the same one of two copies wins on every server.
    /// </param>
    public Task Start(Task predecessor)
    {
        Task first = _nextAttempt.Task;
        _running = Task.Run(() => RunAsync(predecessor, _stopping.Token));
        return first;
    }

    /// <summary>Waits for a check, unless one has passed, or has just failed.</summary>
    /// <param name="isUp">The server has just responded, so a failure is worth a warning.</param>
    public async Task EnsureAsync(bool isUp)
    {
        if (!_checked.Task.IsCompleted && parts.NowMs >= Volatile.Read(ref _retryAtMs))
        {
            Task attempt = Volatile.Read(ref _nextAttempt).Task;
            _wake.Set();
            await Task.WhenAny(attempt, _checked.Task).ConfigureAwait(false);
            Volatile.Write(ref _retryAtMs, Math.Max(Volatile.Read(ref _retryAtMs), parts.NowMs + PollMs));
            if (isUp && !_checked.Task.IsCompleted && !_stopping.IsCancellationRequested)
            {
                _failures.Say(_lastFailure);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stopping.Dispose();
    }

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task RunAsync(Task predecessor, CancellationToken stop)
    {
        for (int pauseMs = 0; !stop.IsCancellationRequested;)
        {
            await ((Task)_wake.WaitAsync(TimeSpan.FromMilliseconds(pauseMs), parts.Time, stop))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            TaskCompletionSource attempt = Interlocked.Exchange(ref _nextAttempt, NewSource());
            DbConnection? connection = null;
            try
            {
                connection = await connect(stop).ConfigureAwait(false);
                await predecessor.WaitAsync(stop).ConfigureAwait(false);
                foundCopy(await FindCopyAsync(locksOf(connection), attempt, stop).ConfigureAwait(false));
                break;
            }
            catch (Exception e)
            {
                // Recovery reports a server that cannot be reached.
                bool isRefused = connection is not null && XaDialect.IsAnswer(e, connection)
                    && e.InnerException is not TimeoutException && !stop.IsCancellationRequested;
                pauseMs = isRefused ? RefusedRetryMs : PollMs;
                _lastFailure = $"Cannot check whether a copy of this log is running elsewhere. {e.Message}";
                if (isRefused)
                {
                    _failures.Say(_lastFailure);
                    Volatile.Write(ref _retryAtMs, parts.NowMs + RefusedRetryMs);
                }
            }
            finally
            {
                attempt.TrySetResult();
                await (connection?.DisposeAsync().AsTask() ?? Task.CompletedTask)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        _checked.TrySetResult();
        _nextAttempt.TrySetResult();
    }

    /// <summary>Returns only when it has found a copy, with the evidence.</summary>
    private async Task<string> FindCopyAsync(ILogLocks locks, TaskCompletionSource attempt, CancellationToken stop)
    {
        using Deadline deadline =
            new(TimeSpan.FromMilliseconds(QueueMs + ListenMs) + DatabaseLimits.Patience, parts.Time, stop);
        Role = await locks.OpenAsync(deadline.Token).ConfigureAwait(false);
        bool isNewLog = parts.Self.Epoch == 1 && parts.NowMs < PooledListenMs; // no earlier start can be alive
        if (await IsSupersededAsync(locks, deadline.Token).ConfigureAwait(false)
            || (!isNewLog && await IsOtherManagerAliveAsync(locks, deadline.Token).ConfigureAwait(false)))
        {
            return SameLog;
        }

        for (bool keepsAll = !locks.HasOwnSession; ;)
        {
            if (!keepsAll)
            {
                keepsAll = await locks.TryLockForSessionAsync(_epoch, deadline.Token).ConfigureAwait(false);
                keepsAll &= await locks.TryLockForSessionAsync(Running, deadline.Token).ConfigureAwait(false);
            }

            IReadOnlyList<string> held =
                await locks.HeldByOthersAsync([Question, _epoch, _nextEpoch], deadline.Token).ConfigureAwait(false);
            if (held.Any(name => name != Question)
                && await IsSupersededAsync(locks, deadline.Token).ConfigureAwait(false))
            {
                return SameLog;
            }

            _checked.TrySetResult();
            attempt.TrySetResult();
            deadline.Restart(Timeout.InfiniteTimeSpan); // from here on the driver's command timeout applies
            await (held.Contains(Question)
                ? locks.PulseAsync(Answer, stop)
                : PauseAsync(locks.HasOwnSession ? PollMs : PooledPollMs, stop)).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// True if another session holds the lock of this epoch or the next. Only a copy of the log can have those epochs,
    /// whether its process lives or not.
    /// </summary>
    private async Task<bool> IsSupersededAsync(ILogLocks locks, CancellationToken cancel)
    {
        if ((await locks.HeldByOthersAsync([_epoch, _nextEpoch], cancel).ConfigureAwait(false)).Count == 0)
        {
            return false;
        }

        await PauseAsync(ConfirmMs, cancel).ConfigureAwait(false);
        return (await locks.HeldByOthersAsync([_epoch, _nextEpoch], cancel).ConfigureAwait(false)).Count > 0;
    }

    /// <summary>Probes whether another manager of this log is alive, unless the locks show that none can be.</summary>
    private async Task<bool> IsOtherManagerAliveAsync(ILogLocks locks, CancellationToken cancel)
    {
        bool isProbing = false;
        long? heardAtMs = null;
        for (long endMs = parts.NowMs + QueueMs; parts.NowMs < endMs;)
        {
            if (locks.HasOwnSession && (await locks.TryLockForSessionAsync(Running, cancel).ConfigureAwait(false)
                || (await locks.HeldByOthersAsync([Running], cancel).ConfigureAwait(false)).Count == 0))
            {
                break;
            }

            if (!isProbing && (isProbing = await locks.TryHoldAsync(Question, cancel).ConfigureAwait(false)))
            {
                endMs = parts.NowMs + (locks.HasOwnSession ? ListenMs : PooledListenMs);
            }

            long beforeMs = parts.NowMs;
            if ((await locks.HeldByOthersAsync([Answer], cancel).ConfigureAwait(false)).Count > 0)
            {
                if (beforeMs - heardAtMs >= ConfirmMs)
                {
                    return true;
                }

                endMs = heardAtMs is null ? parts.NowMs + ListenMs : endMs;
                heardAtMs ??= parts.NowMs;
            }

            await PauseAsync(ListenPollMs, cancel).ConfigureAwait(false);
        }

        if (isProbing)
        {
            await locks.ReleaseAsync(Question, cancel).ConfigureAwait(false);
        }

        return false;
    }

    private Task PauseAsync(int milliseconds, CancellationToken cancel) => parts.Time.DelayAsync(milliseconds, cancel);
}
