using System.Data;
using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>A batch of a managed connection, for the reasons of <see cref="XaCommand"/>.</summary>
internal sealed class XaBatch(IStatementOwner? owner, DbBatch inner) : DbBatch, IDriverStatement
{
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
        get => Managed.DbConnection;
        set => Managed.DbConnection = value;
    }

    /// <inheritdoc/>
    protected override DbTransaction? DbTransaction
    {
        get => Managed.DbTransaction;
        set => Managed.DbTransaction = value;
    }

    private ManagedStatement Managed => field ??= new ManagedStatement(owner) { Driver = this };

    /// <inheritdoc/>
    public override void Cancel() => inner.Cancel();

    /// <inheritdoc/>
    public override int ExecuteNonQuery() => Managed.ExecuteNonQuery();

    /// <inheritdoc/>
    public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken = default) =>
        Managed.ExecuteNonQueryAsync(cancellationToken);

    /// <inheritdoc/>
    public override object? ExecuteScalar() => Managed.ExecuteScalar();

    /// <inheritdoc/>
    public override Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken = default) =>
        Managed.ExecuteScalarAsync(cancellationToken);

    /// <inheritdoc/>
    public override void Prepare() => Managed.Prepare();

    /// <inheritdoc/>
    public override Task PrepareAsync(CancellationToken cancellationToken = default) =>
        Managed.PrepareAsync(cancellationToken);

    /// <inheritdoc/>
    public override void Dispose()
    {
        inner.Dispose();
        Managed.MarkDisposed();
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
        Managed.ExecuteDbDataReader(behavior);

    /// <inheritdoc/>
    protected override Task<DbDataReader> ExecuteDbDataReaderAsync(
        CommandBehavior behavior, CancellationToken cancellationToken) =>
        Managed.ExecuteDbDataReaderAsync(behavior, cancellationToken);

    void IDriverStatement.Use(StatementRoute route)
    {
        if (inner.Connection != route.Session)
        {
            inner.Connection = route.Session;
        }

        inner.Transaction = route.Transaction;
    }

    int IDriverStatement.ExecuteNonQuery() => inner.ExecuteNonQuery();

    Task<int> IDriverStatement.ExecuteNonQueryAsync(CancellationToken cancellation) =>
        inner.ExecuteNonQueryAsync(cancellation);

    object? IDriverStatement.ExecuteScalar() => inner.ExecuteScalar();

    Task<object?> IDriverStatement.ExecuteScalarAsync(CancellationToken cancellation) =>
        inner.ExecuteScalarAsync(cancellation);

    void IDriverStatement.Prepare() => inner.Prepare();

    Task IDriverStatement.PrepareAsync(CancellationToken cancellation) => inner.PrepareAsync(cancellation);

    DbDataReader IDriverStatement.ExecuteDbDataReader(CommandBehavior behavior) => inner.ExecuteReader(behavior);

    Task<DbDataReader> IDriverStatement.ExecuteDbDataReaderAsync(
        CommandBehavior behavior, CancellationToken cancellation) => inner.ExecuteReaderAsync(behavior, cancellation);
}
