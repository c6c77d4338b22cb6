using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Client.Watching;
using Ccr.Common.Utilities;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using DataIsolation = System.Data.IsolationLevel;

namespace Ccr.SystemTransactions;

/// <summary>
/// One call of RunAsync outside a transaction. Each attempt is a CommittableTransaction, so that libraries and inner
/// scopes see it as they see a TransactionScope. Its commit and its rollback are awaited.
/// </summary>
internal sealed class TransactionRun(
    CcrTransactions owner, Func<CancellationToken, Task> work, CcrRunOptions options, CancellationToken cancellation)
{
    private static readonly CcrRetryOptions Backoff = new() { RetriesMax = int.MaxValue };
    private static readonly TimeSpan VictimWait = TimeSpan.FromSeconds(10);

    private readonly long _began = owner.Options.Time.GetTimestamp();
    private RunAttempt? _attempt;
    private TransactionWatch? _watch;
    private ScopeAction? _committed;
    private bool _wasVictim;
    private int _overloadRetries;

    private bool HasTimeLeft => options.RetryTimeout == Timeout.InfiniteTimeSpan
        || owner.Options.Time.GetElapsedTime(_began) < options.RetryTimeout;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask RunAsync()
    {
        EscapedWrites.WarnOfNewTransaction();
        cancellation.ThrowIfCancellationRequested();
        if (await AttemptAsync(retries: 0).ConfigureAwait(false))
        {
            await RetryAsync().ConfigureAwait(false);
        }

        if (_attempt!.Failure is { } failure)
        {
            _watch?.GiveUp();
            ExceptionDispatchInfo.Throw(failure);
        }

        await _attempt.Members.EndedAsync(new RunOutcome(HasCommitted: true, Error: null, IsAwaited: true))
            .ConfigureAwait(false);
        await ScopeCallbacks.RunAsync(_committed!).ConfigureAwait(false);
    }

    /// <summary>
    /// Converts an isolation level. A .NET transaction always has a level, so Unspecified becomes ReadCommitted. Only
    /// the branches can leave the level to their database.
    /// </summary>
    internal static IsolationLevel LevelOf(DataIsolation level) => level switch
    {
        DataIsolation.Serializable => IsolationLevel.Serializable,
        DataIsolation.RepeatableRead => IsolationLevel.RepeatableRead,
        DataIsolation.Snapshot => IsolationLevel.Snapshot,
        DataIsolation.ReadUncommitted => IsolationLevel.ReadUncommitted,
        _ => IsolationLevel.ReadCommitted,
    };

    /// <summary>
    /// Commits, and ignores cancellation. Once a commit has begun, the caller must get its real outcome.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private static async ValueTask CommitAsync(CommittableTransaction transaction, ScopeAction scope)
    {
        if (!scope.IsEnlisted && scope.Action.State.EffectOutside is { } outside)
        {
            throw new CcrRefusedException(outside); // the work has caught it, and this commit would not ask Ccr
        }

        using EnlistedReaders? readers = await scope.TakeReadersAsync().ConfigureAwait(false);
        bool isLeftToDriver = !scope.IsEnlisted && EnlistedDrivers.MayCommitInOnePhase(transaction);
        try
        {
            if (!scope.IsEnlisted && scope.RejectsDrivers)
            {
                scope.Enlist(); // so that Ccr rejects these drivers: Assist was not called
            }

            IAsyncResult commit = transaction.BeginCommit(null, null);
            await (scope.Committing ?? scope.Ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (scope.IsEnlisted && !commit.IsCompleted)
            {
                throw new CcrOutcomeUnknownException(
                    scope.Action.Id, $"The outcome of {scope.Action.Id} is unknown. Recovery finishes it.");
            }

            transaction.EndCommit(commit);
            readers?.Commit();
        }
        catch (TransactionException e) when (TransientErrors.CausesOf(e).FirstOrDefault(
            static inner => inner is not TransactionException) is CcrException cause)
        {
            throw cause;
        }
        catch (TransactionAbortedException e) when (isLeftToDriver && e.InnerException is DbException cause
            && !DatabaseErrors.IsRejection(cause) && !JoinedRun.IsVeto(cause))
        {
            // Npgsql reports every error of the server as a rollback, also one that ends the session after the commit.
            throw new CcrOutcomeUnknownException(
                scope.Action.Id,
                "The work's own connection failed during its COMMIT, so the transaction may have committed. Check the "
                + $"data. With a connection from OpenAsync or UseCcr, Ccr could ask the server. {cause.Message}",
                cause);
        }
        catch (TransactionAbortedException e) when (scope.DriverExplanation is { } explanation)
        {
            throw new TransactionAbortedException(explanation, e.InnerException);
        }
    }

    /// <summary>Tells the watch of a driver's error, which may have bypassed Ccr.</summary>
    private static void NoteDriverError(Exception error, AtomicAction? action)
    {
        if (error is not OperationCanceledException
            && TransientErrors.CausesOf(error).FirstOrDefault(static cause => cause is DbException) is { } driverError)
        {
            action?.State.Watch?.Note("", driverError);
        }
    }

    /// <summary>
    /// Starts the retry loop. It is used only after a failure, so that a first attempt does not pay for it.
    /// </summary>
    private Task RetryAsync() => RetryLoop.RunAsync(
        retries => retries == 0 ? new(true) : _wasVictim ? RetryVictimAsync(retries) : AttemptAsync(retries),
        owner.Options.Time == Backoff.Time ? Backoff : Backoff with { Time = owner.Options.Time }, cancellation);

    /// <summary>
    /// Retries deadlock victims one at a time. On a contended row they would otherwise deadlock with each other
    /// repeatedly. The wait is limited, because the running retry may be slow, or may depend on the waiting retry.
    /// </summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "It uses the system's clock.")]
    private async ValueTask<bool> RetryVictimAsync(int retries)
    {
        bool isAlone = await owner.VictimRetry.WaitAsync(VictimWait, cancellation).ConfigureAwait(false);
        try
        {
            return await AttemptAsync(retries).ConfigureAwait(false);
        }
        finally
        {
            if (isAlone)
            {
                owner.VictimRetry.Release();
            }
        }
    }

    /// <summary>Returns true if the attempt was rolled back, and the work should run again.</summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<bool> AttemptAsync(int retries)
    {
        _attempt?.PrepareRetry();
        RunAttempt attempt = _attempt = new RunAttempt(_attempt);
        TransactionContext.Clear();
        TimeSpan timeout = options.Timeout ?? TransactionManager.DefaultTimeout;
        using CommittableTransaction transaction = new(new TransactionOptions
        {
            IsolationLevel = LevelOf(options.IsolationLevel),
            Timeout = timeout == Timeout.InfiniteTimeSpan ? TimeSpan.Zero : timeout,
        });
        using Transaction clone = transaction.Clone(); // after its commit, the original gives no reason
        AttemptFence fence = new(transaction, transaction.TransactionInformation, owner.Options.Time, owner.Lines);
        ScopeAction? scope = null;
        try
        {
            scope = await owner.BeginAwaitedAsync(transaction, options.IsolationLevel, cancellation)
                .ConfigureAwait(false);
            scope.Action.State.Caller = cancellation;
            scope.Action.State.Effect.IsAccepted = options.IsOfConsumer;
            _watch = scope.Action.State.Watch;
            _watch?.IsRetried = true;
            await WorkAsync(transaction, scope, fence).ConfigureAwait(false);
            await CommitAsync(transaction, scope).ConfigureAwait(false);
            fence.End(hasCommitted: true);
            RetryBudget.NoteCommit(scope.Action);
            _committed = scope;
            return false;
        }
        catch (Exception e)
        {
            fence.End(hasCommitted: false);
            attempt.Failure = e;
            NoteDriverError(e, scope?.Action);
            _wasVictim |= scope is { Action.IsVictim: true };
            await WaitForServiceReasonAsync(e, scope?.Action).ConfigureAwait(false);
            FailedAttempt facts = FactsOf(e, scope?.Action); // the rollback replaces the action's reason
            string? overloaded = scope is null ? null : RetryBudget.OverloadedServiceOf(scope.Action);
            bool isRolledBack = scope is null || await IsRolledBackAsync(transaction, scope).ConfigureAwait(false);
            RunOutcome outcome = new(HasCommitted: isRolledBack ? false : null, e, IsAwaited: true);
            await attempt.Members.EndedAsync(outcome).ConfigureAwait(false);
            bool hasTimedOut = AbruptEnd.WhyAborted(clone) is TimeoutException;
            Refusal? outside = scope?.Action.State.EffectOutside ?? (scope is null || hasTimedOut ? null
                : await CompletionQuery.KeptByServersAsync(scope.Action, cancellation).ConfigureAwait(false));
            if (outside is not null && e is not CcrRefusedException { Refusal.Code: RefusalCode.EffectOutside })
            {
                attempt.Failure = new CcrRefusedException(outside, e);
            }

            AttemptVerdict verdict = AttemptVerdict.Of(facts with
            {
                HasEffectOutside = facts.HasEffectOutside || outside is not null,
                MayHaveLeftWrites = facts.MayHaveLeftWrites || !isRolledBack,
                IsServiceOverloaded = overloaded is not null,
                HasTimedOut = hasTimedOut,
                IsLastRetry = retries >= options.RetriesMax,
                IsOutOfTime = !HasTimeLeft,
                IsCancelled = cancellation.IsCancellationRequested,
            });
            bool isRetried = await FollowAsync(verdict, e, scope?.Action, overloaded).ConfigureAwait(false);
            return !IsStoppedByEffect(isRetried || MayCallerRetry(facts, verdict), e, scope?.Action) && isRetried;
        }
        finally
        {
            attempt.HasEnded = true;
        }
    }

    /// <summary>True for a transient error that a caller of RunAsync would take for a reason to try again.</summary>
    private bool MayCallerRetry(FailedAttempt facts, AttemptVerdict verdict) =>
        facts.IsTransient && !cancellation.IsCancellationRequested
        && verdict.Reason is not (VerdictReason.EffectOutside or VerdictReason.MayHaveCommitted);

    /// <summary>Replaces the attempt's error if a retry would repeat an effect outside the transaction.</summary>
    private bool IsStoppedByEffect(bool wouldBeRetried, Exception error, AtomicAction? action)
    {
        action?.Client.ServiceEffects.PassLateTo(action);

        // A queue delivers its message again after any error.
        if ((wouldBeRetried || options.IsOfConsumer)
            && _attempt!.Failure is not CcrRefusedException { Refusal.Code: RefusalCode.EffectOutside }
            && action?.State.Effect.InsteadOfRetry(TransientErrors.MessageOf(error)) is { } why)
        {
            _attempt.Failure = new CcrRefusedException(why, error);
            return true;
        }

        return false;
    }

    /// <summary>Acts on a verdict, and lets the program overrule it. Returns true if the work runs again.</summary>
    private async ValueTask<bool> FollowAsync(
        AttemptVerdict verdict, Exception error, AtomicAction? action, string? overloaded)
    {
        if (verdict.Step == NextStep.NeverRetry || !await HasPrepareEndedAsync(action).ConfigureAwait(false))
        {
            return false;
        }

        bool isRetried = verdict.Step == NextStep.RetryWithinBudget
            ? RetryBudget.TryTake(action!, overloaded!, _overloadRetries++, options.HasRetriesMax)
            : verdict.Step == NextStep.Retry;
        return options.ShouldRetry is { } shouldRetry && !cancellation.IsCancellationRequested
            ? shouldRetry(error, isRetried)
            : isRetried;
    }

    private async ValueTask<bool> HasPrepareEndedAsync(AtomicAction? action)
    {
        TimeProvider time = owner.Options.Time;
        TimeSpan left = options.RetryTimeout == Timeout.InfiniteTimeSpan || options.RetryTimeout > TimeLimit.Longest
            ? Timeout.InfiniteTimeSpan
            : TimeSpan.FromTicks(Math.Max(0, (options.RetryTimeout - time.GetElapsedTime(_began)).Ticks));
        return action?.Enlisted.Unanswered is not { } running
            || await running.WaitAsync(left, time, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Checks the error, and also the reason that the action has recorded. The work may have seen only a consequence,
    /// such as a cancelled COPY or a service's 500.
    /// </summary>
    private static FailedAttempt FactsOf(Exception error, AtomicAction? action)
    {
        action?.NoteError(error); // the errors of readers do not pass through Ccr
        FailedAttempt facts = FailedAttempt.Of(error);
        return facts with
        {
            IsTransient = facts.IsTransient || (action?.RolledBackBecause is { } why && CcrRetry.IsPassing(why))
                || (action is { HadConflict: true } && TransientErrors.IsFromFailedBranch(error)),
        };
    }

    /// <summary>
    /// Waits briefly for the reason of a service's failure. That reason comes through the managers, and the service's
    /// error response can overtake it.
    /// </summary>
    private static async Task WaitForServiceReasonAsync(Exception error, AtomicAction? action)
    {
        if (action is { AtManager.IsExtended: true, RolledBackBecause: null or { Code: RefusalCode.NotBegun } }
            && TransientErrors.CausesOf(error).Any(static cause =>
                cause is CcrRefusedException { Refusal.Code: RefusalCode.NotBegun }
                || $"{ServiceNames.StatusCode.ValueOf(cause)}" is "InternalServerError" or "Unknown")) // HTTP, gRPC
        {
            await FailureRace.WaitForReasonAsync(action).ConfigureAwait(false);
        }
    }

    /// <summary>Waits for the rollback, so that a retry does not meet the locks of this attempt.</summary>
    private static async Task<bool> IsRolledBackAsync(CommittableTransaction transaction, ScopeAction scope)
    {
        if (!scope.Ended.IsCompleted)
        {
            try
            {
                transaction.Rollback();
            }
            catch (Exception e) when (XaDialect.IsOfDriver(e)
                && transaction.TransactionInformation.Status == TransactionStatus.Aborted)
            {
                scope.EndAfterFailedDriver();
            }

            await scope.Ended.ConfigureAwait(false);
        }

        return transaction.TransactionInformation.Status == TransactionStatus.Aborted
            && scope.Action.State.Outcome is not { Damages.Count: > 0 };
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask WorkAsync(CommittableTransaction transaction, ScopeAction scope, AttemptFence fence)
    {
        CancellationToken rolledBack = scope.Action.State.Undone;
        using CancellationTokenSource? linked = cancellation.CanBeCanceled
            ? CancellationTokenSource.CreateLinkedTokenSource(cancellation, rolledBack)
            : null;
        CancellationToken cancel = linked?.Token ?? rolledBack;
        try
        {
            using (TransactionScope ambient = new(transaction, TransactionScopeAsyncFlowOption.Enabled))
            {
                _attempt!.Enter(fence);
                try
                {
                    await work(cancel).ConfigureAwait(false);
                    if (_attempt.Members.HasUnasked && !fence.HasRunningCalls)
                    {
                        await _attempt.Members.BeforeCommitAsync(cancel).ConfigureAwait(false);
                    }
                }
                finally
                {
                    fence.EndWork();
                    ambient.Complete(); // the transaction itself is committed or rolled back next
                }
            }

            if (fence.CloseRuns() is { } running
                && await running.WaitAsync(owner.Options.Time, cancel).ConfigureAwait(false) is { } why)
            {
                throw new TransactionAbortedException(why);
            }

            if (_attempt.Members.HasUnasked)
            {
                await AskLateMembersAsync(transaction, cancel).ConfigureAwait(false);
            }

            cancellation.ThrowIfCancellationRequested();
            if (_attempt.Rejection is { } caught)
            {
                ExceptionDispatchInfo.Throw(caught);
            }

            if (await scope.FindUnsavedAsync().ConfigureAwait(false) is { } unsaved)
            {
                throw new TransactionAbortedException(unsaved.Text);
            }
        }
        catch (Exception e) when (rolledBack.IsCancellationRequested && !cancellation.IsCancellationRequested
            && (e is OperationCanceledException || $"{ServiceNames.GrpcStatusCode.ValueOf(e)}" == "Cancelled"))
        {
            throw AbruptEnd.WhyAborted(transaction) is { } cause
                ? new TransactionAbortedException(ErrorMessages.Over, cause)
                : new CcrRolledBackException(scope.Action.State.Outcome!);
        }
        finally
        {
            _attempt!.Members.Close();
            scope.HasWorkEnded = true;
            await SocketThread.LeaveAsync(); // drivers block in their commit and in their rollback
        }
    }

    /// <summary>Asks the members after an inner RunAsync that has outlived the scope of the work.</summary>
    private async Task AskLateMembersAsync(Transaction transaction, CancellationToken cancel)
    {
        using TransactionScope again = new(transaction, TransactionScopeAsyncFlowOption.Enabled);
        try
        {
            _attempt!.Members.Open();
            await _attempt.Members.BeforeCommitAsync(cancel).ConfigureAwait(false);
        }
        finally
        {
            again.Complete();
        }
    }
}
