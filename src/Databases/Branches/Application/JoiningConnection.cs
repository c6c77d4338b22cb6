using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Common.Utilities;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Resources.Xa;

/// <summary>
/// A connection that is made closed, and joins the current transaction each time it is opened, as a driver's does. It
/// then stands for the branch's <see cref="XaConnection"/>; outside a transaction, for a connection of the driver.
/// </summary>
internal partial class JoiningConnection : DbConnection, IStatementOwner
{
    private static readonly StateChangeEventArgs Opened = new(ConnectionState.Closed, ConnectionState.Open);
    private static readonly StateChangeEventArgs Closed = new(ConnectionState.Open, ConnectionState.Closed);

    private readonly XaStatements _statements;
    private XaDatabase _database;
    private DbConnection _alone;
    private OwnSession _session;
    private OutsideStatements _outside;
    private string? _shownString;
    private volatile JoinedBranch? _joined;
    private JoinedBranch? _lastJoined;
    private JoiningTransaction? _transaction;
    private bool _isReportedOpen;

    [SuppressMessage("Usage", "CA1816", Justification = "The drivers do the same for their own connections.")]
    protected JoiningConnection(XaDatabase database, DbConnection alone, string? shownString)
    {
        GC.SuppressFinalize(this);
        _database = database;
        _shownString = shownString;
        _statements = new XaStatements(database.Name, branch: null, database.Time)
        {
            AllowsOpenReaders = database.Local?.AllowsOpenReaders(alone) == true,
        };
        Attach(alone);
    }

    /// <inheritdoc/>
    [AllowNull]
    public override string ConnectionString
    {
        get
        {
            // EF Core asks for each statement. It creates or drops a database at the start, or after it has probed it.
            if (_shownString is null && (!_database.IsInUse || _session.WasProbed) && !IsOpen)
            {
                EfCoreCaller.ThrowIfAdministering(_database.Name);
            }

            return (_otherString is null ? _shownString : null) ?? _alone.ConnectionString;
        }

        set => Retarget(value);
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
    public override ConnectionState State => _joined is { IsScopeOver: true } ? ConnectionState.Closed : Current.State;

    /// <inheritdoc/>
    public override bool CanCreateBatch => _alone.CanCreateBatch;

    DbConnection IStatementOwner.Connection => this;

    string IStatementOwner.Name => _database.Name;

    bool IStatementOwner.IsStrict => _shownString is not null;

    ConnectionSettings? IStatementOwner.Settings => _lastJoined?.Settings;

    /// <inheritdoc/>
    protected override DbProviderFactory? DbProviderFactory => XaProviderFactory.Of(_alone);

    private DbConnection Current => _joined?.Connection ?? _alone;

    private bool IsOpen => (State & ConnectionState.Open) != 0;

    /// <param name="database">The database.</param>
    /// <param name="shownString">Its ConnectionString if it is from a data source; null for the driver's.</param>
    public static JoiningConnection To(XaDatabase database, string? shownString = null)
    {
        DbConnection alone = database.Source.CreateConnection();
        return NpgsqlNames.ConnectionType.IsNameOf(alone.GetType())
            ? new Ccr.Databases.Branches.UseOpenNpgsql.NpgsqlConnection(database, alone, shownString)
            : new JoiningConnection(database, alone, shownString);
    }

    /// <inheritdoc/>
    public override void Open()
    {
        if (Context?.LostRun is { } run)
        {
            run.StartInWork(() =>
            {
                OpenSession(isMoving: false);
                return Task.CompletedTask;
            });
            return;
        }

        OpenSession(isMoving: false);
    }

    /// <inheritdoc/>
    public override async Task OpenAsync(CancellationToken cancellationToken)
    {
        if (Context?.LostRun is { } run)
        {
            await run.StartInWork(() => OpenAsync(cancellationToken)).ConfigureAwait(false);
            return;
        }

        if (BeginOpening(isMoving: false))
        {
            Transaction? scope = TransactionContext.Locate().Scope;
            Join(await _database.OpenAsync(cancellation: cancellationToken).ConfigureAwait(false), scope);
        }
        else
        {
            _session.Opens();
            await _alone.OpenAsync(cancellationToken).ConfigureAwait(false);
        }

        if (_isRestoring)
        {
            await RestoreSettingsAsync(blocks: false, cancellationToken).ConfigureAwait(false);
        }

        await TellContextAsync(blocks: false, cancellationToken).ConfigureAwait(false);
        await SocketThread.LeaveAsync();
    }

    /// <summary>Its work stays in the branch, but for a transaction that was begun on it and not committed.</summary>
    public override void Close()
    {
        ForgetUnlessReopened();
        CloseSession();
    }

    /// <inheritdoc cref="Close"/>
    public override async Task CloseAsync()
    {
        ForgetUnlessReopened();
        if (Interlocked.Exchange(ref _transaction, null) is { } transaction)
        {
            await transaction.DisposeAsync().ConfigureAwait(false);
        }

        Leave();
        await _outside.BeforeCloseAsync(blocks: false).ConfigureAwait(false);
        _session.Closes();
        await _alone.CloseAsync().ConfigureAwait(false);
    }

    /// <summary>One that was opened before the current transaction goes on in the session of its branch.</summary>
    public override void EnlistTransaction(Transaction? transaction)
    {
        if (_isUnmanaged)
        {
            _alone.EnlistTransaction(transaction);
        }
        else if (_joined is { } joined && IsOpen)
        {
            joined.Connection.EnlistTransaction(transaction);
        }
        else if (transaction is not null)
        {
            if (!transaction.Equals(TransactionContext.Locate().DriverScope))
            {
                throw CannotJoin();
            }

            Reopen(mayLoseState: !EfCoreCaller.IsCalling);
        }
    }

    /// <inheritdoc/>
    public override void ChangeDatabase(string databaseName) => throw new InvalidOperationException(
        $"The connection belongs to {_database.Name}: register the other database with Ccr under its own name.");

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

    StatementRoute IStatementOwner.RouteFor(ManagedStatement statement)
    {
        if (!_database.IsInUse)
        {
            _database.IsInUse = true;
        }

        if (BranchForWork() is { } branch)
        {
            _session.WasProbed = false;
            return new StatementRoute(branch.Statements, branch.Inner, branch.LocalTransaction);
        }

        // EF Core suppresses the scope for a migration, which would then stay, or wait for the scope's locks.
        if (_lastJoined is { Status: TransactionStatus.Active } && EfCoreCaller.IsMigrating)
        {
            throw new InvalidOperationException(
                $"EF Core cannot change the schema of {_database.Name} within a TransactionScope: call Migrate or "
                + "EnsureCreated before the scope.");
        }

        DbTransaction? transaction = _transaction?.Pending;
        if (transaction is null)
        {
            _session.ReloadNewTypes();
        }

        Initialize?.Invoke(_alone);
        return new StatementRoute(_statements, _alone, transaction);
    }

    /// <summary>A reader must not close the branch's session, and does not need this connection to stay open.</summary>
    CommandBehavior IStatementOwner.OpensReader(CommandBehavior asked)
    {
        if (!asked.HasFlag(CommandBehavior.CloseConnection) || (_joined is null && IsOpen))
        {
            return asked;
        }

        Leave();
        return asked & ~CommandBehavior.CloseConnection;
    }

    /// <inheritdoc/>
    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel)
    {
        if (BranchForWork() is { } branch)
        {
            return _transaction = new(this, XaTransaction.Begin(branch, this, isolationLevel), _lasting);
        }

        Blocking.Run(_outside.BeforeTransactionAsync(blocks: true));
        return _transaction = new JoiningTransaction(this, _alone.BeginTransaction(isolationLevel), _lasting);
    }

