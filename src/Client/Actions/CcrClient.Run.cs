using Ccr.Client.Escapes;

namespace Ccr.Client;

/// <content>Transactions that commit when their work returns.</content>
public sealed partial class CcrClient
{
    internal ServiceEffects ServiceEffects { get; } = new();

    /// <summary>
    /// Begins a transaction at the Servers, runs the work, and commits. It throws unless the transaction has committed.
    /// After a transient failure, such as a deadlock or a restart of a node, the work runs again in a new transaction.
    /// </summary>
    /// <param name="servers">The Servers' names.</param>
    /// <param name="work">
    /// A <see cref="CcrRefusedException"/> from it counts as a rollback of that attempt. Any other exception rolls back
    /// and is rethrown. Its token is also cancelled by a rollback, such as after the timeout.
    /// </param>
    /// <param name="options">The retries, their delays and the timeout.</param>
    /// <param name="cancellation">Cancels the work and the waits, but not a commit that was already requested.</param>
    /// <returns>The outcome, which is always a commit.</returns>
    /// <exception cref="CcrDamageException">It has committed, but not in every branch. Do not repeat it.</exception>
    /// <exception cref="CcrRolledBackException">The last attempt was rolled back. The message says why.</exception>
    /// <exception cref="CcrOutcomeUnknownException">An attempt may have committed. It was not retried.</exception>
    /// <exception cref="CcrManagerLostException">The manager stayed unreachable. Nothing was committed.</exception>
    public async Task<CcrOutcome> RunAsync(
        IReadOnlyList<string> servers, Func<AtomicAction, CancellationToken, Task> work,
        CcrRetryOptions? options = null, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        AtomicAction? last = null;
        return (await CcrRetry.RunAsync(this, servers, UntilRollbackAsync, options, cancellation).ConfigureAwait(false))
            .Outcome.EnsureCommitted(last);

        async Task UntilRollbackAsync(AtomicAction action, CancellationToken caller)
        {
            last = action;
            using CancellationTokenSource either =
                CancellationTokenSource.CreateLinkedTokenSource(caller, action.State.Undone);
            try
            {
                await work(action, either.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException e)
                when (!caller.IsCancellationRequested && action.State.Outcome?.Refusal is { } why)
            {
                throw new CcrRefusedException(why, e);
            }
        }
    }
}
