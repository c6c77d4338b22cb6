using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;

namespace Ccr.Resources.Xa;

/// <summary>
/// A command of a managed connection. It is executed by the driver's own, whose connection nobody gets from here: who
/// closed that one would lose the branch, and work on outside of it.
/// </summary>
internal sealed class XaCommand(IStatementOwner owner, DbCommand inner) : DbCommand
{
    private DbTransaction? _transaction;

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
    protected override DbParameterCollection DbParameterCollection => inner.Parameters;

    /// <inheritdoc/>
    public override void Cancel() => inner.Cancel();

    /// <inheritdoc/>
    public override int ExecuteNonQuery() => Routed().Run(inner, static c => c.ExecuteNonQuery());

    /// <inheritdoc/>
    public override Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) =>
        Routed().RunAsync(inner, static (c, cancel) => c.ExecuteNonQueryAsync(cancel), cancellationToken);

    /// <inheritdoc/>
    public override object? ExecuteScalar() => Routed().Run(inner, static c => c.ExecuteScalar());

    /// <inheritdoc/>
    public override Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) =>
        Routed().RunAsync(inner, static (c, cancel) => c.ExecuteScalarAsync(cancel), cancellationToken);

    /// <inheritdoc/>
    public override void Prepare() => Routed().Do(inner, static c => c.Prepare());

    /// <inheritdoc/>
    public override Task PrepareAsync(CancellationToken cancellationToken = default) =>
        Routed().DoAsync(inner, static (c, cancel) => c.PrepareAsync(cancel), cancellationToken);

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await inner.DisposeAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    protected override DbParameter CreateDbParameter() => inner.CreateParameter();

    /// <inheritdoc/>
    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) => behavior == default
        ? Routed().Run(inner, static c => c.ExecuteReader())
        : Routed().Run(inner, c => c.ExecuteReader(owner.OpensReader(behavior)));

    /// <inheritdoc/>
    protected override Task<DbDataReader> ExecuteDbDataReaderAsync(
        CommandBehavior behavior, CancellationToken cancellationToken) => behavior == default
        ? Routed().RunAsync(inner, static (c, cancel) => c.ExecuteReaderAsync(cancel), cancellationToken)
        : Routed().RunAsync(
            inner, (c, cancel) => c.ExecuteReaderAsync(owner.OpensReader(behavior), cancel), cancellationToken);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }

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