    /// <inheritdoc/>
    protected override async ValueTask<DbTransaction> BeginDbTransactionAsync(
        IsolationLevel isolationLevel, CancellationToken cancellationToken)
    {
        XaConnection? branch = BranchForWork();
        await (branch is null ? _outside.BeforeTransactionAsync(blocks: false) : Task.CompletedTask)
            .ConfigureAwait(false);
        DbTransaction begun = branch is not null
            ? await XaTransaction.BeginAsync(branch, this, isolationLevel, cancellationToken).ConfigureAwait(false)
            : await _alone.BeginTransactionAsync(isolationLevel, cancellationToken).ConfigureAwait(false);
        return _transaction = new JoiningTransaction(this, begun, _lasting);
    }

    /// <inheritdoc/>
    protected override DbCommand CreateDbCommand() => new XaCommand(this, XaConnection.CreateCommandOn(_alone));

    /// <inheritdoc/>
    protected override DbBatch CreateDbBatch() => new XaBatch(this, _alone.CreateBatch());

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Close();
            ForgetSettings();
            _alone.Dispose();
        }

        base.Dispose(disposing);
    }

    /// <summary>
    /// The branch of the current transaction; null outside a transaction. Checked for each statement, because an open
    /// connection may be used in an inner scope or by another request. Plain SQL on a connection from CreateConnection
    /// stays in that connection's transaction, as it does with a driver.
    /// </summary>
    internal XaConnection? BranchForWork()
    {
        if (Context is { HasTransaction: true })
        {
            UseForContext();
        }

        if (_joined is { } joined)
        {
            return joined.IsScopeOver
                ? throw new InvalidOperationException(
                    $"The connection to {_database.Name} was closed when its transaction ended ({joined.Status}): open "
                    + "it again for further work.")
                : !joined.IsCurrent && joined.Connection.State == ConnectionState.Open
                    && (_shownString is not null || EfCoreCaller.IsCalling) && Context?.LostRun is null
                    ? throw JoinedBranch.NotCurrent(_database.Name)
                    : joined.Connection; // a branch that is over gives its own reason
        }

        if (_isUnmanaged || !TransactionContext.Locate().IsActive)
        {
            return null;
        }

        if (!IsOpen)
        {
            throw new InvalidOperationException($"The connection to {_database.Name} is not open.");
        }

        // Drivers work outside a transaction that began after they were opened, and EF Core within it.
        if (Context is not { HasTransaction: true } && !EfCoreCaller.IsCalling)
        {
            throw new InvalidOperationException(
                $"The connection to {_database.Name} was opened before this transaction began, and is not part of it: "
                + "open it within the transaction, or call EnlistTransaction.");
        }

        Reopen(mayLoseState: false);
        return BranchForWork();
    }

    private InvalidOperationException CannotJoin() => new(
        $"The connection to {_database.Name} joins only Transaction.Current, and only while it has no transaction of "
        + "its own.");

    private void OpenSession(bool isMoving)
    {
        if (BeginOpening(isMoving))
        {
            Join(Blocking.Run(_database.OpenAsync()), TransactionContext.Locate().Scope);
        }
        else
        {
            _session.Opens();
            _alone.Open();
        }

        if (_isRestoring)
        {
            Blocking.Run(RestoreSettingsAsync(blocks: true, CancellationToken.None));
        }

        Blocking.Run(TellContextAsync(blocks: true, CancellationToken.None));
    }

    private void CloseSession()
    {
        Interlocked.Exchange(ref _transaction, null)?.Dispose();
        Leave();
        Blocking.Run(_outside.BeforeCloseAsync(blocks: true));
        _session.Closes();
        _alone.Close();
    }

    /// <summary>True when there is a transaction to join.</summary>
    private bool BeginOpening(bool isMoving)
    {
        if (IsOpen)
        {
            throw new InvalidOperationException($"The connection to {_database.Name} is already open.");
        }

        if (!isMoving)
        {
            KeepOrForgetSettings();
        }

        _isRestoring = _lasting is { IsEmpty: false };
        CloseSession();
        if (_isUnmanaged)
        {
            _opensUnmanaged!();
            return false;
        }

        if (Rejection is not null)
        {
            throw new InvalidOperationException(Rejection);
        }

        WorkPlace place = TransactionContext.Locate();
        if (place.Scope is not null && XaActions.TransactionFor(_database) is not TransactionContext.Root)
        {
            UnclearScope.Check(_database.Name);
            throw new InvalidOperationException(
                $"The connection to {_database.Name} cannot join this TransactionScope. "
                + "Ccr is not running: call AddCcr, and start the host before the scope.");
        }

        return place.IsActive;
    }

    private void Join(XaConnection branch, Transaction? scope)
    {
        ThrowIfOtherUser();
        branch.Open(); // throws if its session is lost
        if (scope is not null)
        {
            branch.EnlistTransaction(scope); // throws if an entered action hides the scope
        }

        Initialize?.Invoke(branch.Inner);
        _joined = _lastJoined = new JoinedBranch(branch, scope, _lastJoined);
        _lastJoined.Settings.IsOpen = true;
        branch.Ending += OnBranchEnding;
        branch.Releasing += ReadSettingsAsync;
        _lasting?.JoinsBranch();
        ReportState(isOpen: true);
    }

    private void Leave()
    {
        if (Interlocked.Exchange(ref _joined, null) is { } joined)
        {
            joined.Settings.IsOpen = false;
            if (Context is null && _lasting is { Sql.ResetsAtClose: true }) // EF Core closes after each statement
            {
                joined.Settings.End(hasOtherUser: false);
            }

            joined.Connection.Ending -= OnBranchEnding;
            joined.Connection.Releasing -= ReadSettingsAsync;
            ReportState(isOpen: false);
        }
    }

    private void OnBranchEnding()
    {
        try
        {
            NoteKeptOpen();
            ReportState(IsOpen);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A handler of StateChange must not stop the commit or rollback.
        }
    }

    private void ReportState(bool isOpen)
    {
        if (Interlocked.Exchange(ref _isReportedOpen, isOpen) != isOpen)
        {
            OnStateChange(isOpen ? Opened : Closed);
        }
    }
}
