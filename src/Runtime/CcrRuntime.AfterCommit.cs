using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Resources.Xa;

namespace Ccr;

/// <content>Work that follows a commit.</content>
public sealed partial class CcrRuntime
{
    /// <summary>
    /// Runs the callback once the current transaction has committed in every database. It never runs after a rollback
    /// or an unknown outcome. A crash skips it, so use an outbox for an effect that must not be lost.
    /// </summary>
    /// <remarks>
    /// Callbacks run in order, on the thread pool, and outside any transaction. A scope or RunAsync returns after them,
    /// unless a database's commit was left to recovery. An exception is logged, and does not change the outcome. In a
    /// service that has joined its caller's transaction, callbacks also wait for the caller and its other services.
    /// RunInSavepointAsync discards the callbacks of a work that it undoes. A connection's own savepoint does not.
    /// </remarks>
    /// <exception cref="InvalidOperationException">There is no transaction here.</exception>
    /// <exception cref="TransactionAbortedException">The transaction has ended.</exception>
    public void AfterCommit(Func<Task> callback)
    {
        ArgumentNullException.ThrowIfNull(callback);
        WorkPlace place = TransactionContext.Locate();
        if (place is not WorkPlace.InRequest && place.Scope is { } scope)
        {
            try
            {
                (Transactions.FindAction(scope) ?? Blocking.Run(Transactions.ActionAsync(scope))).AfterCommit(callback);
            }
            catch (CcrRefusedException e)
            {
                throw new TransactionAbortedException(e.Message, e);
            }
        }
        else
        {
            (place.Join() ?? throw new InvalidOperationException(
                "AfterCommit needs a transaction: call it in RunAsync, in a TransactionScope, or in a request that has "
                + "joined its caller's transaction.")).AfterCommit(Client, callback);
        }
    }

    /// <inheritdoc cref="AfterCommit(Func{Task})"/>
    public void AfterCommit(Action callback) => AfterCommit(CommitCallbacks.Of(callback));
}
