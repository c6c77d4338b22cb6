using Ccr.Client;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EntityFrameworkCore.Runs;

/// <summary>
/// Wraps an application's own retrying strategy, which would reject the transaction of RunAsync. In RunAsync the
/// operation runs once, and RunAsync retries the errors that the strategy would have retried.
/// </summary>
internal sealed class OwnStrategy(ExecutionStrategy strategy, ContextRuns runs) : IExecutionStrategy
{
    public bool RetriesOnFailure => strategy.RetriesOnFailure;

    public TResult Execute<TState, TResult>(
        TState state, Func<DbContext, TState, TResult> operation,
        Func<DbContext, TState, ExecutionResult<TResult>>? verifySucceeded)
    {
        if (!runs.HasTransaction)
        {
            return strategy.Execute(state, operation, verifySucceeded);
        }

        try
        {
            return operation(runs.Connection.Context, state);
        }
        catch (Exception e)
        {
            MarkIfTransient(e);
            throw;
        }
    }

    public async Task<TResult> ExecuteAsync<TState, TResult>(
        TState state, Func<DbContext, TState, CancellationToken, Task<TResult>> operation,
        Func<DbContext, TState, CancellationToken, Task<ExecutionResult<TResult>>>? verifySucceeded,
        CancellationToken cancellationToken = default)
    {
        if (!runs.HasTransaction)
        {
            return await strategy.ExecuteAsync(state, operation, verifySucceeded, cancellationToken)
                .ConfigureAwait(false);
        }

        try
        {
            return await operation(runs.Connection.Context, state, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            MarkIfTransient(e);
            throw;
        }
    }

    private void MarkIfTransient(Exception error)
    {
        Exception cause = ExecutionStrategy.CallOnWrappedException(error, static inner => inner);
        if (EfCoreNames.ShouldRetryOn.InvokerFor(strategy)?.Invoke(strategy, cause) is true)
        {
            TransientErrors.Mark(cause);
        }
    }
}
