using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr;

/// <summary>
/// Stands in for Ccr in a unit test. It runs and retries work by the rules of RunAsync, without delays, and records
/// messages and outcomes. It rolls back only its own outbox and inbox, and not your fake repositories.
/// </summary>
public sealed partial class FakeCcr : ICcrRunner
{
    private readonly Lock _lock = new();
    private readonly AsyncLocal<FakeAttempt?> _current = new();
    private readonly List<FakeCcrOutcome> _outcomes = [];
    private readonly List<Exception> _callbackErrors = [];
    private int _retries;
    private bool? _unknownCommits;

    /// <summary>The outcome of each attempt so far.</summary>
    public IReadOnlyList<FakeCcrOutcome> Outcomes => CopyOf(_outcomes);

    /// <summary>What the callbacks of AfterCommit have thrown. Ccr itself only logs that.</summary>
    public IReadOnlyList<Exception> CallbackErrors => CopyOf(_callbackErrors);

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
    /// <param name="commits">What has really happened to its messages and its inbox entries.</param>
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
        if (_current.Value is { HasEnded: false } outer)
        {
            await JoinAsync(outer, work, cancellationToken).ConfigureAwait(false);
            return;
        }

        cancellationToken.ThrowIfCancellationRequested();
        FakeAttempt? committed = null;
        for (int retries = 0; committed is null; retries++)
        {
            committed = await AttemptAsync(work, options ?? new CcrRunOptions(), retries, cancellationToken)
                .ConfigureAwait(false);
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

    /// <summary>Returns null if the work should run again.</summary>
    private async Task<FakeAttempt?> AttemptAsync(
        Func<CancellationToken, Task> work, CcrRunOptions options, int retries, CancellationToken cancellation)
    {
        FakeAttempt attempt = _current.Value = new();
        try
        {
            await work(cancellation).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            Commit(attempt);
            return attempt;
        }
        catch (Exception e) when (!attempt.HasEnded)
        {
            bool isTransient = TransientErrors.IsTransient(e) && !TransientErrors.IsOverload(e);
            bool isRetried = !TransientErrors.ForbidsRetry(e) && retries < options.RetriesMax
                && !cancellation.IsCancellationRequested
                && (options.ShouldRetry?.Invoke(e, isTransient) ?? isTransient);
            End(attempt, isRetried ? FakeCcrOutcome.Retried : FakeCcrOutcome.RolledBack);
            if (!isRetried)
            {
                throw;
            }

            return null;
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

            if (_retries > 0 || attempt.Received.Overlaps(_received))
            {
                _retries = Math.Max(0, _retries - 1);
                throw new CcrRefusedException(new Refusal(RefusalCode.Deadlock, "FakeCcr has forced a retry."));
            }

            (bool? unknownCommits, _unknownCommits) = (_unknownCommits, null);
            if (unknownCommits != false)
            {
                _messages.AddRange(attempt.Messages);
                _received.UnionWith(attempt.Received);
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
            attempt.HasEnded = true;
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

    private FakeAttempt Running(string method) => _current.Value switch
    {
        null => throw new InvalidOperationException($"{method} needs a transaction: call it in the work of RunAsync."),
        { HasEnded: true } => throw new TransactionAbortedException("The transaction of this task has ended."),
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
