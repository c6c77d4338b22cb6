using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using DataIsolation = System.Data.IsolationLevel;

namespace Ccr.SystemTransactions;

/// <summary>
/// A call of RunAsync inside another transaction. The work runs once. If it throws, that transaction can no longer
/// commit, because a part of the work may have been done.
/// </summary>
internal static class JoinedRun
{
    private static readonly ConditionalWeakTable<Exception, object?> Vetoes = [];

    /// <summary>True if this error of an inner RunAsync has rolled a transaction back before its commit.</summary>
    public static bool IsVeto(Exception error) => Vetoes.TryGetValue(error, out _);

    public static async Task RunAsync(
        Func<CancellationToken, Task> work, DataIsolation level, CancellationToken cancellation)
    {
        Transaction? scope = TransactionContext.Scope;
        TransactionContext? entered =
            scope is null ? TransactionContext.Current : TransactionContext.Entered as TransactionContext.Subordinate;
        RequireLevel(
            level, scope?.IsolationLevel ?? TransactionRun.LevelOf(entered?.Isolation ?? DataIsolation.Unspecified));

        // The outer scope may be bound to its thread.
        using TransactionScope? flowing = scope is null ? null : new(scope, TransactionScopeAsyncFlowOption.Enabled);
        AttemptFence? fence = scope is not null && RunAttempt.Fence is { } outer && outer.TryJoin(scope) ? outer : null;
        try
        {
            cancellation.ThrowIfCancellationRequested();
            await work(cancellation).ConfigureAwait(false);
        }
        catch (ObjectDisposedException e) when (fence is { HasFailed: true })
        {
            throw new TransactionAbortedException(ErrorMessages.Over, e); // the attempt has disposed of its transaction
        }
        catch (Exception e) when (Savepoint.Current is { } savepoint)
        {
            savepoint.InnerFailure ??= e; // only that savepoint has to roll back
            throw;
        }
        catch (Exception e)
        {
            string run = entered is TransactionContext.Subordinate request
                ? $"RunAsync at the service {request.Branch.ServerOptions.Name}"
                : "an inner RunAsync";
            Refusal why = new(
                TransientErrors.IsConflict(e) ? RefusalCode.Deadlock : RefusalCode.Resource,
                $"The work of {run} failed: {TransientErrors.MessageOf(e)}");
            fence?.End(hasCommitted: false);
            entered?.ForbidCommit(why, e);
            PreventCommit(scope, e);
            throw;
        }
        finally
        {
            flowing?.Complete();
        }
    }

    /// <exception cref="InvalidOperationException">The outer transaction has a weaker level.</exception>
    public static void RequireLevel(DataIsolation wanted, IsolationLevel outer)
    {
        if (wanted != DataIsolation.Unspecified && Strength(TransactionRun.LevelOf(wanted)) > Strength(outer))
        {
            throw new InvalidOperationException(
                $"RunAsync asks for the isolation level {wanted}, but joins a transaction that does not guarantee it. "
                + "Set the level where that transaction begins. In a service, pass it in XaOpenOptions.");
        }

        static int Strength(IsolationLevel level) => level switch
        {
            IsolationLevel.Serializable => 3,
            IsolationLevel.RepeatableRead or IsolationLevel.Snapshot => 2,
            IsolationLevel.ReadCommitted => 1,
            _ => 0,
        };
    }

    /// <summary>
    /// Makes the scope's commit fail. A rollback now would have to end the sessions, because the outer code still uses
    /// them.
    /// </summary>
    private static void PreventCommit(Transaction? scope, Exception cause)
    {
        try
        {
            Vetoes.TryAdd(cause, null);
            scope?.EnlistVolatile(new Veto(cause), EnlistmentOptions.EnlistDuringPrepareRequired);
        }
        catch (Exception e) when (e is TransactionException or ObjectDisposedException)
        {
            // The transaction is already rolled back.
        }
    }

    private sealed class Veto(Exception cause) : IEnlistmentNotification
    {
        public void Prepare(PreparingEnlistment preparingEnlistment) => preparingEnlistment.ForceRollback(cause);

        public void Commit(Enlistment enlistment) => enlistment.Done();

        public void Rollback(Enlistment enlistment) => enlistment.Done();

        public void InDoubt(Enlistment enlistment) => enlistment.Done();
    }
}
