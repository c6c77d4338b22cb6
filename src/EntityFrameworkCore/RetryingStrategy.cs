using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Lets EnableRetryOnFailure retry Ccr's transient errors, with its own limits and delays. The providers retry only
/// their driver's exceptions and TimeoutException, so such an error passes through their strategy as the latter.
/// </summary>
internal sealed class RetryingStrategy(IExecutionStrategy provider, ICurrentDbContext current) : IExecutionStrategy
{
    /// <inheritdoc/>
    public bool RetriesOnFailure => Strategy.RetriesOnFailure;

    /// <summary>RunAsync retries the whole transaction, and the provider's strategy would reject it.</summary>
    private IExecutionStrategy Strategy => RunAttempt.Current is not null && Transaction.Current is not null
        ? new NonRetryingExecutionStrategy(current.Context)
        : provider;

    /// <inheritdoc/>
    public TResult Execute<TState, TResult>(
        TState state, Func<DbContext, TState, TResult> operation,
        Func<DbContext, TState, ExecutionResult<TResult>>? verifySucceeded)
    {
        try
        {
            return Strategy.Execute(state, Attempt, verifySucceeded);
        }
        catch (Exception e) when (Unwrapped(e) is { } original)
        {
            ExceptionDispatchInfo.Throw(original);
            throw;
        }

        TResult Attempt(DbContext context, TState given)
        {
            try
            {
                return operation(context, given);
            }
            catch (Exception e) when (IsTransient(e))
            {
                throw new TransientException(e);
            }
        }
    }

    /// <inheritdoc/>
    public async Task<TResult> ExecuteAsync<TState, TResult>(
        TState state, Func<DbContext, TState, CancellationToken, Task<TResult>> operation,
        Func<DbContext, TState, CancellationToken, Task<ExecutionResult<TResult>>>? verifySucceeded,
        CancellationToken cancellationToken = default)
    {
        try
        {
            return await Strategy.ExecuteAsync(state, AttemptAsync, verifySucceeded, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (Unwrapped(e) is { } original)
        {
            ExceptionDispatchInfo.Throw(original);
            throw;
        }

        async Task<TResult> AttemptAsync(DbContext context, TState given, CancellationToken cancellation)
        {
            try
            {
                return await operation(context, given, cancellation).ConfigureAwait(false);
            }
            catch (Exception e) when (IsTransient(e))
            {
                throw new TransientException(e);
            }
        }
    }

    /// <summary>
    /// A failed commit is not retried, as without Ccr. The contexts have accepted their changes by then, so a second
    /// attempt with them would save nothing, and succeed.
    /// </summary>
    private static bool IsTransient(Exception error) => ExecutionStrategy.CallOnWrappedException(error, static e =>
        e is (CcrException { IsTransient: true } and not CcrRolledBackException)
            or XaSessionEndedException { IsTransient: true }
            or XaSessionEndedException { InnerException: DbException { IsTransient: true } });

    private static Exception? Unwrapped(Exception error) => error switch
    {
        TransientException => error.InnerException,
        RetryLimitExceededException { InnerException: TransientException last } =>
            new RetryLimitExceededException(error.Message, last.InnerException!),
        _ => null,
    };

    /// <summary>An application's own strategy is left alone: it decides for itself what it retries.</summary>
    internal sealed class Factory(IExecutionStrategyFactory provider, ICurrentDbContext current)
        : IExecutionStrategyFactory
    {
        public IExecutionStrategy Create()
        {
            IExecutionStrategy strategy = provider.Create();
            return strategy is ExecutionStrategy && strategy.GetType().Assembly == provider.GetType().Assembly
                ? new RetryingStrategy(strategy, current)
                : strategy;
        }
    }

    [SuppressMessage("Design", "CA1064", Justification = "It never reaches the application.")]
    private sealed class TransientException(Exception error) : TimeoutException(error.Message, error);
}
