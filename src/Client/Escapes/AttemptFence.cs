using System.Transactions;
using Ccr.Client.Ambient;
using Microsoft.Extensions.Logging;

namespace Ccr.Client;

/// <summary>
/// Keeps the tasks of an attempt of RunAsync from writing once its transaction is gone. Such a write would commit on
/// its own, and the retry would repeat it. Only an attempt that commits releases its tasks at once. A service's
/// branch has a fence too, for the tasks that outlive it.
/// </summary>
/// <param name="transaction">The attempt's transaction. Null for a service's branch.</param>
/// <param name="status">The transaction's status, which can still be read after the transaction is disposed of.</param>
/// <param name="time">The clock.</param>
/// <param name="log">Gets the warnings.</param>
internal sealed class AttemptFence(
    Transaction? transaction, TransactionInformation? status, TimeProvider time, LineLog log)
{
    /// <summary>
    /// How long writes are rejected. The attempt may have started a background loop by accident, which must not fail
    /// forever.
    /// </summary>
    private static readonly TimeSpan RejectionPeriod = TimeSpan.FromMinutes(10);

    /// <summary>Limits a task's wait for the commit, because the commit may be waiting for that task.</summary>
    private static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private TaskCompletionSource? _outcome;
    private JoinedRuns? _runs;
    private volatile Stage _stage;
    private long _failedAt;
    private bool _hasWarned;

    private enum Stage
    {
        Working,
        Committing,
        Committed,
        Failed,

        /// <summary>A service's branch has voted that it changed nothing, and could not learn the outcome.</summary>
        Untold,
    }

    public bool HasCommitted => _stage == Stage.Committed;

    public bool HasFailed => _stage == Stage.Failed;

    /// <summary>The inner calls of RunAsync.</summary>
    public JoinedRuns Runs => JoinedRuns.In(ref _runs);

    public bool HasRunningCalls => _runs is { AreRunning: true };

    /// <summary>A task asks this fence only after the work of the branch has ended.</summary>
    public static AttemptFence OfBranch(TimeProvider time, LineLog log) =>
        new(null, null, time, log) { _stage = Stage.Committing };

    public bool IsOf(Transaction joined) => joined.Equals(transaction);

    /// <inheritdoc cref="JoinedRuns.Close(ref JoinedRuns?)"/>
    public JoinedRuns? CloseRuns() => JoinedRuns.Close(ref _runs);

    /// <summary>Called before the scope of the work ends.</summary>
    public void EndWork()
    {
        lock (_lock)
        {
            _stage = _stage == Stage.Working ? Stage.Committing : _stage;
        }
    }

    /// <summary>Records the attempt's outcome. An unknown outcome counts as a failure.</summary>
    public void End(bool hasCommitted) => End(hasCommitted ? Stage.Committed : Stage.Failed);

    /// <summary>Releases the tasks of a branch that will not learn the outcome. Their writes get a warning.</summary>
    public void EndUntold() => End(Stage.Untold);

    /// <summary>Waits for the end of a service's branch. Returns null if it cannot learn the outcome.</summary>
    public async Task<bool?> OutcomeAsync()
    {
        Task ended;
        lock (_lock)
        {
            ended = _stage == Stage.Committing
                ? (_outcome ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task
                : Task.CompletedTask;
        }

        await ended.ConfigureAwait(false);
        return _stage == Stage.Untold ? null : HasCommitted;
    }

    /// <summary>
    /// Returns true if a task outside every scope must not write. A commit in progress is awaited first.
    /// </summary>
    /// <param name="target">The database or service that the task may write to.</param>
    public async ValueTask<bool> ForbidsWriteAsync(string target)
    {
        bool isFenced = IsFenced(out Task commit);
        await commit.WaitAsync(CommitTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return isFenced && Forbids(target);
    }

    /// <summary>The synchronous form of <see cref="ForbidsWriteAsync"/>.</summary>
    public bool ForbidsWrite(string target)
    {
        bool isFenced = IsFenced(out Task commit);
        commit.Wait(CommitTimeout);
        return isFenced && Forbids(target);
    }

    /// <summary>
    /// Warns of a task that begins a transaction of its own, unless the attempt commits. That is not rejected, because
    /// the task may be a background loop.
    /// </summary>
    public async Task WarnOfNewTransactionAsync()
    {
        bool isFenced = IsFenced(out Task commit);
        await commit.ConfigureAwait(false);
        if (isFenced && _stage == Stage.Untold)
        {
            WarnOfUntold();
        }
        else if (isFenced && !HasCommitted)
        {
            WarnOfNewTransaction();
        }
    }

    public void WarnOfNewTransaction() => log.WarnOutside(
        OutsideWarning.LateTask,
        "A task begins a transaction of its own, after the attempt of RunAsync that started it has failed. A retry of "
        + "that attempt repeats the task's work. Await all tasks inside the work, for example with Task.WhenAll. Start "
        + "timers and background loops outside RunAsync, or in AfterCommit. This is logged once.");

    private void WarnOfUntold() => log.WarnOutside(
        OutsideWarning.LateTask,
        "A task that a handler has started works on its own, after the caller has asked for the commit. The handler "
        + "changed no data, and the caller has not reported the outcome. If it retries, the task's work is "
        + "repeated. Await the task, or start it in AfterCommit. This is logged once.");

    private void End(Stage stage)
    {
        lock (_lock)
        {
            if (_stage is Stage.Working or Stage.Committing)
            {
                (_stage, _failedAt) = (stage, time.GetTimestamp());
                _outcome?.TrySetResult();
            }
        }
    }

    /// <summary>False under Suppress, and while the work runs in a transaction that can still commit.</summary>
    private bool IsFenced(out Task commit)
    {
        commit = Task.CompletedTask;
        lock (_lock)
        {
            if (SuppressedScopes.IsInside || (_stage == Stage.Working && !IsAborted()))
            {
                return false;
            }

            if (_stage == Stage.Committing)
            {
                commit = (_outcome ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            return true;
        }
    }

    private bool Forbids(string target)
    {
        if (_stage == Stage.Untold)
        {
            WarnOfUntold();
            return false;
        }

        return !HasCommitted && !HasExpired(target);
    }

    private bool HasExpired(string target)
    {
        if (_stage != Stage.Failed || time.GetElapsedTime(_failedAt) < RejectionPeriod)
        {
            return false;
        }

        if (!Interlocked.Exchange(ref _hasWarned, true))
        {
            log.Write(
                LogLevel.Warning,
                $"A task that was started in an attempt of RunAsync still runs, and now writes to {target} on its own. "
                + "That attempt did not commit, so its writes were rejected for ten minutes. Start background work "
                + "outside RunAsync, or in AfterCommit.",
                OutsideWarning.LateTask);
        }

        return true;
    }

    private bool IsAborted()
    {
        try
        {
            return status?.Status == TransactionStatus.Aborted;
        }
        catch (TransactionException)
        {
            return false; // another thread is enlisting, which only an active transaction allows
        }
    }
}
