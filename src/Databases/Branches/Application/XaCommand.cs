using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;

namespace Ccr.Resources.Xa;

/// <summary>
/// A command of a managed connection. It is executed by the driver's own, whose connection nobody gets from here: who
/// closed that one would lose the branch, and work on outside of it.
/// </summary>
internal sealed class XaCommand(IStatementOwner? owner, DbCommand inner) : DbCommand, IDriverStatement
{
    public DbCommand Inner => inner;

    /// <inheritdoc/>
    [AllowNull]
    public override string CommandText
    {
        get => inner.CommandText;
        set => inner.CommandText = value;
    }

    /// <inheritdoc/>
    public override int CommandTimeout
    {
        get => inner.CommandTimeout;
        set => inner.CommandTimeout = value;
    }

    /// <inheritdoc/>
    public override CommandType CommandType
    {
        get => inner.CommandType;
        set => inner.CommandType = value;
    }

    /// <inheritdoc/>
    public override bool DesignTimeVisible
    {
        get => inner.DesignTimeVisible;
        set => inner.DesignTimeVisible = value;
    }

    /// <inheritdoc/>
    public override UpdateRowSource UpdatedRowSource
    {
        get => inner.UpdatedRowSource;
        set => inner.UpdatedRowSource = value;
    }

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

    /// <inheritdoc/>
    protected override DbParameterCollection DbParameterCollection => inner.Parameters;

    private ManagedStatement Managed => field ??= new ManagedStatement(owner) { Driver = this };

    /// <inheritdoc/>
    public override void Cancel() => inner.Cancel();

    /// <inheritdoc/>
    public override int ExecuteNonQuery() => Managed.ExecuteNonQuery();

    /// <inheritdoc/>
    public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) =>
        Managed.ExecuteNonQueryAsync(cancellationToken);

    /// <inheritdoc/>
    public override object? ExecuteScalar() => Managed.ExecuteScalar();

    /// <inheritdoc/>
    public override Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) =>
        Managed.ExecuteScalarAsync(cancellationToken);

    /// <inheritdoc/>
    public override void Prepare() => Managed.Prepare();

    /// <inheritdoc/>
    public override Task PrepareAsync(CancellationToken cancellationToken = default) =>
        Managed.PrepareAsync(cancellationToken);

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await inner.DisposeAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    protected override DbParameter CreateDbParameter() => inner.CreateParameter();

    /// <inheritdoc/>
    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        Managed.ExecuteDbDataReader(behavior);

    /// <inheritdoc/>
    protected override Task<DbDataReader> ExecuteDbDataReaderAsync(
        CommandBehavior behavior, CancellationToken cancellationToken) =>
        Managed.ExecuteDbDataReaderAsync(behavior, cancellationToken);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
            Managed.MarkDisposed();
        }

        base.Dispose(disposing);
    }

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
