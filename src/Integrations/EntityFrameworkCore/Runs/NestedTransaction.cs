using System.Data;
using System.Data.Common;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EntityFrameworkCore.Runs;

/// <summary>
/// What BeginTransaction returns in RunAsync: a savepoint. Interceptors get the events of a savepoint, because its
/// commit is not the real one.
/// </summary>
internal sealed class NestedTransaction(ContextRuns context, ImplicitTransaction outer, DbTransaction savepoint)
    : ContextTransaction(context)
{
    private readonly ContextTracker _tracker = context.Tracker;
    private bool _isOver, _isCommitted;

    public override Guid TransactionId => outer.TransactionId;

    public override DbTransaction Instance => savepoint;

    /// <summary>
    /// True if the context has done nothing else in the work. Its rollback then leaves nothing to commit.
    /// </summary>
    private bool IsAlone { get; init; }

    public static async Task<IDbContextTransaction> BeginAsync(
        ContextRuns context, ImplicitTransaction outer, IsolationLevel level, bool blocks, CancellationToken cancel)
    {
        bool isAlone = !outer.HasStarted || outer.IsAbandoned;
        await context.OpenAsync(blocks, cancel).ConfigureAwait(false);
        DbConnection connection = context.Connection.DbConnection;
        DbTransaction? begun = null;
        try
        {
            await outer.UseAsync(blocks, cancel).ConfigureAwait(false);
            EventSubject subject = new(context.Connection, outer.Instance, outer.TransactionId);
            await SavepointStep.Create.RunAsync(context.Events, subject, BeginAsync, blocks, cancel)
                .ConfigureAwait(false);
            await BeginAsync().ConfigureAwait(false); // an interceptor may have suppressed it
            return outer.Nested = new NestedTransaction(context, outer, begun!) { IsAlone = isAlone };
        }
        catch
        {
            if (begun is not null)
            {
                await begun.DisposeAsync().ConfigureAwait(false);
            }

            await context.CloseAsync(blocks).ConfigureAwait(false);
            throw;
        }

        async Task BeginAsync() => begun ??= blocks
            ? connection.BeginTransaction(level)
            : await connection.BeginTransactionAsync(level, cancel).ConfigureAwait(false);
    }

    protected override Task CommitAsync(bool blocks, CancellationToken cancellation) => EndAsync(
        SavepointStep.Release, blocks ? Done(savepoint.Commit) : () => savepoint.CommitAsync(cancellation), blocks);

    protected override Task RollBackAsync(bool blocks) =>
        EndAsync(SavepointStep.RollBack, blocks ? Done(savepoint.Rollback) : () => savepoint.RollbackAsync(), blocks);

    /// <summary>Rolls back, unless the transaction was committed. EF Core raises no event for that.</summary>
    protected override async Task DisposeAsync(bool blocks)
    {
        if (_isOver)
        {
            return;
        }

        (_isOver, outer.Nested) = (true, null);
        if (!_isCommitted)
        {
            _tracker.OnOwnRollback();
        }

        try
        {
            await (blocks ? Done(savepoint.Dispose)() : savepoint.DisposeAsync().AsTask()).ConfigureAwait(false);
        }
        finally
        {
            await Context.CloseAsync(blocks).ConfigureAwait(false);
            outer.IsAbandoned = IsAlone && !_isCommitted;
        }
    }

    private async Task EndAsync(SavepointStep step, Func<Task> end, bool blocks)
    {
        if (_isOver)
        {
            throw new InvalidOperationException("This transaction has already been committed or rolled back.");
        }

        bool hasEnded = false;
        await step.RunAsync(Context.Events, Subject, EndOnceAsync, blocks, CancellationToken.None)
            .ConfigureAwait(false);
        await EndOnceAsync().ConfigureAwait(false); // an interceptor may have suppressed it
        _isCommitted = step == SavepointStep.Release;
        await DisposeAsync(blocks).ConfigureAwait(false);

        Task EndOnceAsync() => Interlocked.Exchange(ref hasEnded, true) ? Task.CompletedTask : end();
    }
}
