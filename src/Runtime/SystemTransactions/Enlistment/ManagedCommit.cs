using System.Transactions;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Common.Utilities;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// The commit in managed mode, where all branches are the action's own. The thread that ends a scope commits a single
/// branch itself. Other commits need the thread pool. So a pool thread waits here, where it is replaced, and not in the
/// runtime. The commit of RunAsync blocks no thread.
/// </summary>
internal sealed class ManagedCommit(CcrTransactions owner, ScopeAction scope, ScopeAnswer answer)
{
    public void Run()
    {
        bool hasDriver = EnlistedDrivers.Count(scope.Transaction) is { All: > 0 };
        if (hasDriver || !scope.Action.IsOfScope || !IsClosedAlone())
        {
            bool waits = Thread.CurrentThread.IsThreadPoolThread
                && EnlistedDrivers.Known?.MayWaitForOutcome(scope.Transaction) is true;
            Task commit = scope.Committing = CommitAsync(hasDriver);
            if (waits)
            {
                Blocking.Run(Task.WhenAny(commit)); // a callback of the runtime must not throw
            }
        }
    }

    private bool IsClosedAlone()
    {
        if (scope.Action.Enlisted.All.Count != 1)
        {
            return false;
        }

        using BlockedThreads.Region blocked = BlockedThreads.Enter();
        try
        {
            if (scope.Action.TryCloseAlone() is not { } outcome)
            {
                return false;
            }

            Answer(outcome);
        }
        catch (CcrOutcomeUnknownException e)
        {
            answer.InDoubt(e);
        }

        scope.Dispose();
        return true;
    }

    private async Task CommitAsync(bool hasDriver)
    {
        try
        {
            if (hasDriver)
            {
                await UndoAsync(scope.ExplainDriver()).ConfigureAwait(false);
            }
            else
            {
                Task<CcrOutcome> closing = scope.Action.CloseAsync(owner.Options.Answer);
                await ((Task)closing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await SocketThread.LeaveAsync(); // the answer runs the application's handlers
                if (await OutcomeAsync(closing).ConfigureAwait(false) is { } outcome)
                {
                    Answer(outcome);
                }
            }
        }
        finally
        {
            scope.Dispose();
        }
    }

    /// <summary>Null: the runtime is answered already, or never will be.</summary>
    private async ValueTask<CcrOutcome?> OutcomeAsync(Task<CcrOutcome> closed)
    {
        try
        {
            return await closed.ConfigureAwait(false);
        }
        catch (CcrOutcomeUnknownException e) when (e.Database is not null || !scope.Action.IsOfScope)
        {
            answer.InDoubt(e);
        }
        catch (CcrOutcomeUnknownException e)
        {
            return await new ScopeOutcomeQuery(owner, scope.Action.Id).AskAsync(e.Message, answer.InDoubt)
                .ConfigureAwait(false);
        }
        catch (Exception e)
        {
            // TransClose was refused, or not sent: the action is open, and nothing was decided.
            await UndoAsync(e.Message).ConfigureAwait(false);
        }

        return null;
    }

    private void Answer(CcrOutcome outcome)
    {
        if (outcome.Damages.Count > 0)
        {
            owner.Report(scope.Action, outcome);
            if (outcome.IsCommitted)
            {
                answer.Damaged(new CcrDamageException(outcome.DescribeDamage(scope.Action), outcome.Damages));
                return;
            }
        }

        answer.Ended(outcome);
    }

    private async Task UndoAsync(string why)
    {
        scope.Action.State.Watch?.Note(new FailureReason("", "Rejected", why));
        try
        {
            await scope.Action.RollbackAsync().ConfigureAwait(false);
        }
        catch (InvalidOperationException e)
        {
            why = $"{why} {e.Message}";
        }

        answer.Aborted(why);
    }
}
