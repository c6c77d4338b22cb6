using System.Data.Common;
using Ccr.Client;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Resources.Xa;

/// <summary>How an engine makes a session read-only.</summary>
/// <param name="Begin">Makes the session read-only. It is executed outside a transaction.</param>
/// <param name="End">Makes the session writable again.</param>
/// <param name="InTransaction">
/// Makes an open transaction read-only. Null if Begin must run before the transaction.
/// </param>
internal sealed record ReadOnlySql(string Begin, string End, string? InTransaction);

/// <summary>
/// Applies <see cref="EscapedWrites"/> to the statements of one connection outside any branch. If the text does not
/// show whether a statement writes, the database decides: the statement runs in a read-only session.
/// </summary>
internal sealed class OutsideStatements(XaDatabase database, DbConnection session)
{
    private bool _isReadOnly;

    private ReadOnlySql? ReadOnly => database.Engine.ReadOnly;

    /// <summary>
    /// Rejects a write that a task of a failed attempt makes in another scope's branch. Such a task can reach the
    /// retry's branch through a connection that both attempts share. That session cannot be made read-only for one
    /// statement.
    /// </summary>
    public static ValueTask CheckInScopeAsync(string database, SqlScript statement, bool callsRoutine) =>
        EscapedWrites.AreWatched && (callsRoutine || NeedsGuard(SqlVerbs.ActionsOf(statement)))
            ? EscapedWrites.CheckAsync(database)
            : default;

    /// <summary>Called before a statement, while that statement has exclusive use of the session.</summary>
    public async ValueTask BeforeStatementAsync(
        SqlScript statement, bool callsRoutine, DbTransaction? transaction, bool blocks)
    {
        bool isWatched = EscapedWrites.AreWatchedOn(session);
        await (transaction is null ? EndReadOnlyAsync(blocks) : Task.CompletedTask).ConfigureAwait(false);
        if (!isWatched)
        {
            return;
        }

        SqlActions actions = SqlVerbs.ActionsOf(statement);
        bool needsGuard = callsRoutine || NeedsGuard(actions);
        if (actions.HasFlag(SqlActions.Writes) || (actions.HasFlag(SqlActions.MayWrite) && ReadOnly is null)
            || actions.HasFlag(SqlActions.AllowsWrites) || (needsGuard && actions.HasFlag(SqlActions.EndsTransaction)))
        {
            await EscapedWrites.CheckAsync(database.Name).ConfigureAwait(false);
            return;
        }

        if (ReadOnly is { } sql
            && (needsGuard || (sql.InTransaction is null && actions.HasFlag(SqlActions.BeginsTransaction)))
            && await EscapedWrites.AreForbiddenAsync(database.Name).ConfigureAwait(false))
        {
            await ExecuteAsync(transaction is null ? sql.Begin : sql.InTransaction, blocks).ConfigureAwait(false);
            _isReadOnly |= transaction is null;
        }
    }

    /// <summary>Called before the application begins a transaction on the connection.</summary>
    public async Task BeforeTransactionAsync(bool blocks)
    {
        bool isWatched = EscapedWrites.AreWatchedOn(session);
        await EndReadOnlyAsync(blocks).ConfigureAwait(false);
        if (isWatched && ReadOnly is { InTransaction: null } sql
            && await EscapedWrites.AreForbiddenAsync(database.Name).ConfigureAwait(false))
        {
            await ExecuteAsync(sql.Begin, blocks).ConfigureAwait(false);
            _isReadOnly = true;
        }
    }

    /// <summary>Called before the connection is closed.</summary>
    public async Task BeforeCloseAsync(bool blocks)
    {
        try
        {
            await EndReadOnlyAsync(blocks).ConfigureAwait(false);
        }
        catch (Exception e) when (XaDialect.IsOfDriver(e))
        {
            // The connection is broken, or has an open reader. The driver resets it.
        }
    }

    private static bool NeedsGuard(SqlActions actions) =>
        actions.HasFlag(SqlActions.MayWrite) || actions.HasFlag(SqlActions.Calls);

    private Task EndReadOnlyAsync(bool blocks) =>
        Interlocked.Exchange(ref _isReadOnly, false) ? ExecuteAsync(ReadOnly!.End, blocks) : Task.CompletedTask;

    private Task ExecuteAsync(string? sql, bool blocks) =>
        sql is null ? Task.CompletedTask : Sql.ExecuteAsync(session, sql, CancellationToken.None, blocks);
}
