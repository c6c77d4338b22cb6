using System.Data.Common;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

/// <summary>
/// What every kind of database can do: run the application's statements in a session. <see cref="XaDialect"/> adds
/// prepared branches, and <see cref="DecisionDialect"/> a local transaction that decides (ADR 0035). A subclass of
/// those two must list this interface again to replace a default.
/// </summary>
internal interface ISessionDialect
{
    /// <summary>The engine's name, for messages.</summary>
    string Product { get; }

    /// <summary>The character that quotes identifiers.</summary>
    char Quote => '"';

    /// <summary>
    /// The SQL for the settings of a session. Null if connections that share a session share its settings too.
    /// </summary>
    SettingsSql? SessionSettings => null;

    /// <summary>Returns a row if the database has a table or view that is not Ccr's. Null if unknown.</summary>
    string? ApplicationTableQuery => null;

    /// <summary>The SQLSTATE that the server gives to the victim of a deadlock.</summary>
    string DeadlockState => "40001";

    /// <summary>
    /// A statement that ends the session that runs it. Null if a pool's reset cannot harm a prepared branch.
    /// </summary>
    string? EndOwnSession => null;

    /// <summary>Makes a session outside any branch read-only. Null if the engine has no way.</summary>
    ReadOnlySql? ReadOnly => null;

    /// <summary>Returns a row if the session's next transaction could not write. Null if unknown.</summary>
    string? ReadOnlyQuery => null;

    /// <summary>
    /// Returns a probe statement if this error of ROLLBACK TO may mean that the server has rolled the whole transaction
    /// back. The probe fails exactly in that case. Returns null for any other error.
    /// </summary>
    string? TransactionProbeAfter(Exception error) => null;

    /// <summary>
    /// The scanners that may apply to a text. There are several only if the text depends on a setting of the session
    /// that the driver does not show. The first one has the server's defaults.
    /// </summary>
    /// <param name="sql">The text.</param>
    /// <param name="session">The driver's open connection, or null if it is unknown.</param>
    SqlScanner[] ScannersFor(string sql, DbConnection? session) => StandardScanner.Instance.Alone;

    /// <summary>True if the SQL would end the session's transaction. False if that cannot be determined.</summary>
    bool EndsTransaction(SqlScript sql) => false;

    /// <summary>True where a pooler may give the session away between the two phases.</summary>
    ValueTask<bool> NeedsPinningAsync(DbConnection connection, CancellationToken cancel) => new(false);

    /// <summary>
    /// Tags the transaction, because behind a pooler the session cannot keep a tag. It is called before each statement,
    /// until it returns true.
    /// </summary>
    bool TagTransaction(DbConnection connection, string tag, SqlScript next) => true;

    /// <summary>True if the server has rejected a connection only because it has too many.</summary>
    bool IsTooManyConnections(DbException error) => false;

    /// <summary>Connects the deadlock detector. Null if the product's lock waits cannot be read.</summary>
    Task<ILockViews?> OpenLockViewsAsync(DriverPool pool) => Task.FromResult<ILockViews?>(null);

    /// <inheritdoc cref="XaDialect.Translate"/>
    Refusal Translate(Exception exception);

    /// <inheritdoc cref="XaDialect.RequirePrimaryAsync"/>
    Task RequirePrimaryAsync(DbConnection connection, CancellationToken cancel = default);
}
