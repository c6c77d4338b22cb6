using System.Data.Common;
using Ccr.Databases.Branches.Application;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace Ccr.EntityFrameworkCore.Runs;

/// <summary>
/// The CurrentTransaction of a context in RunAsync. This class has what its two kinds share: savepoints.
/// </summary>
internal abstract class ContextTransaction(ContextRuns context)
    : IDbContextTransaction, IInfrastructure<DbTransaction>
{
    public abstract Guid TransactionId { get; }

    public abstract DbTransaction Instance { get; }

    public bool SupportsSavepoints => Instance.SupportsSavepoints;

    protected ContextRuns Context => context;

    protected EventSubject Subject => new(context.Connection, Instance, TransactionId);

    public void Commit() => Blocking.Run(CommitAsync(blocks: true, CancellationToken.None));

    public Task CommitAsync(CancellationToken cancellationToken = default) =>
        CommitAsync(blocks: false, cancellationToken);

    public void Rollback() => Blocking.Run(RollBackAsync(blocks: true));

    public Task RollbackAsync(CancellationToken cancellationToken = default) => RollBackAsync(blocks: false);

    public void Dispose() => Blocking.Run(DisposeAsync(blocks: true));

    public ValueTask DisposeAsync() => new(DisposeAsync(blocks: false));

    public void CreateSavepoint(string name) => Blocking.Run(CreateSavepointAsync(name, blocks: true, default));

    public Task CreateSavepointAsync(string name, CancellationToken cancellationToken = default) =>
        CreateSavepointAsync(name, blocks: false, cancellationToken);

    public void RollbackToSavepoint(string name) =>
        Blocking.Run(StepAsync(SavepointStep.RollBack, Done(() => Instance.Rollback(name)), name, blocks: true));

    public Task RollbackToSavepointAsync(string name, CancellationToken cancellationToken = default) => StepAsync(
        SavepointStep.RollBack, () => Instance.RollbackAsync(name, CancellationToken.None), name, blocks: false,
        CancellationToken.None);

    public void ReleaseSavepoint(string name) =>
        Blocking.Run(StepAsync(SavepointStep.Release, Done(() => Instance.Release(name)), name, blocks: true));

    public Task ReleaseSavepointAsync(string name, CancellationToken cancellationToken = default) => StepAsync(
        SavepointStep.Release, () => Instance.ReleaseAsync(name, CancellationToken.None), name, blocks: false,
        CancellationToken.None);

    /// <summary>Gives a synchronous operation the form of an asynchronous one.</summary>
    protected static Func<Task> Done(Action operation) => () =>
    {
        operation();
        return Task.CompletedTask;
    };

    protected abstract Task CommitAsync(bool blocks, CancellationToken cancellation);

    protected abstract Task RollBackAsync(bool blocks);

    protected abstract Task DisposeAsync(bool blocks);

    /// <summary>Runs an operation on one of this transaction's savepoints.</summary>
    protected virtual Task StepAsync(
        SavepointStep step, Func<Task> operation, string name, bool blocks, CancellationToken cancellation = default) =>
        step.RunAsync(context.Events, Subject, operation, blocks, cancellation);

    /// <summary>It is not async, so that the mark of a save reaches the rest of EF Core's save.</summary>
    private Task CreateSavepointAsync(string name, bool blocks, CancellationToken cancellation)
    {
        if (name == RunTransaction.SaveName)
        {
            SaveFlow.Enter();
        }

        Func<Task> create = blocks ? Done(() => Instance.Save(name)) : () => Instance.SaveAsync(name, cancellation);
        return StepAsync(SavepointStep.Create, create, name, blocks, cancellation);
    }
}
