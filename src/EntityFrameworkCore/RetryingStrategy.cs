using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EntityFrameworkCore;

/// <summary>
/// Lets EnableRetryOnFailure retry Ccr's transient errors, with its own limits and delays. The providers retry only
/// their driver's exceptions and TimeoutException, so such an error passes through their strategy as the latter.
/// </summary>
internal sealed class RetryingStrategy(IExecutionStrategy provider) : IExecutionStrategy
{
    /// <inheritdoc/>
    public bool RetriesOnFailure => provider.RetriesOnFailure;

    /// <inheritdoc/>
    public TResult Execute<TState, TResult>(
        TState state, Func<DbContext, TState, TResult> operation,
        Func<DbContext, TState, ExecutionResult<TResult>>? verifySucceeded)
    {
        try
        {
            return provider.Execute(state, Attempt, verifySucceeded);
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
            return await provider.ExecuteAsync(state, AttemptAsync, verifySucceeded, cancellationToken)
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
    internal sealed class Factory(IExecutionStrategyFactory provider) : IExecutionStrategyFactory
    {
        public IExecutionStrategy Create()
        {
            IExecutionStrategy strategy = provider.Create();
            return strategy is ExecutionStrategy && strategy.GetType().Assembly == provider.GetType().Assembly
                ? new RetryingStrategy(strategy)
                : strategy;
        }
    }

    [SuppressMessage("Design", "CA1064", Justification = "It never reaches the application.")]
    private sealed class TransientException(Exception error) : TimeoutException(error.Message, error);
}
