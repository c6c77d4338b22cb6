using System.Data.Common;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>Whether the transaction that a branch has begun is still that of its session.</summary>
internal enum LocalState
{
    Active,

    /// <summary>The transaction has ended, and nothing was committed.</summary>
    RolledBack,

    /// <summary>The transaction has ended, perhaps by the application's own COMMIT.</summary>
    Unknown,
}

/// <summary>The local transaction of a one-phase branch. Its methods throw what the driver throws.</summary>
internal class LocalSession(DecisionDialect dialect, DbConnection connection, DbTransaction transaction)
{
    public DbConnection Connection => connection;

    public DbTransaction Transaction => transaction;

    /// <summary>Set by the branch: the last statement has failed.</summary>
    public bool HasFailed { get; set; }

    /// <summary>Set by the branch: the last statement had COMMIT or DDL, or called a procedure.</summary>
    public bool MayHaveCommitted { get; set; }

    /// <summary>The state of a transaction that is found to have ended.</summary>
    public virtual LocalState Ended => MayHaveCommitted ? LocalState.Unknown : LocalState.RolledBack;

    /// <summary>True once a commit of the application was turned into a rollback.</summary>
    public bool HasRefusedCommit { get; protected set; }

    /// <summary>Set by the branch: returns true while an earlier reader is open.</summary>
    public Func<bool> HasOpenReaders { get; set; } = null!;

    /// <summary>The server's ID of the transaction.</summary>
    protected object? Id { get; set; }

    /// <summary>
    /// Admits a database with the same session key. Returns why that database cannot share the session, or null.
    /// </summary>
    public virtual ValueTask<string?> ShareAsync(XaDatabase first, XaDatabase other, CancellationToken cancel) =>
        default;

    /// <summary>Advice if the error shows that the server cannot share a session, or else null.</summary>
    public virtual string? WhyNotShared(DbException error) => null;

    /// <summary>The server's name for one of the session's databases.</summary>
    public virtual string CatalogOf(string database) => connection.Database;

    /// <summary>Called once, before the application's first statement.</summary>
    public virtual async ValueTask StartAsync(CancellationToken cancel) =>
        Id = dialect.TransactionIdQuery is { } query
            ? await ScalarAsync(query, blocks: false, cancel).ConfigureAwait(false)
            : null;

    /// <summary>Called once for each text that the application executes. True rejects it.</summary>
    public virtual bool EndsTransaction(SqlScript sql) => StandardSql.EndsTransaction(sql);

    /// <summary>Called before each statement, and before the commit. Any result but Active is final.</summary>
    /// <param name="isInDoubt">
    /// True before the commit, and after a statement that may have ended the transaction unnoticed.
    /// </param>
    /// <param name="blocks">Use the driver's synchronous methods.</param>
    /// <param name="cancel">Cancels a query.</param>
    public virtual async ValueTask<LocalState> CheckAsync(bool isInDoubt, bool blocks, CancellationToken cancel) =>
        transaction.Connection is null || (isInDoubt && dialect.TransactionIdQuery is { } query
            && !Equals(Id, await ScalarAsync(query, blocks, cancel).ConfigureAwait(false)))
            ? Ended
            : LocalState.Active;

    /// <summary>
    /// Called before each statement, after the check, while the statement has exclusive use of the session. It may
    /// throw to reject the statement.
    /// </summary>
    public virtual ValueTask BeforeStatementAsync(
        object? statement, IStatementOwner? owner, bool blocks, CancellationToken cancel) => default;

    /// <summary>
    /// True if the engine shows that the transaction holds the database's only write lock. Any thread may call it.
    /// </summary>
    public virtual bool HoldsWriteLock() => false;

    /// <summary>True if another commit waits for this transaction's read lock. Any thread may call it.</summary>
    public virtual Task<bool> BlocksCommitAsync(DriverPool pool) => Task.FromResult(false);

    /// <summary>Stops the running statement, if the driver's Cancel does not. Any thread may call it.</summary>
    public virtual void Interrupt()
    {
    }

    /// <summary>Why a decision row would not cover all work of the transaction, or null.</summary>
    public virtual string? WhyNoDecision() => null;

    /// <summary>Inserts the decision row. After an exception the transaction is rolled back.</summary>
    public virtual async ValueTask WriteDecisionAsync(string insert, CancellationToken cancel) =>
        await ExecuteAsync(insert, blocks: false, cancel).ConfigureAwait(false);

    /// <summary>
    /// Commits. After an exception the outcome is unknown, unless <see cref="IsRefusal"/> is true for that exception.
    /// </summary>
    public virtual Task CommitAsync() => transaction.CommitAsync(CancellationToken.None);

    /// <summary>True if this error of the commit proves that nothing was committed.</summary>
    public virtual bool IsRefusal(Exception error) => false;

    /// <summary>Always called last, also after a commit. It rolls back what is still open.</summary>
    public virtual ValueTask EndAsync() => transaction.DisposeAsync();

    protected async ValueTask<object?> ScalarAsync(string sql, bool blocks, CancellationToken cancel)
    {
        using DbCommand command = CommandOf(sql);
        return blocks ? Run(command) : await command.ExecuteScalarAsync(cancel).ConfigureAwait(false);

        static object? Run(DbCommand command) => command.ExecuteScalar();
    }

    protected async ValueTask<int> ExecuteAsync(string sql, bool blocks, CancellationToken cancel)
    {
        using DbCommand command = CommandOf(sql);
        return blocks ? Run(command) : await command.ExecuteNonQueryAsync(cancel).ConfigureAwait(false);

        static int Run(DbCommand command) => command.ExecuteNonQuery();
    }

    private DbCommand CommandOf(string sql)
    {
        DbCommand command = Sql.CommandOf(connection, sql);
        command.Transaction = transaction;
        return command;
    }
}
