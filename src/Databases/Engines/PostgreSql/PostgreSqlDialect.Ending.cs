using System.Data;
using System.Data.Common;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Resources.Xa;

/// <content>Only a top-level statement can end a transaction block. Errors and procedures cannot.</content>
public sealed partial class PostgreSqlDialect
{
    /// <summary>
    /// COMMIT executes the query of a cursor WITH HOLD, and PREPARE TRANSACTION rejects such a cursor. The function
    /// keeps the planner from evaluating the cast.
    /// </summary>
    private const string Guard = "CURSOR WITH HOLD FOR SELECT pg_catalog.concat('Ccr has rejected this COMMIT, and the "
        + "transaction is rolled back. Remove it from the SQL on the connection from OpenNpgsql.')::int";

    /// <summary>The transaction's start. Unlike a cursor, it outlasts a rollback to any savepoint.</summary>
    private const string TransactionMark =
        "SELECT pg_catalog.encode(pg_catalog.timestamptz_send(pg_catalog.transaction_timestamp()), 'hex')";

    private const string ReadOnlyDefault = "default_transaction_read_only", AllowWrites = $"RESET {ReadOnlyDefault}";

    /// <summary>A session that is read-only by itself must stay so.</summary>
    private const string ForbidWrites = $"SELECT pg_catalog.set_config('{ReadOnlyDefault}', 'on', false) "
        + "WHERE NOT pg_catalog.current_setting('transaction_read_only')::boolean";

    SqlScanner[] ISessionDialect.ScannersFor(string sql, DbConnection? session)
    {
        if (!sql.Contains('\\', StringComparison.Ordinal))
        {
            return PostgreSqlScanner.Of(hasStandardStrings: true).Alone;
        }

        return session is not null && DriverTraits.ParameterOf(session, "standard_conforming_strings") is { } setting
            ? PostgreSqlScanner.Of(setting != "off").Alone
            : SqlScript.ScannersThatCanRun(sql, [PostgreSqlScanner.Of(true), PostgreSqlScanner.Of(false)]);
    }

    bool ISessionDialect.EndsTransaction(SqlScript sql) => sql.Any(PostgreSqlSyntax.EndsTransaction);

    internal override ValueTask<string?> AddGuardAsync(DbConnection connection, int number) =>
        MarkAfterAsync(connection, $"DECLARE ccr_guard_{number} {Guard}", blocks: true, CancellationToken.None);

    internal override ValueTask<string?> RemoveGuardsAsync(DbConnection connection, CancellationToken cancel) =>
        MarkAfterAsync(connection, "CLOSE ALL", blocks: false, cancel);

    /// <summary>
    /// The session becomes read-only before BEGIN, and the transaction takes that back for itself. So the session can
    /// write again after a commit or PREPARE, but not after a rollback.
    /// </summary>
    internal override async ValueTask<(DbTransaction? Transaction, bool IsGuarded)> BeginGuardedAsync(
        DbConnection connection, string branch, IsolationLevel isolation, string? tag, CancellationToken cancel)
    {
        bool isGuarded = await Sql.ScalarAsync(connection, ForbidWrites, cancel).ConfigureAwait(false) is not null;
        DbTransaction? own = await BeginTaggedAsync(connection, branch, isolation, BranchMode.ReadWrite, tag, cancel)
            .ConfigureAwait(false);
        foreach (string statement in isGuarded ? ["SET TRANSACTION READ WRITE", AllowWrites] : (string[])[])
        {
            if (!DriverTraits.TrySendWithNext(connection, statement, hasRows: false))
            {
                await Sql.ExecuteAsync(connection, statement, cancel).ConfigureAwait(false);
            }
        }

        return (own, isGuarded);
    }

    /// <summary>PostgreSQL 14 and later report the setting, so a commit needs no statement there.</summary>
    internal override Task<bool> AllowWritesAsync(DbConnection connection) =>
        DriverTraits.ParameterOf(connection, ReadOnlyDefault) == "off"
            ? Task.FromResult(true)
            : Sql.TryExecuteAsync(connection, AllowWrites);

    internal override async Task ResetSessionAsync(DbConnection connection) =>
        await SenderFor(connection)
            .SendAsync(connection, ["DISCARD ALL"], oneByOne: true, default, CancellationToken.None)
            .ConfigureAwait(false);

    private static CommitSender SenderFor(DbConnection connection) =>
        (CommitSender?)NpgsqlSession.Of(connection) ?? new CommandSender();

    private static async ValueTask<string?> MarkAfterAsync(
        DbConnection connection, string statement, bool blocks, CancellationToken cancel)
    {
        CommitSender sender = SenderFor(connection);
        DriverUse use = new() { Blocks = blocks };
        await sender.SendAsync(
            connection, [statement, new(TransactionMark) { HasRow = true }], oneByOne: false, use, cancel)
            .ConfigureAwait(false);
        return sender.Values[0];
    }
}
