using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Ambient;
using Ccr.Protocol.Messages;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Resources.Xa;

/// <summary>
/// A connection that is a branch of a distributed transaction. Closing or disposing of it does not end the branch.
/// BeginTransaction creates a savepoint within the branch.
/// </summary>
public class XaConnection : DbConnection, IStatementOwner
{
    private readonly XaBranch _branch;
    private readonly string _name;
    private readonly XaConnection? _first;
    private DbConnection? _lent, _firstCopy;
    private ConcurrentQueue<DbConnection>? _laterCopies;
    private Func<string?>? _finalStatement;
    private int _parts;

    [SuppressMessage("Usage", "CA1816", Justification = "Nobody has to dispose of it, and it holds nothing native.")]
    private protected XaConnection(XaBranch branch, DbConnection inner, TimeProvider time)
    {
        GC.SuppressFinalize(this);
        (_branch, _name) = (branch, branch.Database);
        Inner = inner;
        Statements = new XaStatements(branch.Database, branch, time)
        {
            AllowsOpenReaders = branch.Where.Local?.AllowsOpenReaders(inner) == true,
        };
        if (branch.Where.UseDriverCommands)
        {
            inner.StateChange += RejectReopening;
        }
    }

    [SuppressMessage("Usage", "CA1816", Justification = "As above.")]
    private XaConnection(XaConnection first, string name)
    {
        GC.SuppressFinalize(this);
        (_first, _name, _branch) = (first, name, first._branch);
        (Inner, Statements) = (first.Inner, first.Statements);
        first.Ending += OnEnding;
    }

    /// <summary>The branch takes no more work: who shares its session has to let go of it. May come twice.</summary>
    internal event Action? Ending;

    /// <summary>The transaction has ended cleanly, and the session can still be read.</summary>
    internal event Func<SettingsSession, Task>? Releasing;

    /// <summary>
    /// The driver's own connection, for driver-specific features. Closing it, or beginning or ending a transaction on
    /// it, loses the branch.
    /// </summary>
    public DbConnection Inner { get; }

    /// <summary>
    /// The driver's transaction on <see cref="Inner"/>, for drivers that require it with each command. Do not commit it
    /// or roll it back. Null for PostgreSQL, MariaDB and MySQL. Read it directly before each use: that checks the
    /// transaction, and selects this database in a shared SQL Server session.
    /// </summary>
    [DebuggerBrowsable(DebuggerBrowsableState.Never)]
    public DbTransaction? InnerTransaction =>
        LocalTransaction is { } local ? Statements.Run(local, static one => one, this, by: null) : null;

    /// <inheritdoc/>
    [AllowNull]
    public override string ConnectionString
    {
        get => Inner.ConnectionString;
        set => throw FixedSettings(_branch.Database, ConnectionString, value);
    }

    /// <inheritdoc/>
    public override int ConnectionTimeout => Inner.ConnectionTimeout;

    /// <inheritdoc/>
    public override string Database => _branch.Local?.CatalogOf(_name) ?? Inner.Database;

    /// <inheritdoc/>
    public override string DataSource => Inner.DataSource;

    /// <inheritdoc/>
    public override string ServerVersion => Inner.ServerVersion;

    /// <inheritdoc/>
    public override ConnectionState State => _branch.IsActive ? Inner.State : ConnectionState.Closed;

    /// <inheritdoc/>
    public override bool CanCreateBatch => Inner.CanCreateBatch;

    /// <summary>Its commands take this connection; all else is the driver's.</summary>
    protected override DbProviderFactory? DbProviderFactory => XaProviderFactory.Of(Inner);

    DbConnection IStatementOwner.Connection => this;

    string IStatementOwner.Name => _name;

    internal XaBranch Branch => _branch;

    internal XaStatements Statements { get; }

    internal DbTransaction? LocalTransaction => _branch.Local?.Transaction;

    internal bool HasSavepoints => _branch.Where.Local is not { } local
        || (local.SettingAgainstSavepoints(Inner) is null && LocalTransaction?.SupportsSavepoints != false);

