using System.Data;
using System.Data.Common;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// Describes a database engine that takes part with a local transaction, and is never prepared. The engine needs
/// durable commits and primary keys. Ccr's own statements are standard SQL without parameters. One instance serves many
/// threads.
/// </summary>
public abstract class DecisionDialect : ISessionDialect
{
    /// <summary>The engine's name, for messages.</summary>
    public abstract string Product { get; }

    /// <summary>
    /// A query whose single value identifies the session's current transaction. Ccr runs it at the start, after a
    /// statement that may have ended the transaction, and before the commit. If the value has changed, the transaction
    /// is not continued. Return null only if the driver sets <see cref="DbTransaction.Connection"/> to null
    /// whenever the server ends a transaction.
    /// </summary>
    public abstract string? TransactionIdQuery { get; }

    /// <summary>Precedes the names of Ccr's two tables. It may begin with a schema.</summary>
    public virtual string TablePrefix => "ccr_";

    /// <summary>
    /// True if the engine allows one writing transaction at a time. Writing transactions then wait in a queue.
    /// </summary>
    internal virtual bool HasOneWriter => false;

    /// <summary>
    /// A query that returns no row only if the database certainly lacks Ccr's tables. Null if the engine has no such
    /// query.
    /// </summary>
    internal virtual string? OwnTableQuery => null;

    /// <summary>Returns the statement that creates a table. Override it for other types or table options.</summary>
    /// <param name="table">The table's name.</param>
    /// <param name="columns">The column definitions, with the types CHAR, SMALLINT and BIGINT.</param>
    public virtual string CreateTable(string table, string columns) => $"CREATE TABLE {table} ({columns})";

    /// <summary>
    /// Returns why the database must not store commit decisions, or null if it may. A setting that lets a crash undo a
    /// commit is such a reason. Ccr calls it after its tables exist, and then about twice a minute.
    /// </summary>
    /// <param name="connection">An open connection without a transaction.</param>
    /// <param name="cancellation">Cancels the check.</param>
    public virtual Task<string?> CheckAsync(DbConnection connection, CancellationToken cancellation) =>
        Task.FromResult<string?>(null);

    /// <summary>
    /// Returns a text that differs between the database and its copies, and that a restart does not change. Recovery
    /// takes a missing decision for a rollback only if the text is unchanged. The default is the connection's address.
    /// </summary>
    /// <param name="connection">An open connection without a transaction.</param>
    /// <param name="cancellation">Cancels the query.</param>
    public virtual Task<string> IdentifyAsync(DbConnection connection, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(connection);
        return Task.FromResult($"{connection.DataSource}/{connection.Database}");
    }

    /// <summary>Begins a local transaction. Override it to set the session up, or to pass driver options.</summary>
    /// <param name="connection">An open connection without a transaction.</param>
    /// <param name="isolation">The isolation level, or Unspecified.</param>
    /// <param name="mode">Ccr always ends a read-only transaction with a rollback.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public virtual ValueTask<DbTransaction> BeginAsync(
        DbConnection connection, IsolationLevel isolation, BranchMode mode, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(connection);
        return connection.BeginTransactionAsync(isolation, cancellation);
    }

    Refusal ISessionDialect.Translate(Exception exception) => new(
        TransientErrors.IsConflict(exception) ? RefusalCode.Deadlock
        : TransientErrors.IsTransient(exception) ? RefusalCode.RetryLater
        : RefusalCode.Resource,
        exception.Message);

    /// <summary>Tests the connection. A pooled connection may be broken, so this needs a round trip.</summary>
    async Task ISessionDialect.RequirePrimaryAsync(DbConnection connection, CancellationToken cancel) =>
        await (await BeginAsync(connection, IsolationLevel.ReadCommitted, BranchMode.ReadOnly, cancel)
            .ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);

    /// <inheritdoc cref="XaDatabase.SessionKey"/>
    internal virtual string? SessionKeyOf(XaDatabase database) => null;

    /// <summary>
    /// A setting in the database's connection string that requires the database to be read-only, or null.
    /// </summary>
    internal virtual string? ReadOnlySettingOf(XaDatabase database) => null;

    /// <summary>A setting of the connection that rules savepoints out, or null.</summary>
    internal virtual string? SettingAgainstSavepoints(DbConnection connection) => null;

    /// <summary>True if the database is known to have a replica that may be asynchronous.</summary>
    internal virtual Task<bool> HasReplicaAsync(DbConnection connection, CancellationToken cancel) =>
        Task.FromResult(false);

    /// <summary>True if <see cref="ReadForkAsync"/> can have a result.</summary>
    internal virtual bool HasForks => false;

    /// <summary>Returns null if the server does not show the database's fork.</summary>
    internal virtual Task<RecoveryFork?> ReadForkAsync(DbConnection connection, CancellationToken cancel) =>
        Task.FromResult<RecoveryFork?>(null);

    /// <summary>Wraps the transaction of a branch.</summary>
    internal virtual LocalSession CreateSession(DbConnection connection, DbTransaction transaction, BranchMode mode) =>
        new(this, connection, transaction);

    /// <summary>If true, the driver decides whether a statement may run while a reader is open.</summary>
    internal virtual bool AllowsOpenReaders(DbConnection connection) => true;

    /// <summary>Translates SAVEPOINT, RELEASE SAVEPOINT or ROLLBACK TO SAVEPOINT. Null if nothing is needed.</summary>
    internal virtual string? Savepoint(string verb, string name) => $"{verb} {name}";

    /// <summary>Checks and adjusts the settings of a connection string, before a data source is made of it.</summary>
    /// <exception cref="ArgumentException">A setting is not allowed.</exception>
    internal virtual void Configure(DbConnectionStringBuilder settings)
    {
    }
}
