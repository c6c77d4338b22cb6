using System.Diagnostics;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// A rollback that comes from elsewhere (a timeout, another thread, an inner scope) meets an application that still
/// works. A ROLLBACK on its connection would fail beside a running statement; and after it the next statement would be
/// committed by itself. So the database is told to end the connection: what was done in it is undone, and nothing more
/// can be.
/// </summary>
internal static class AbruptEnd
{
    /// <summary>
    /// True when the caller is the end of the outermost scope, after which nobody works in it. Asked in a rollback
    /// only. Where it cannot be seen, the answer is the safe one.
    /// </summary>
    public static bool IsEndOfScope(Transaction transaction)
    {
        try
        {
            if (transaction.Equals(TransactionContext.Locate().Scope))
            {
                return false;
            }
        }
        catch (InvalidOperationException)
        {
            return false; // the ambient scope is between Complete and Dispose, so its connections may be in use
        }

        StackTrace stack = new(fNeedFileInfo: false);
        return stack.GetFrames().Any(f => f.GetMethod() is { } method && method.Name == DotNetNames.DisposeScope.Name
            && method.DeclaringType == typeof(TransactionScope));
    }

    /// <summary>
    /// What the runtime gives as the reason for the end of a transaction: a <see cref="TimeoutException"/> when its
    /// time was over. Null: it has none, or the transaction is not rolled back.
    /// </summary>
    public static Exception? WhyAborted(Transaction transaction)
    {
        try
        {
            if (ScopeStatus.Of(transaction.TransactionInformation) == TransactionStatus.Aborted)
            {
                transaction.EnlistVolatile(new Nobody(), EnlistmentOptions.None); // refused, and the refusal says it
            }

            return null;
        }
        catch (TransactionException e)
        {
            return e.InnerException;
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    /// <summary>Ends the connections of the scope's branches; what cannot be ended is logged.</summary>
    public static async Task EndAsync(ScopeAction scope, CcrTransactions owner)
    {
        string why = ErrorMessages.RolledBackElsewhere;
        if (WhyAborted(scope.Transaction) is TimeoutException)
        {
            DateTime now = owner.Options.Time.GetUtcNow().UtcDateTime;
            why = ErrorMessages.TimeOver(
                now - scope.Transaction.TransactionInformation.CreationTime, owner.Options.TimeoutAdvice);
            owner.Log($"{scope.Action.Id}: {why}");
            if (scope.Action.State.Watch is { } watch)
            {
                watch.Note(new FailureReason(
                    watch.Executing ?? watch.Connecting ?? watch.Calling ?? "", "Timeout",
                    $"The transaction timed out while it waited for {watch.WaitsFor}."));
            }
        }

        foreach (XaDatabase database in owner.Databases)
        {
            if (scope.Action.Find(database.Name) is ISessionBranch branch)
            {
                await branch.AbortAsync(why, owner.Lines).ConfigureAwait(false);
            }
        }
    }

    private sealed class Nobody : IEnlistmentNotification
    {
        public void Prepare(PreparingEnlistment preparingEnlistment) => preparingEnlistment.Done();

        public void Commit(Enlistment enlistment) => enlistment.Done();

        public void Rollback(Enlistment enlistment) => enlistment.Done();

        public void InDoubt(Enlistment enlistment) => enlistment.Done();
    }
}