    internal ISessionDialect Engine => _branch.Where.Engine;

    /// <summary>The transaction of System.Transactions that the branch belongs to, if any.</summary>
    internal Transaction? Scope { get; set; }

    /// <summary>Returns a statement to run before the branch prepares or decides for others, or null.</summary>
    internal Func<string?>? FinalStatement => (_first ?? this)._finalStatement;

    /// <summary>
    /// Cleans a pooler's session before the branch is rolled back. If it is set, <see cref="FinalStatement"/> also runs
    /// before a commit in one phase, because the pooler takes the session back after each of them.
    /// </summary>
    internal string? RollbackStatement { get; set; }

    /// <summary>
    /// Cleans the session after the transaction, on its way back to the pool. Unlike <see cref="Releasing"/>, it holds
    /// up neither the other branches nor the caller.
    /// </summary>
    internal bool ResetsSession { get; set; }

    /// <summary>A guarded connection of the driver's class on the same session; null if the driver has none.</summary>
    private DbConnection? Lent => _lent ??= LentConnection.CopyOf(this, Scope);

    /// <summary>Appends a source of statements to <see cref="FinalStatement"/>.</summary>
    internal void AddFinalStatement(Func<string?> next) => (_first ?? this)._finalStatement =
        FinalStatement is not { } earlier ? next
        : () => (earlier(), next()) is var (first, second) && first is not null && second is not null
            ? $"{first}; {second}"
            : first ?? second;

    /// <inheritdoc/>
    public override void ChangeDatabase(string databaseName) => throw new InvalidOperationException(
        "The connection belongs to a branch of a transaction, which cannot change its database.");

    /// <summary>Does not end the branch.</summary>
    public override void Close()
    {
    }

    /// <summary>The connection is already open.</summary>
    public override void Open() => _branch.ThrowUnlessConnected();

    /// <inheritdoc/>
    public override Task OpenAsync(CancellationToken cancellationToken)
    {
        _branch.ThrowUnlessConnected();
        return Task.CompletedTask;
    }

    /// <summary>The connection cannot be enlisted in any transaction other than its own.</summary>
    public override void EnlistTransaction(Transaction? transaction)
    {
        WorkPlace place = TransactionContext.Locate();
        Transaction? own = Scope ?? (place is WorkPlace.HandlerRun ? place.DriverScope : null);
        if (transaction is null || !transaction.Equals(own))
        {
            throw new InvalidOperationException(Scope is null
                ? $"The connection to {_name} belongs to a branch of a transaction, and cannot be "
                    + "enlisted in a transaction. Remove the scope, or put RunAsync around it, and open the "
                    + "connection there."
                : $"The connection to {_name} belongs to another transaction until that one ends: open one "
                    + "within the intended scope (CcrTransactions.OpenAsync).");
        }
    }

    /// <inheritdoc/>
    public override DataTable GetSchema() => Statements.Run(Inner, static c => c.GetSchema(), this, by: null);

    /// <inheritdoc/>
    public override DataTable GetSchema(string collectionName) =>
        Statements.Run(Inner, c => c.GetSchema(collectionName), this, by: null);

    /// <inheritdoc/>
    public override DataTable GetSchema(string collectionName, string?[] restrictionValues) =>
        Statements.Run(Inner, c => c.GetSchema(collectionName, restrictionValues), this, by: null);

    /// <inheritdoc/>
    public override Task<DataTable> GetSchemaAsync(CancellationToken cancellationToken = default) =>
        Statements.RunAsync(Inner, static (c, cancel) => c.GetSchemaAsync(cancel), this, by: null, cancellationToken);

    /// <inheritdoc/>
    public override Task<DataTable> GetSchemaAsync(
        string collectionName, CancellationToken cancellationToken = default) =>
        Statements.RunAsync(
            Inner, (c, cancel) => c.GetSchemaAsync(collectionName, cancel), this, by: null, cancellationToken);

    /// <inheritdoc/>
    public override Task<DataTable> GetSchemaAsync(
        string collectionName, string?[] restrictionValues, CancellationToken cancellationToken = default) =>
        Statements.RunAsync(
            Inner, (c, cancel) => c.GetSchemaAsync(collectionName, restrictionValues, cancel), this, by: null,
            cancellationToken);

