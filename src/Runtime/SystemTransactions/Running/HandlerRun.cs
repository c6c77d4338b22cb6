using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Resources.Xa;
using DataIsolation = System.Data.IsolationLevel;

namespace Ccr.SystemTransactions;

/// <summary>
/// The outermost RunAsync of a service's handler (ADR 0043). Its work has a Transaction.Current, so drivers and inner
/// scopes behave as at the root. Ccr's connections stay in the branch.
/// </summary>
internal sealed class HandlerRun(
    TransactionContext.Subordinate request, Func<CancellationToken, Task> work, DataIsolation level,
    IEnumerable<XaDatabase> databases, TimeProvider time)
{
    private readonly RunMembers _members = new();

    public async Task RunAsync(CancellationToken cancellation)
    {
        PrivateMembers.RequireForScopes();
        try
        {
            await RunInTransactionAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            await _members.EndedAsync(new RunOutcome(HasCommitted: false, e, IsAwaited: true)).ConfigureAwait(false);
            throw;
        }

        _members.EndWith(request.Branch.Fence);
    }

    /// <summary>Runs the work as an inner call of another RunAsync of the handler.</summary>
    public async Task JoinAsync(HandlerScope outer, CancellationToken cancellation)
    {
        using HandlerScope scope = outer.BeginInner();
        TransactionContext.EnterRun(request, scope);
        await work(cancellation).ConfigureAwait(false);
    }

    private async Task RunInTransactionAsync(CancellationToken cancellation)
    {
        // The timeout is the longest possible one, because the root's timeout ends the branch.
        CommittableTransaction transaction =
            new(new TransactionOptions { IsolationLevel = TransactionRun.LevelOf(level) });
        try
        {
            await WorkAsync(transaction, cancellation).ConfigureAwait(false);
        }
        catch
        {
            transaction.Dispose();
            throw;
        }
        finally
        {
            _members.Close();
        }

        await HandlerEnlistments.EndAsync(transaction, request, databases).ConfigureAwait(false);
    }

    private async Task WorkAsync(Transaction transaction, CancellationToken cancellation)
    {
        using CancellationTokenSource linked =
            CancellationTokenSource.CreateLinkedTokenSource(cancellation, request.Branch.Stopped);
        JoinedRuns inner = new();
        using (HandlerScope scope = new(transaction, level, inner, _members))
        {
            TransactionContext.EnterRun(request, scope);
            _members.Open();
            await work(linked.Token).ConfigureAwait(false);
            if (!inner.AreRunning)
            {
                await _members.BeforeCommitAsync(linked.Token).ConfigureAwait(false);
            }
        }

        if (inner.Close() is { } running
            && await running.WaitAsync(time, linked.Token).ConfigureAwait(false) is { } why)
        {
            throw new TransactionAbortedException(why);
        }

        if (_members.HasUnasked)
        {
            using HandlerScope again = new(transaction, level, inner, _members);
            TransactionContext.EnterRun(request, again);
            _members.Open();
            await _members.BeforeCommitAsync(linked.Token).ConfigureAwait(false);
        }
    }
}
