using System.Runtime.CompilerServices;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using DataIsolation = System.Data.IsolationLevel;

namespace Ccr.SystemTransactions;

/// <summary>
/// A call of RunAsync inside another transaction. The work runs once, and the commit waits for it. If it throws, that
/// transaction can no longer commit, because a part of the work may have been done.
/// </summary>
/// <param name="work">The work.</param>
/// <param name="origin">The application's delegate, which names the work in errors.</param>
/// <param name="level">The isolation level that the call asks for.</param>
/// <param name="databases">The runtime's databases.</param>
/// <param name="time">The clock.</param>
internal sealed class JoinedRun(
    Func<CancellationToken, Task> work, Delegate origin, DataIsolation level, IEnumerable<XaDatabase> databases,
    TimeProvider time)
{
    private static readonly ConditionalWeakTable<Exception, object?> Vetoes = [];

    /// <summary>True if this error of an inner RunAsync has rolled a transaction back before its commit.</summary>
    public static bool IsVeto(Exception error) => Vetoes.TryGetValue(error, out _);

    /// <exception cref="InvalidOperationException">The outer transaction has a weaker level.</exception>
    public static void RequireLevel(DataIsolation wanted, IsolationLevel outer)
    {
        if (!CcrTransactions.LevelOf(outer).Satisfies(wanted))
        {
            throw new InvalidOperationException(
                $"RunAsync asks for the isolation level {wanted}, but joins a transaction that does not guarantee it. "
                + "Set the level on the outermost RunAsync or TransactionScope of this process, in a message "
                + "consumer's RunOptions, or in AtomicAction.Isolation after BeginAsync.");
        }
    }

    /// <summary>Returns false, and runs nothing, if the commit no longer waits for a new call.</summary>
    public async Task<bool> TryRunAsync(CancellationToken cancellation)
    {
        WorkPlace place = TransactionContext.Locate();
        Transaction? scope = place.Scope;
        if (scope is not null && CurrentScope.Key is null)
        {
            // Such a scope stays on its thread after an await, where it catches the work of other requests.
            throw new InvalidOperationException(ErrorMessages.ScopeWithoutFlow);
        }

        TransactionContext? entered = scope is null || place is WorkPlace.InRequest ? place.Join() : null;
        using IDisposable? inEntered = entered?.TryJoin(origin);
        entered = inEntered is null ? null : entered;
        AttemptFence? fence = scope is not null && RunAttempt.Fence is { } outer && outer.IsOf(scope) ? outer : null;
        using IDisposable? inScope = scope is null ? null : (fence?.Runs ?? ScopeRuns.Of(scope, time)).TryAdd(origin);
        if ((scope is null ? inEntered : inScope) is null)
        {
            return false;
        }

        HandlerScope? outerRun = place is WorkPlace.HandlerRun { Run: { HasEnded: false } open } ? open : null;
        using IDisposable? inRun = outerRun?.Runs.TryAdd(origin);
        HandlerRun? handler = scope is null && entered is TransactionContext.Subordinate request
            ? new(request, work, level, databases, time)
            : null;
        bool isOutermost = handler is not null && inRun is null;
        if (!isOutermost)
        {
            RequireLevel(level, scope?.IsolationLevel ?? TransactionRun.LevelOf(
                outerRun?.Level ?? ((TransactionContext.Root)entered!).Action.Isolation));
        }

        // The outer scope may end first.
        using TransactionScope? flowing = scope is null ? null : CurrentScope.BeginOutliving(scope);
        try
        {
            if (level != DataIsolation.Unspecified && inRun is null)
            {
                await RequireLevelOfBranchesAsync(entered, cancellation).ConfigureAwait(false);
            }

            await WorkAsync(
                handler is null ? work
                    : isOutermost ? handler.RunAsync
                    : cancel => handler.JoinAsync(outerRun!, cancel),
                scope, entered, fence, cancellation).ConfigureAwait(false);
            return true;
        }
        finally
        {
            flowing?.Complete();
        }
    }

    private static async Task WorkAsync(
        Func<CancellationToken, Task> work, Transaction? scope, TransactionContext? entered, AttemptFence? fence,
        CancellationToken cancellation)
    {
        try
        {
            cancellation.ThrowIfCancellationRequested();
            await work(cancellation).ConfigureAwait(false);
            if (entered is TransactionContext.Subordinate { HasEnded: true, Branch.Slot.IsClosed: true })
            {
                throw new TransactionAbortedException(ErrorMessages.BranchOver); // no response can tell of it any more
            }
        }
        catch (ObjectDisposedException e) when (fence is { HasFailed: true })
        {
            throw new TransactionAbortedException(ErrorMessages.Over, e); // the attempt has disposed of its transaction
        }
        catch (Exception e) when (Savepoint.Current?.TryFail(e) == true)
        {
            throw; // only that savepoint has to roll back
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

    /// <summary>
    /// The work may use connections that are open already. A branch that an earlier request has left is checked when it
    /// is opened again. A read-only branch may be on a standby, which has no Serializable.
    /// </summary>
    private async Task RequireLevelOfBranchesAsync(TransactionContext? entered, CancellationToken cancellation)
    {
        TransactionContext? transaction = entered ?? TransactionContext.Locate().Find();
        foreach (IApplicationBranch branch in transaction?.ListBranches() ?? [])
        {
            if (branch is XaBranch { IsReadOnly: false, Request: not { IsRunning: false } } open)
            {
                await open.RequireLevelAsync(level, open.Connection, cancellation).ConfigureAwait(false);
            }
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