    /// <inheritdoc cref="XaBranch.IsRolledBackBy"/>
    internal bool IsRolledBackBy(Exception error) => _branch.IsRolledBackBy(error);

    /// <inheritdoc cref="XaBranch.Refuse"/>
    internal void Refuse(Refusal why) => _branch.Refuse(why);

    internal void OnEnding()
    {
        CloseCopies();
        Ending?.Invoke();
    }

    /// <summary>
    /// Closes a copy of the driver's connection when the branch or the session ends. Its next statement would run
    /// outside the branch, or in the transaction of the session's next user.
    /// </summary>
    internal void CloseWithBranch(DbConnection copy)
    {
        if (Interlocked.CompareExchange(ref _firstCopy, copy, null) is null)
        {
            Inner.StateChange += CloseCopies;
        }
        else
        {
            LazyInitializer.EnsureInitialized(ref _laterCopies).Enqueue(copy);
        }

        if (State != ConnectionState.Open)
        {
            LentConnection.Close(copy);
        }
    }

    internal async Task OnReleasingAsync()
    {
        try
        {
            foreach (Func<SettingsSession, Task> read in Delegate.EnumerateInvocationList(Releasing))
            {
                await read(new SettingsSession(Inner, Blocks: false, CancellationToken.None)).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            // The outcome stands. A setting that was not read rejects its connection's next statement.
        }
    }

    /// <summary>The connection of another database of a <see cref="SharedSession"/>.</summary>
    internal XaConnection ForDatabase(string name) => new(this, name);

    /// <summary>The level of a part of the branch, which cannot have another one than the whole.</summary>
    internal async ValueTask<IsolationLevel> LevelOfPartAsync(
        IsolationLevel asked, IStatementOwner owner, CancellationToken cancellation)
    {
        RequireSavepoints("BeginTransaction");
        await _branch.RequireLevelAsync(asked, owner, cancellation).ConfigureAwait(false);
        return _branch.Level;
    }

    /// <inheritdoc cref="XaBranch.RequireLevelAsync"/>
    internal ValueTask RequireLevelAsync(IsolationLevel asked, CancellationToken cancellation) =>
        _branch.RequireLevelAsync(asked, this, cancellation);

    internal void RequireSavepoints(string call)
    {
        if (_branch.Where.Local?.SettingAgainstSavepoints(Inner) is { } setting)
        {
            throw new InvalidOperationException(
                $"{call} on {_name} needs a savepoint, which {setting} rules out. Remove that setting, or "
                + "the call: the work is already in a transaction.");
        }
    }

    /// <summary>Not from Npgsql's cache of commands, which only one thread may use.</summary>
    internal static DbCommand CreateCommandOn(DbConnection session)
    {
        if (!NpgsqlNames.ConnectionType.IsTypeOf(session))
        {
            return session.CreateCommand();
        }

        DbCommand command = DbProviderFactories.GetFactory(session)!.CreateCommand()!;
        command.Connection = session;
        return command;
    }

    internal DbCommand CreateDriverCommand()
    {
        _branch.ThrowUnlessActive();
        DbCommand command = CreateCommandOn(Inner);
        command.Transaction = LocalTransaction;
        return command;
    }

    /// <inheritdoc cref="DecisionDialect.Savepoint"/>
    internal string? Savepoint(string verb, string name)
    {
        _branch.NoteSavepoint(verb, name);
        return _branch.Where.Local is { } local ? local.Savepoint(verb, name) : $"{verb} {name}";
    }

    /// <inheritdoc cref="XaBranch.ExecuteSavepointAsync"/>
    internal Task<int> ExecuteSavepointAsync(DbCommand command, bool blocks, CancellationToken cancellation) =>
        _branch.ExecuteSavepointAsync(command, blocks, cancellation);

    internal string NewPart() => _first?.NewPart()
        ?? string.Create(CultureInfo.InvariantCulture, $"ccr_part_{Interlocked.Increment(ref _parts)}");

    internal static XaConnection Of(XaBranch branch, DbConnection inner, TimeProvider time) =>
        NpgsqlNames.ConnectionType.IsNameOf(inner.GetType())
            ? new Ccr.Databases.Branches.UseOpenNpgsql.InBranch.NpgsqlConnection(branch, inner, time)
            : new XaConnection(branch, inner, time);

    /// <summary>EF Core's provider for MySQL adds switches that it needs. Other values may be secrets.</summary>
    internal static InvalidOperationException FixedSettings(string database, string now, string? wanted)
    {
        DbConnectionStringBuilder has = new() { ConnectionString = now };
        DbConnectionStringBuilder wants = new() { ConnectionString = wanted };
        string switches = string.Join(';',
            from string key in wants.Keys
            where bool.TryParse($"{wants[key]}", out _) && !(has.ContainsKey(key) && has[key].Equals(wants[key]))
            select $"{key}={wants[key]}");
        return new InvalidOperationException(
            $"A managed connection to {database} cannot change its connection string: "
            + (switches.Length > 0 ? $"put '{switches}' into" : "change") + " the one that you give to Ccr.");
    }

    /// <summary>Code may use it in an inner scope on purpose, as it may a driver's. EF Core rejects that.</summary>
    StatementRoute IStatementOwner.RouteFor(ManagedStatement statement) =>
        Scope is not null && _branch.IsActive && !JoinedBranch.IsCurrentScope(Scope) && EfCoreCaller.IsCalling
            ? throw JoinedBranch.NotCurrent(_branch.Database)
            : new StatementRoute(Statements, Inner, LocalTransaction);

    bool IStatementOwner.Is(DbConnection connection) =>
        connection == this || connection == _lent || connection == Inner;

    /// <summary>Closing a managed connection does nothing, and so does its reader.</summary>
    CommandBehavior IStatementOwner.OpensReader(CommandBehavior asked) => asked & ~CommandBehavior.CloseConnection;

    /// <inheritdoc/>
    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
        XaTransaction.Begin(this, this, isolationLevel);

    /// <inheritdoc/>
    protected override ValueTask<DbTransaction> BeginDbTransactionAsync(
        IsolationLevel isolationLevel, CancellationToken cancellationToken) =>
        XaTransaction.BeginAsync(this, this, isolationLevel, cancellationToken);

    /// <inheritdoc/>
    protected override DbCommand CreateDbCommand()
    {
        _branch.ThrowUnlessActive();
        return _branch.Where.UseDriverCommands ? (Lent ?? Inner).CreateCommand()
            : Lent is { } lent && DriverSubclass.For(lent) is { } driver ? driver.CreateCommand(this, lent)
            : new XaCommand(this, CreateCommandOn(Inner));
    }

    /// <inheritdoc/>
    protected override DbBatch CreateDbBatch()
    {
        _branch.ThrowUnlessActive();
        return _branch.Where.UseDriverCommands ? (Lent ?? Inner).CreateBatch()
            : Lent is { } lent && DriverSubclass.For(lent) is { } driver ? driver.CreateBatch(this, lent)
            : new XaBatch(this, Inner.CreateBatch());
    }

    private void CloseCopies(object? sender = null, StateChangeEventArgs? change = null)
    {
        if (Volatile.Read(ref _firstCopy) is { } first)
        {
            LentConnection.Close(first);
            while (Volatile.Read(ref _laterCopies)?.TryDequeue(out DbConnection? later) == true)
            {
                LentConnection.Close(later);
            }
        }
    }

    /// <summary>A driver's command hands out its connection, whose next session would be outside the branch.</summary>
    private void RejectReopening(object sender, StateChangeEventArgs change)
    {
        if (change.CurrentState is ConnectionState.Connecting or ConnectionState.Open)
        {
            throw new InvalidOperationException(
                $"The connection of the branch at {_branch.Database} was closed, and its work is lost. It cannot be "
                + "opened again: do not close command.Connection, and do not use CommandBehavior.CloseConnection.");
        }
    }
}
