using System.Data;
using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>A batch of a managed connection, for the reasons of <see cref="XaCommand"/>.</summary>
internal sealed class XaBatch(IStatementOwner owner, DbBatch inner) : DbBatch
{
    private DbTransaction? _transaction;

    /// <inheritdoc/>
    public override int Timeout
    {
        get => inner.Timeout;
        set => inner.Timeout = value;
    }

    /// <inheritdoc/>
    protected override DbBatchCommandCollection DbBatchCommands => inner.BatchCommands;

    /// <inheritdoc/>
    protected override DbConnection? DbConnection
    {
        get => owner.Connection;
        set => owner.ThrowUnlessOwn(value);
    }

    /// <inheritdoc/>
    protected override DbTransaction? DbTransaction
    {
        get => _transaction;
        set => _transaction = owner.OwnOrThrow(value);
    }

    /// <inheritdoc/>
    public override void Cancel() => inner.Cancel();

    /// <inheritdoc/>
    public override int ExecuteNonQuery() => Routed().Run(inner, static b => b.ExecuteNonQuery());

    /// <inheritdoc/>
    public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken = default) =>
        Routed().RunAsync(inner, static (b, cancel) => b.ExecuteNonQueryAsync(cancel), cancellationToken);

    /// <inheritdoc/>
    public override object? ExecuteScalar() => Routed().Run(inner, static b => b.ExecuteScalar());

    /// <inheritdoc/>
    public override Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken = default) =>
        Routed().RunAsync(inner, static (b, cancel) => b.ExecuteScalarAsync(cancel), cancellationToken);

    /// <inheritdoc/>
    public override void Prepare() => Routed().Do(inner, static b => b.Prepare());

    /// <inheritdoc/>
    public override Task PrepareAsync(CancellationToken cancellationToken = default) =>
        Routed().DoAsync(inner, static (b, cancel) => b.PrepareAsync(cancel), cancellationToken);

    /// <inheritdoc/>
    public override void Dispose()
    {
        inner.Dispose();
        base.Dispose();
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await inner.DisposeAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    protected override DbBatchCommand CreateDbBatchCommand() => inner.CreateBatchCommand();

    /// <inheritdoc/>
    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        Routed().Run(inner, b => b.ExecuteReader(owner.OpensReader(behavior)));

    /// <inheritdoc/>
    protected override Task<DbDataReader> ExecuteDbDataReaderAsync(
        CommandBehavior behavior, CancellationToken cancellationToken) => Routed().RunAsync(
        inner, (b, cancel) => b.ExecuteReaderAsync(owner.OpensReader(behavior), cancel), cancellationToken);

    /// <summary>It may have been made before its connection was opened, or in an earlier transaction.</summary>
    private XaStatements Routed()
    {
        StatementRoute route = owner.Route;
        if (inner.Connection != route.Session)
        {
            inner.Connection = route.Session;
        }

        inner.Transaction = route.Transaction;
        return route.Statements;
    }
}
