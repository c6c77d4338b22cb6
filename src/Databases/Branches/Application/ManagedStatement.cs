using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;

namespace Ccr.Resources.Xa;

/// <summary>
/// The logic that all commands and batches of managed connections share: get the session from the connection, wait for
/// their turn in that session, and let the driver execute.
/// </summary>
/// <param name="owner">
/// The connection that created the command. Null for a command from a factory, which accepts any connection.
/// </param>
/// <param name="borrowed">The driver's connection, for a command that is of the driver's class.</param>
internal sealed class ManagedStatement(IStatementOwner? owner, DbConnection? borrowed = null)
{
    [ThreadStatic]
    private static bool s_isCancelling;

    private readonly bool _isFromFactory = owner is null;
    private volatile bool _isDisposed;

    public IDriverStatement Driver { get; set; } = null!;

    public IStatementOwner? Owner { get; private set; } = owner;

    public bool IsDisposed => _isDisposed;

    /// <summary>A command stays with the connection that made it.</summary>
    public DbConnection? DbConnection
    {
        get => borrowed is not null && s_isCancelling ? borrowed : Owner?.Connection;
        set
        {
            if (_isFromFactory)
            {
                Owner = value is null ? null : value as IStatementOwner ?? new DriverConnection(value);
            }
            else if (value is not null && !Owner!.Is(value))
            {
                throw new InvalidOperationException(
                    $"The command belongs to a managed connection to {Owner.Name}: let the other connection create a "
                    + "command of its own.");
            }
        }
    }

    public DbTransaction? DbTransaction
    {
        get;
        set => field = Owner is null || value?.Connection is null || value.Connection == Owner.Connection
            ? value
            : throw new InvalidOperationException(
                $"The transaction does not belong to the managed connection to {Owner.Name}.");
    }

    public void MarkDisposed() => _isDisposed = true;

    /// <summary>
    /// Cancels the command. During the call, the Connection property returns the driver's connection, because Npgsql
    /// casts it to its own class.
    /// </summary>
    public void Cancel()
    {
        SetCancelling(true);
        try
        {
            Driver.Cancel();
        }
        finally
        {
            SetCancelling(false);
        }

        static void SetCancelling(bool value) => s_isCancelling = value;
    }

    public int ExecuteNonQuery() => Routed().Run(Driver, static d => d.ExecuteNonQuery(), Owner, this);

    public Task<int> ExecuteNonQueryAsync(CancellationToken cancellation) =>
        Routed().RunAsync(Driver, static (d, cancel) => d.ExecuteNonQueryAsync(cancel), Owner, this, cancellation);

    public object? ExecuteScalar() => Routed().Run(Driver, static d => d.ExecuteScalar(), Owner, this);

    public Task<object?> ExecuteScalarAsync(CancellationToken cancellation) =>
        Routed().RunAsync(Driver, static (d, cancel) => d.ExecuteScalarAsync(cancel), Owner, this, cancellation);

    public void Prepare() => Routed().Run(Driver, static d =>
    {
        d.Prepare();
        return true;
    }, Owner, by: null);

    public Task PrepareAsync(CancellationToken cancellation) => Routed().RunAsync(Driver, static async (d, cancel) =>
    {
        await d.PrepareAsync(cancel).ConfigureAwait(false);
        return true;
    }, Owner, by: null, cancellation);

    public DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        Routed().Run(Driver, d => d.ExecuteDbDataReader(Owner!.OpensReader(behavior)), Owner, this);

    public Task<DbDataReader> ExecuteDbDataReaderAsync(CommandBehavior behavior, CancellationToken cancellation) =>
        Routed().RunAsync(
            Driver, (d, cancel) => d.ExecuteDbDataReaderAsync(Owner!.OpensReader(behavior), cancel), Owner, this,
            cancellation);

    /// <summary>
    /// Points the command at its connection's current session. The command may have been created before its connection
    /// was opened, or in an earlier transaction.
    /// </summary>
    private XaStatements Routed()
    {
        StatementRoute route = Owner?.RouteFor(this)
            ?? throw new InvalidOperationException("The command has no connection: set its Connection property.");
        Driver.Use(route);
        return route.Statements;
    }

    /// <summary>An ordinary connection, which a command from the factory may be given too.</summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "It uses the system's clock.")]
    private sealed class DriverConnection(DbConnection connection) : IStatementOwner
    {
        private readonly XaStatements _statements = new(connection.Database, branch: null, TimeProvider.System);

        public DbConnection Connection => connection;

        public string Name => connection.Database;

        public StatementRoute RouteFor(ManagedStatement statement) =>
            new(_statements, connection, statement.DbTransaction);

        public CommandBehavior OpensReader(CommandBehavior requested) => requested;
    }
}
