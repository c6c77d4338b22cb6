using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Transactions;
using Ccr.Client;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Resources.Xa;

/// <summary>
/// A connection that is made closed, and joins the current transaction each time it is opened, as a driver's does. It
/// then stands for the branch's <see cref="XaConnection"/>; outside a transaction, for a connection of the driver.
/// </summary>
internal class JoiningConnection : DbConnection, IStatementOwner
{
    private readonly XaDatabase _database;
    private readonly DbConnection _alone;
    private readonly XaStatements _statements;
    private XaConnection? _joined;
    private TransactionInformation? _scope;
    private JoiningTransaction? _transaction;

    private JoiningConnection(XaDatabase database, DbConnection alone)
    {
        _database = database;
        _alone = alone;
        _statements = new XaStatements(database.Name, branch: null, database.Time);
    }

    /// <inheritdoc/>
    [AllowNull]
    public override string ConnectionString
    {
        get => _alone.ConnectionString;
        set => throw XaConnection.FixedSettings(_database.Name, ConnectionString, value);
    }

    /// <inheritdoc/>
    public override int ConnectionTimeout => Current.ConnectionTimeout;

    /// <inheritdoc/>
    public override string Database => Current.Database;

    /// <inheritdoc/>
    public override string DataSource => Current.DataSource;

    /// <inheritdoc/>
    public override string ServerVersion => Current.ServerVersion;

    /// <summary>The end of the transaction that it has joined closes it.</summary>
    public override ConnectionState State => IsScopeOver ? ConnectionState.Closed : Current.State;

    /// <inheritdoc/>
    public override bool CanCreateBatch => _alone.CanCreateBatch;

    DbConnection IStatementOwner.Connection => this;

    string IStatementOwner.Name => _database.Name;

    /// <summary>Drivers work outside a transaction that began after they were opened, and EF Core within it.</summary>
    StatementRoute IStatementOwner.Route =>
        IsScopeOver ? throw new InvalidOperationException(
            $"The connection to {_database.Name} was closed when its transaction ended ({_scope!.Status}): open it "
            + "again for further work.")
        : _joined is IStatementOwner branch ? branch.Route
        : IsOpen && IsWithinTransaction ? throw new InvalidOperationException(
            $"The connection to {_database.Name} was opened before this transaction began, and is no part of it: open "
            + "it within the transaction, or call EnlistTransaction.")
        : new StatementRoute(_statements, _alone, _transaction?.Pending);

    /// <inheritdoc/>
    protected override DbProviderFactory? DbProviderFactory => DbProviderFactories.GetFactory(_alone);

    private static bool IsWithinTransaction =>
        Transaction.Current is not null || CcrAmbient.Branch is not null || CcrAmbient.Action is not null;

    private DbConnection Current => _joined ?? _alone;

    /// <summary>The branches of a scope are undone in the background, and may be open for a moment longer.</summary>
    private bool IsScopeOver => _joined is not null && _scope is { Status: not TransactionStatus.Active };

    private bool IsOpen => (State & ConnectionState.Open) != 0;

    public static JoiningConnection To(XaDatabase database)
    {
        DbConnection alone = database.Source.CreateConnection();
        return alone.GetType().Name == nameof(NpgsqlConnection)
            ? new NpgsqlConnection(database, alone)
            : new JoiningConnection(database, alone);
    }

    /// <inheritdoc/>
    public override void Open()
    {
        if (BeginOpening())
        {
            Join(Blocking.Run(_database.OpenAsync()), Transaction.Current);
        }
        else
        {
            _alone.Open();
        }
    }

