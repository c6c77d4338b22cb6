using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Transactions;
using Ccr.Client;
using Ccr.Sidecar.Control;

namespace Ccr.Sidecar;

/// <summary>
/// One call of RunAsync, whose work the program does. RunAsync waits for a database as long as it takes, so the
/// program gets its outcome without it once the timeout is well past.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Its token source has no timer and no link.")]
internal sealed class Conversation(
    OpenAttempts attempts, ControlReply open, Stream stream, LineReader lines, CcrRunOptions options)
{
    private readonly Lock _lock = new();
    private readonly TimeSpan _timeout = LimitOf(options.Timeout ?? TransactionManager.DefaultTimeout);

    /// <summary>It is never disposed, because the run may outlive the conversation.</summary>
    private readonly CancellationTokenSource _abandoned = new();
    private long _began;
    private AtomicAction? _action;
    private Attempt? _attempt;
    private TaskCompletionSource<ControlReply>? _outcome;
    private bool _mayRetry = true, _isCommitting, _isOver;

    /// <summary>The program has given up after the timeout. A service's error can come before the rollback.</summary>
    private bool _wasLate;

    /// <summary>The program's answer to the last "open". An attempt can end before it comes.</summary>
    public Task<string?>? Answer { get; private set; }

    private TimeSpan Elapsed => Stopwatch.GetElapsedTime(Volatile.Read(ref _began));

    /// <summary>Returns the last line.</summary>
    public Task<ControlReply> RunAsync(CcrRuntime ccr, Admission admission, CancellationToken stop) =>
        admission.RunAsync(() => RunAdmittedAsync(ccr, stop), _timeout, stop);

    private async Task<ControlReply> RunAdmittedAsync(CcrRuntime ccr, CancellationToken stop)
    {
        _began = Stopwatch.GetTimestamp();
        Task<ControlReply> run = RunToEndAsync(ccr);
        while (!run.IsCompleted && !stop.IsCancellationRequested
            && _timeout + SidecarLimits.Overdue - Elapsed is { Ticks: > 0 } left)
        {
            await ((Task)run).WaitAsync(left + TimeSpan.FromMilliseconds(1), stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!run.IsCompleted && stop.IsCancellationRequested)
        {
            _ = _abandoned.CancelAsync();
            await ((Task)run).WaitAsync(SidecarLimits.Overdue, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        ControlReply reply = run.IsCompleted ? await run : Abandon(stop.IsCancellationRequested);
        reply = reply with { Id = _action?.Id.ToString() };
        _outcome?.TrySetResult(EndedAttempts.Shorten(reply));
        return reply;
    }

    private static TimeSpan LimitOf(TimeSpan timeout) =>
        TransactionManager.MaximumTimeout is { Ticks: > 0 } most && most < timeout ? most : timeout;

    private async Task<ControlReply> RunToEndAsync(CcrRuntime ccr)
    {
        try
        {
            await ccr.RunAsync(AttemptAsync, options with { ShouldRetry = ShouldRetry }, _abandoned.Token);
            return new(ControlReply.Committed);
        }
        catch (Exception e)
        {
            // The program's last error is then only a consequence.
            ControlReply reply = ControlSocket.ReplyTo(e);
            return reply.State == ControlReply.Failed && !_isCommitting
                && (_wasLate || _attempt is { HasTimedOut: true })
                ? new(ControlReply.Failed) { Error = Attempt.TimedOut }
                : reply;
        }
    }

    /// <summary>After this, no attempt opens and no commit begins.</summary>
    private ControlReply Abandon(bool isStopping)
    {
        lock (_lock)
        {
            _isOver = true;
            _ = _abandoned.CancelAsync();
            string? outside = _action?.State.EffectOutside?.Text
                ?? (_attempt?.Cause is { } cause && TransientErrors.HasEffectOutside(cause) ? cause.Message : null);
            string when = isStopping ? "when the sidecar stopped" : "at the transaction's timeout (timeoutMs)";
            return new(_isCommitting || outside is not null ? ControlReply.Unknown : ControlReply.Failed)
            {
                Error = _isCommitting ? $"The commit had not ended {when}. The transaction may have committed."
                    : outside ?? (isStopping ? ControlSocket.Stopping : Attempt.TimedOut),
            };
        }
    }

    /// <summary>RunAsync asks this only if the attempt is rolled back. The timeout applies to each attempt.</summary>
    private bool ShouldRetry(Exception error, bool isTransient)
    {
        lock (_lock)
        {
            if (!isTransient || !_mayRetry || _isOver)
            {
                return false;
            }

            // Attempts that could not even open share one timeout, because the program hears nothing of them.
            _began = _attempt is null ? _began : Stopwatch.GetTimestamp();
            (_isCommitting, _attempt) = (false, null);
            _outcome?.TrySetResult(new(ControlReply.Failed)
            {
                Id = _action?.Id.ToString(),
                Error = "The work runs again with another token.",
            });
            return true;
        }
    }

    private async Task AttemptAsync(CancellationToken cancellation)
    {
        if (_action is not null)
        {
            Volatile.Write(ref _began, Stopwatch.GetTimestamp()); // the delay before a retry does not count
            await CommitsAsync(cancellation); // the answer to the last attempt must not commit this one
        }

        long began = _began;
        _outcome = new(TaskCreationOptions.RunContinuationsAsynchronously);
        (Attempt attempt, bool commits) = await attempts.RunAsync(
            async attempt =>
            {
                await OpenAsync(attempt, cancellation);
                return await CommitsAsync(cancellation);
            },
            _outcome.Task,
            cancellation,
            isLate: () => Stopwatch.GetElapsedTime(began) >= _timeout);
        _wasLate = !commits && Stopwatch.GetElapsedTime(began) >= _timeout;
        if (!commits)
        {
            throw attempt.Cause ?? new InvalidOperationException("The program has rolled the transaction back.");
        }

        attempt.ThrowUnlessComplete();
        if (!attempt.IsUsed)
        {
            SidecarMetrics.UnusedTokens.Add(1);
        }

        lock (_lock)
        {
            _isCommitting = !_isOver ? true : throw new OperationCanceledException(cancellation);
        }
    }

    private ValueTask OpenAsync(Attempt attempt, CancellationToken cancellation)
    {
        AtomicAction action = ((TransactionContext.Root)TransactionContext.Locate().Join()!).Action;
        byte[] line = (open with { Id = action.Id.ToString(), Token = attempt.Token }).ToLine();
        lock (_lock)
        {
            (_action, _attempt) = !_isOver ? (action, attempt) : throw new OperationCanceledException(cancellation);
            Answer = lines.ReadAsync();
            return stream.WriteAsync(line, cancellation);
        }
    }

    private async Task<bool> CommitsAsync(CancellationToken cancellation)
    {
        string? answer = await Answer!.WaitAsync(cancellation);
        bool commits = "commit".Equals(answer, StringComparison.OrdinalIgnoreCase);
        _mayRetry = commits || "rollback".Equals(answer, StringComparison.OrdinalIgnoreCase);
        return _mayRetry ? commits : throw new InvalidOperationException(
            answer is null ? "The program has closed its connection." : "The answer must be commit or rollback.");
    }
}
