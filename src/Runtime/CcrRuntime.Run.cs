using System.Runtime.CompilerServices;
using Ccr.Client;
using Ccr.SystemTransactions;

namespace Ccr;

/// <content>Transactions that are awaited and retried.</content>
public sealed partial class CcrRuntime
{
    /// <summary>
    /// Runs the work in a transaction, and commits it without blocking a thread. OpenAsync, UseCcr and calls to
    /// services join it. If the work throws, the transaction is rolled back, and the exception is rethrown.
    /// </summary>
    /// <remarks>
    /// After a serialization failure, a deadlock or another transient error, the work runs again in a new transaction.
    /// It does not after an effect outside the transaction that Ccr can see, such as a POST request. Inside another
    /// transaction, the work joins the outer transaction, and runs once. The commit then waits for it, for at most five
    /// seconds by default.
    /// </remarks>
    /// <param name="work">
    /// The work. Its token is also cancelled when the transaction is rolled back, as at a timeout.
    /// </param>
    /// <param name="cancellationToken">Rolls the transaction back, unless its commit has begun.</param>
    /// <exception cref="CcrRolledBackException">The commit ended in a rollback.</exception>
    /// <exception cref="CcrDamageException">It has committed, but not in every branch. Do not repeat it.</exception>
    /// <exception cref="CcrOutcomeUnknownException">
    /// The transaction may have committed. The work was not repeated.
    /// </exception>
    /// <exception cref="System.Transactions.TransactionAbortedException">
    /// The transaction timed out, or an inner scope or RunAsync failed.
    /// </exception>
    /// <exception cref="OperationCanceledException">The call was cancelled. Nothing was committed.</exception>
    public Task RunAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken = default) =>
        RunAsync(work, CcrRunOptions.Default, cancellationToken);

    /// <inheritdoc cref="RunAsync(Func{CancellationToken, Task}, CancellationToken)"/>
    [OverloadResolutionPriority(1)] // so that "new() { ... }" means the options
    public Task RunAsync(
        Func<CancellationToken, Task> work, CcrRunOptions? options, CancellationToken cancellationToken = default) =>
        RunOrJoinAsync(work, work, options, cancellationToken);

    /// <inheritdoc cref="RunAsync(Func{CancellationToken, Task}, CancellationToken)"/>
    /// <returns>The result of the attempt that committed.</returns>
    public Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken cancellationToken = default) =>
        RunAsync(work, CcrRunOptions.Default, cancellationToken);

    /// <inheritdoc cref="RunAsync{T}(Func{CancellationToken, Task{T}}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> work, CcrRunOptions? options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        Task<T>? last = null;
        await RunOrJoinAsync(cancel => last = work(cancel), work, options, cancellationToken).ConfigureAwait(false);
        return await last!.ConfigureAwait(false);
    }

    /// <summary>The origin is the application's delegate, which names the work in errors.</summary>
    private async Task RunOrJoinAsync(
        Func<CancellationToken, Task> work, Delegate origin, CcrRunOptions? options, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(work);
        options ??= CcrRunOptions.Default;
        if (TransactionContext.Locate().IsActive)
        {
            JoinedRun joined = new(work, origin, options.IsolationLevel, Setup.Databases.Values, Setup.Time);
            if (await joined.TryRunAsync(cancellation).ConfigureAwait(false))
            {
                return;
            }
        }

        CcrTransactions transactions = (await PartsAsync(cancellation).ConfigureAwait(false)).Transactions;
        await new TransactionRun(transactions, work, options, cancellation).RunAsync().ConfigureAwait(false);
    }
}