    /// <inheritdoc/>
    public override async Task OpenAsync(CancellationToken cancellationToken)
    {
        if (BeginOpening())
        {
            Transaction? scope = Transaction.Current;
            Join(await _database.OpenAsync(cancellation: cancellationToken).ConfigureAwait(false), scope);
        }
        else
        {
            await _alone.OpenAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Its work stays in the branch, but for a transaction that was begun on it and not committed.</summary>
    public override void Close()
    {
        _transaction?.Dispose();
        (_joined, _transaction) = (null, null);
        _alone.Close();
    }

    /// <inheritdoc cref="Close"/>
    public override async Task CloseAsync()
    {
        if (_transaction is not null)
        {
            await _transaction.DisposeAsync().ConfigureAwait(false);
        }

        (_joined, _transaction) = (null, null);
        await _alone.CloseAsync().ConfigureAwait(false);
    }

    /// <summary>One that was opened before the current transaction goes on in the session of its branch.</summary>
    public override void EnlistTransaction(Transaction? transaction)
    {
        if (_joined is not null && IsOpen)
        {
            _joined.EnlistTransaction(transaction);
        }
        else if (transaction is not null)
        {
            if (!transaction.Equals(Transaction.Current) || _transaction?.Pending is not null)
            {
                throw new InvalidOperationException(
                    $"The connection to {_database.Name} joins only Transaction.Current, and only while it has no "
                    + "transaction of its own.");
            }

            Close();
            Open();
        }
    }

    /// <inheritdoc/>
    public override void ChangeDatabase(string databaseName) => throw new InvalidOperationException(
        $"The connection is one to {_database.Name}: give the other database to Ccr under a name of its own.");

    /// <inheritdoc/>
    public override DataTable GetSchema() => Current.GetSchema();

    /// <inheritdoc/>
    public override DataTable GetSchema(string collectionName) => Current.GetSchema(collectionName);

    /// <inheritdoc/>
    public override DataTable GetSchema(string collectionName, string?[] restrictionValues) =>
        Current.GetSchema(collectionName, restrictionValues);

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await CloseAsync().ConfigureAwait(false);
        await base.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>A reader must not close the branch's session, and does not need this connection to stay open.</summary>
    CommandBehavior IStatementOwner.OpensReader(CommandBehavior asked)
    {
        if (_joined is not IStatementOwner branch)
        {
            return asked;
        }

        _joined = asked.HasFlag(CommandBehavior.CloseConnection) ? null : _joined;
        return branch.OpensReader(asked);
    }

    /// <inheritdoc/>
    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
        _transaction = new JoiningTransaction(this, Current.BeginTransaction(isolationLevel));

    /// <inheritdoc/>
    protected override async ValueTask<DbTransaction> BeginDbTransactionAsync(
        IsolationLevel isolationLevel, CancellationToken cancellationToken) => _transaction = new JoiningTransaction(
        this, await Current.BeginTransactionAsync(isolationLevel, cancellationToken).ConfigureAwait(false));

    /// <inheritdoc/>
    protected override DbCommand CreateDbCommand() => new XaCommand(this, _alone.CreateCommand());

    /// <inheritdoc/>
    protected override DbBatch CreateDbBatch() => new XaBatch(this, _alone.CreateBatch());

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Close();
            _alone.Dispose();
        }

        base.Dispose(disposing);
    }

    /// <summary>True when there is a transaction to join.</summary>
    private bool BeginOpening()
    {
        if (IsOpen)
        {
            throw new InvalidOperationException($"The connection to {_database.Name} is open already.");
        }

        Close();
        if (Transaction.Current is not null && XaActions.ActionFor(_database) is null)
        {
            throw new InvalidOperationException(
                $"The connection to {_database.Name} cannot join this TransactionScope. " + (CcrAmbient.Branch is null
                    ? "Ccr takes no part in it: start the host, or make a CcrTransactions, before the scope."
                    : "The request works in its caller's action already: leave the scope out."));
        }

        return IsWithinTransaction;
    }

    private void Join(XaConnection branch, Transaction? scope)
    {
        branch.Open(); // throws if its session is lost
        if (scope is not null)
        {
            branch.EnlistTransaction(scope); // throws if an entered action hides the scope
        }

        (_joined, _scope) = (branch, scope?.TransactionInformation);
    }

    /// <summary>Named so for Dapper, as the one in <see cref="XaConnection"/> is.</summary>
    private sealed class NpgsqlConnection(XaDatabase database, DbConnection alone) : JoiningConnection(database, alone);
}
