using System.Collections.Concurrent;
using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;
using static System.FormattableString;

namespace Ccr.Resources.Xa;

/// <summary>One transaction of SqlClient, for all databases of an instance and login.</summary>
internal sealed class SqlServerSession(SqlServerDialect dialect, DbConnection connection, DbTransaction transaction)
    : LocalSession(dialect, connection, transaction)
{
    private const int UseNotSupported = 40508;

    /// <summary>
    /// SqlClient's internal transaction, which records whether the server reported a commit or a rollback.
    /// SqlTransaction drops its reference at that moment.
    /// </summary>
    private readonly object? _driverState = SqlClientNames.TransactionState.ValueOf(transaction);

    /// <summary>
    /// The nesting depth of the transaction. A MARS batch may not leave a transaction open, so a MARS session has no
    /// second BEGIN.
    /// </summary>
    private readonly int _depth = dialect.AllowsOpenReaders(connection) ? 1 : 2;

    /// <summary>The database that was opened first. It stores the decision.</summary>
    private readonly string _home = connection.Database;

    /// <summary>The server's names of the other databases, by their names in Ccr.</summary>
    private readonly ConcurrentDictionary<string, string> _catalogs = new();

    /// <summary>Connections on which the application has executed USE.</summary>
    private readonly Dictionary<IStatementOwner, string> _moved = [];

    private (IStatementOwner Owner, string Catalog)? _last;
    private bool _isGuarded, _isCommitSent, _isCommitted;

    public override LocalState Ended =>
        SqlClientNames.IsAborted.ValueOf(_driverState) is true ? LocalState.RolledBack
        : SqlClientNames.IsCommitted.ValueOf(_driverState) is true
            || SqlClientNames.Outcomes.ProblemOf(Transaction) is not null ? LocalState.Unknown
        : base.Ended;

    private SqlServerNesting Nesting => field ??= new(_depth);

    public override bool EndsTransaction(SqlScript sql) => Nesting.EndsTransaction(sql);

    /// <summary>The second BEGIN makes one unmatched COMMIT of the application harmless.</summary>
    public override async ValueTask StartAsync(CancellationToken cancel) => Id = await ScalarAsync(
        Invariant($"IF @@TRANCOUNT < {_depth} BEGIN TRANSACTION; SELECT CURRENT_TRANSACTION_ID()"), blocks: false,
        cancel).ConfigureAwait(false);

    /// <summary>
    /// The server notifies the driver whenever a transaction ends. That notification can be unread only after an error.
    /// </summary>
    public override ValueTask<LocalState> CheckAsync(bool isInDoubt, bool blocks, CancellationToken cancel) =>
        base.CheckAsync(isInDoubt && HasFailed, blocks, cancel);

    public override async ValueTask<string?> ShareAsync(XaDatabase first, XaDatabase other, CancellationToken cancel)
    {
        SqlServerTarget target = SqlServerTarget.Of(other);
        _catalogs[other.Name] = await target.CatalogAsync(cancel).ConfigureAwait(false);
        return target.DifferenceFrom(SqlServerTarget.Of(first)) is { } setting
            ? $"They must share a session: give both connection strings the same value for {setting}."
            : null;
    }

    public override string? WhyNotShared(DbException error) =>
        SqlClientNames.Number.ValueOf(error) is UseNotSupported
            ? "Azure SQL Database has no session for two databases. Declare one of them read-only, or merge them."
            : null;

    public override string CatalogOf(string database) => _catalogs.GetValueOrDefault(database, _home);

    public override async ValueTask BeforeStatementAsync(
        object? statement, IStatementOwner? owner, bool blocks, CancellationToken cancel)
    {
        RejectRetries(statement);
        if (_last is { } last && last.Catalog != Connection.Database)
        {
            _moved[last.Owner] = Connection.Database;
        }

        _last = null;
        if (owner is not null)
        {
            string? moved = _moved.GetValueOrDefault(owner);
            if (await UseAsync(moved ?? CatalogOf(owner.Name), blocks, cancel).ConfigureAwait(false) && moved is null)
            {
                _catalogs[owner.Name] = Connection.Database; // as the server spells it
            }

            _last = (owner, Connection.Database);
        }
    }

    public override async ValueTask WriteDecisionAsync(string insert, CancellationToken cancel)
    {
        await UseAsync(_home, blocks: false, cancel).ConfigureAwait(false);
        await GuardAsync($"{insert};", cancel).ConfigureAwait(false);
    }

    public override async Task CommitAsync()
    {
        await (_isGuarded ? Task.CompletedTask : GuardAsync("", CancellationToken.None)).ConfigureAwait(false);
        _isCommitSent = true;
        Block(Transaction.Commit);
        _isCommitted = true;
    }

    /// <summary>
    /// The server can also answer the commit with a rollback, as after a conflict in a memory-optimized table.
    /// </summary>
    public override bool IsRefusal(Exception error) => _isCommitSent
        ? Connection.State == ConnectionState.Open && SqlClientNames.IsAborted.ValueOf(_driverState) is true
        : Ended == LocalState.RolledBack;

    /// <summary>
    /// Also rolls back a transaction that the application began after this one ended, because it would keep its locks.
    /// </summary>
    public override async ValueTask EndAsync()
    {
        bool hasEndedEarly = !_isCommitted && Transaction.Connection is null;
        Block(Transaction.Dispose);
        if (hasEndedEarly && Connection.State == ConnectionState.Open)
        {
            await ExecuteAsync("IF @@TRANCOUNT > 0 ROLLBACK", blocks: false, default).ConfigureAwait(false);
        }
    }

    /// <summary>SqlClient has no asynchronous commit or rollback.</summary>
    private static void Block(Action call)
    {
        using BlockedThreads.Region blocked = BlockedThreads.Enter();
        call();
    }

    /// <summary>
    /// Rejects a command that has SqlClient's retry logic. After a deadlock the driver sees no transaction, and would
    /// repeat the command outside it.
    /// </summary>
    private void RejectRetries(object? statement)
    {
        // A SqlBatch runs a private command, which has the configured default.
        using DbCommand? plain = statement is DbBatch ? Connection.CreateCommand() : null;
        if (SqlClientNames.RetryProvider.ValueOf(plain ?? (statement as XaCommand)?.Inner) is { } provider
            && SqlClientNames.Tries.ValueOf(SqlClientNames.RetryLogic.ValueOf(provider)) is not 1)
        {
            throw new InvalidOperationException(
                "SqlClient would retry this command outside its transaction, so nothing was executed. Remove "
                + "SqlConfigurableRetryLogicCommand from the configuration. RunAsync repeats whole transactions.");
        }
    }

    /// <summary>
    /// Checks that the transaction is intact, runs the statement, and leaves exactly one nesting level open. The
    /// driver's Commit ends only one level, and reports success.
    /// </summary>
    private async Task GuardAsync(string statement, CancellationToken cancel)
    {
        string sql = Invariant($"""
            IF XACT_STATE() <> 1 OR CURRENT_TRANSACTION_ID() <> {Id}
                THROW 50000, 'The transaction has ended early, or can only be rolled back.', 1;
            IF @@TRANCOUNT > {_depth} THROW 50000, 'A BEGIN TRANSACTION of the application has no COMMIT.', 1;
            {statement}
            IF @@TRANCOUNT = 2 COMMIT TRANSACTION;
            """);
        await ExecuteAsync(sql, blocks: false, cancel).ConfigureAwait(false);
        _isGuarded = true;
    }

    /// <summary>
    /// Switches the database with USE, because ChangeDatabase has no asynchronous form. Returns false if no switch was
    /// needed.
    /// </summary>
    private async ValueTask<bool> UseAsync(string catalog, bool blocks, CancellationToken cancel)
    {
        if (catalog == Connection.Database)
        {
            return false;
        }

        if (HasOpenReaders())
        {
            // The end of a MARS batch copies its database back to the session.
            throw new InvalidOperationException(
                $"A reader is open in {Connection.Database}, which shares its session with {catalog}: read its rows "
                + "into a list first.");
        }

        await ExecuteAsync($"USE [{catalog.Replace("]", "]]", StringComparison.Ordinal)}]", blocks, cancel)
            .ConfigureAwait(false);
        return true;
    }
}
