using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.SystemTransactions;

namespace Ccr;

/// <summary>
/// Stands in for Ccr in a unit test. It runs and retries work by the rules of RunAsync, without delays, and records
/// messages and outcomes. It rolls back only its own outbox and inbox, and not your fake repositories.
/// </summary>
public sealed partial class FakeCcr : ICcrRunner
{
    private readonly Lock _lock = new();
    private readonly AsyncLocal<FakeAttempt?> _current = new();
    private readonly List<FakeAttempt> _running = [];
    private readonly List<FakeCcrOutcome> _outcomes = [];
    private readonly List<Exception> _callbackErrors = [];
    private int _retries;
    private bool? _unknownCommits;

    /// <summary>The outcome of each attempt so far.</summary>
    public IReadOnlyList<FakeCcrOutcome> Outcomes => CopyOf(_outcomes);

    /// <summary>What the callbacks of AfterCommit have thrown. Ccr itself only logs that.</summary>
    public IReadOnlyList<Exception> CallbackErrors => CopyOf(_callbackErrors);

    private FakeAttempt? Current => _current.Value is { IsSuppressed: false } attempt ? attempt : null;

    /// <summary>Makes the next commits fail as after a deadlock, so that the work runs again.</summary>
    public void ForceRetry(int times = 1)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(times);
        lock (_lock)
        {
            _retries = times;
        }
    }

    /// <summary>Makes the next commit throw CcrOutcomeUnknownException.</summary>
    /// <param name="commits">Whether the attempt's messages and inbox entries are in fact committed.</param>
    public void ForceUnknownOutcome(bool commits)
    {
        lock (_lock)
        {
            _unknownCommits = commits;
        }
    }

    /// <inheritdoc/>
    public Task RunAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken = default) =>
        RunAsync(work, options: null, cancellationToken);

    /// <inheritdoc/>
    [OverloadResolutionPriority(1)]
    public async Task RunAsync(
        Func<CancellationToken, Task> work, CcrRunOptions? options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        options ??= new CcrRunOptions();
        FakeAttempt? outer = Current is { HasEnded: false } running ? running : null;
        using IDisposable? joined = outer?.Runs.TryAdd(work);
        if (outer is not null && joined is not null)
        {
            JoinedRun.RequireLevel(options.IsolationLevel, outer.Level);
            await JoinAsync(outer, work, cancellationToken).ConfigureAwait(false);
            return;
        }

        cancellationToken.ThrowIfCancellationRequested();
        FakeAttempt? committed = null;
        long began = Stopwatch.GetTimestamp();
        for (int retries = 0; committed is null; retries++)
        {
            committed = await AttemptAsync(work, options, retries, began, cancellationToken).ConfigureAwait(false);
        }

        foreach (Func<Task> callback in committed.Callbacks)
        {
            await CallAsync(callback).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken cancellationToken = default) =>
        RunAsync(work, options: null, cancellationToken);

    /// <inheritdoc/>
    [OverloadResolutionPriority(1)]
    public async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> work, CcrRunOptions? options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        Task<T>? last = null;
        await RunAsync(Task (cancel) => last = work(cancel), options, cancellationToken).ConfigureAwait(false);
        return await last!.ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public void AfterCommit(Func<Task> callback)
    {
        ArgumentNullException.ThrowIfNull(callback);
        lock (_lock)
        {
            Running(nameof(AfterCommit)).Callbacks.Add(callback);
        }
    }

    /// <inheritdoc/>
    public void AfterCommit(Action callback) => AfterCommit(CommitCallbacks.Of(callback));

    private static async Task JoinAsync(
        FakeAttempt outer, Func<CancellationToken, Task> work, CancellationToken cancellation)
    {
        try
        {
            cancellation.ThrowIfCancellationRequested();
            await work(cancellation).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            outer.InnerFailure ??= e;
            throw;
        }
    }

    /// <summary>As in a TransactionScope, no timeout means the longest one.</summary>
    private static TimeSpan TimeoutOf(CcrRunOptions options)
    {
        TimeSpan requested = options.Timeout ?? TransactionManager.DefaultTimeout;
        TimeSpan longest = TransactionManager.MaximumTimeout;
        TimeSpan limit =
            longest > TimeSpan.Zero && (requested <= TimeSpan.Zero || requested > longest) ? longest : requested;
        return limit <= TimeSpan.Zero || limit > TimeLimit.Longest ? Timeout.InfiniteTimeSpan : limit;
    }

    private static TransactionAbortedException TimedOut() =>
        new("The transaction has timed out.", new TimeoutException());

    private static async Task WorkAsync(
        FakeAttempt attempt, Func<CancellationToken, Task> work, CancellationToken cancellation)
    {
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, attempt.TimedOut);
        try
        {
            await work(linked.Token).ConfigureAwait(false);
            if (attempt.Runs.Close() is { } running
                && await running.WaitAsync(TimeProvider.System, linked.Token).ConfigureAwait(false) is { } why)
            {
                throw new TransactionAbortedException(why);
            }

            cancellation.ThrowIfCancellationRequested();
            attempt.TimedOut.ThrowIfCancellationRequested();
        }
        catch (OperationCanceledException) when (attempt.TimedOut.IsCancellationRequested
            && !cancellation.IsCancellationRequested)
        {
            throw TimedOut();
        }
    }

    /// <summary>Returns null if the work should run again.</summary>
    private async Task<FakeAttempt?> AttemptAsync(
        Func<CancellationToken, Task> work, CcrRunOptions options, int retries, long began,
        CancellationToken cancellation)
    {
        using CancellationTokenSource timeout = new(TimeoutOf(options));
        FakeAttempt attempt = _current.Value = new(TransactionRun.LevelOf(options.IsolationLevel), timeout.Token);
        lock (_lock)
        {
            _running.Add(attempt);
        }

        try
        {
            await WorkAsync(attempt, work, cancellation).ConfigureAwait(false);
            Commit(attempt);
            return attempt;
        }
        catch (Exception e) when (!attempt.HasEnded)
        {
            NextStep step = AttemptVerdict.Of(FailedAttempt.Of(e) with
            {
                HasTimedOut = timeout.IsCancellationRequested,
                IsLastRetry = retries >= options.RetriesMax,
                IsOutOfTime = options.RetryTimeout != Timeout.InfiniteTimeSpan
                    && Stopwatch.GetElapsedTime(began) >= options.RetryTimeout,
                IsCancelled = cancellation.IsCancellationRequested,
                HasNoDelay = true,
            }).Step;
            bool isRetried = step != NextStep.NeverRetry
                && (options.ShouldRetry?.Invoke(e, step == NextStep.Retry) ?? step == NextStep.Retry);
            End(attempt, isRetried ? FakeCcrOutcome.Retried : FakeCcrOutcome.RolledBack);
            if (!isRetried)
            {
                throw;
            }

            await attempt.WinnerEnded.WaitAsync(cancellation).ConfigureAwait(false);
            return null;
        }
        finally
        {
            if (!attempt.HasEnded)
            {
                End(attempt, FakeCcrOutcome.RolledBack); // ShouldRetry has thrown
            }
        }
    }

    private void Commit(FakeAttempt attempt)
    {
        lock (_lock)
        {
            if (attempt.InnerFailure is { } failure)
            {
                throw new TransactionAbortedException("The work of an inner RunAsync failed.", failure);
            }

            if (_retries > 0)
            {
                _retries--;
                throw new CcrRefusedException(new Refusal(RefusalCode.Deadlock, "FakeCcr has forced a retry."));
            }

            (bool? unknownCommits, _unknownCommits) = (_unknownCommits, null);
            if (unknownCommits != false)
            {
                _messages.AddRange(attempt.Messages);
                _received.UnionWith(attempt.Received);
                attempt.Compensations.RemoveAll(undo => attempt.ReturnedCalls.Contains(undo.Id));
            }

            End(attempt, unknownCommits is null ? FakeCcrOutcome.Committed : FakeCcrOutcome.Unknown);
            if (unknownCommits is not null)
            {
                AtomicActionId id = new(
                    AeTitle.Of(NodeName.Parse("fake")), Suffix.OfCounter(1, (ulong)_outcomes.Count));
                throw new CcrOutcomeUnknownException(id, $"The outcome of {id} is unknown.");
            }
        }
    }

    private void End(FakeAttempt attempt, FakeCcrOutcome outcome)
    {
        lock (_lock)
        {
            _running.Remove(attempt);
            _messages.AddRange(attempt.Compensations);
            attempt.Ended.SetResult();
            _outcomes.Add(outcome);
        }
    }

    private async Task CallAsync(Func<Task> callback)
    {
        try
        {
            await callback().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            lock (_lock)
            {
                _callbackErrors.Add(e);
            }
        }
    }

    private FakeAttempt Running(string method) => Current switch
    {
        null => throw new InvalidOperationException($"{method} needs a transaction: call it in the work of RunAsync."),
        { HasEnded: true } => throw new TransactionAbortedException("The transaction of this task has ended."),
        { TimedOut.IsCancellationRequested: true } => throw TimedOut(),
        var attempt => attempt,
    };

    private T[] CopyOf<T>(List<T> items)
    {
        lock (_lock)
        {
            return [.. items];
        }
    }
}
