using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr;

/// <summary>The connection of one attempt of ReadAsync to one database, and its snapshot.</summary>
internal sealed class ReadSession(CcrRuntime ccr, XaDatabase database, DatabaseDefinition definition, SnapshotSql sql)
{
    /// <summary>Stays a little below the highest timeout that PostgreSQL accepts.</summary>
    private const int IdleSecondsMax = 2_000_000;

    private XaConnection? _connection;
    private string _taken = "";

    public XaDatabase Database => database;

    public DatabaseDefinition Definition => definition;

    /// <summary>True if the session can import its snapshot after the pause of commits.</summary>
    public bool Imports => sql.Export is not null;

    public bool IsOpen => _connection is not null;

    public async Task OpenAsync(CancellationToken cancel) =>
        _connection ??= await ccr.OpenAsync(database.Name, BranchMode.ReadOnly, cancel).ConfigureAwait(false);

    /// <param name="exported">The ID of the exported snapshot, if the session <see cref="Imports"/>.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task TakeAsync(string? exported, CancellationToken cancel)
    {
        int idleSeconds = (int)Math.Min(Math.Ceiling(TransactionManager.MaximumTimeout.TotalSeconds), IdleSecondsMax);
        try
        {
            string take = sql.TakeSnapshot(_connection!, exported, idleSeconds);
            _taken = string.Concat(await UseAsync(
                (session, stop) => Sql.RowsAsync(session, take, row => row.Text(0), stop), cancel)
                .ConfigureAwait(false));
        }
        catch (DbException e) when (Imports && e.SqlState is "22023" or "42704" or "55000") // there is no such snapshot
        {
            throw SnapshotRequest.NotNow($"The session that took the snapshot in {database.Name} has ended.", e);
        }
    }

    /// <summary>Throws unless the work has read the rows of the snapshot.</summary>
    public async Task CheckAsync(CancellationToken cancel)
    {
        try
        {
            if (await UseAsync(FindRewrittenAsync, cancel).ConfigureAwait(false) is { } table)
            {
                throw Rewritten($"The table {Printable.Of(table)} in {database.Name}", null);
            }
        }
        catch (DbException e) when (e.SqlState is "25P01" or "3B001" or "42000") // there is no such savepoint
        {
            throw new InvalidOperationException(
                $"The work of ReadAsync has ended its transaction in {database.Name}, and with it the snapshot. Remove "
                + "COMMIT and ROLLBACK from its SQL.", e);
        }
    }

    /// <summary>Replaces the work's error if a rewritten table may have caused it.</summary>
    public async Task ThrowIfRewrittenAsync(Exception error, CancellationToken cancel)
    {
        if (TransientErrors.CausesOf(error).OfType<DbException>().Any(sql.IsOfRewrittenTable))
        {
            throw Rewritten("A table of MariaDB or MySQL", error);
        }

        // The check would wait for a statement that the work has left running.
        Task<string?> check = _connection!.Statements.IsBusy
            ? Task.FromResult<string?>(null)
            : UseAsync(FindAfterErrorAsync, cancel);
        await ((Task)check).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (check.IsCompletedSuccessfully && await check.ConfigureAwait(false) is { } table)
        {
            throw Rewritten($"The table {Printable.Of(table)} in {database.Name}", error);
        }
    }

    private static CcrRefusedException Rewritten(string table, Exception? cause) =>
        SnapshotRequest.NotNow($"{table} was truncated, rewritten or replaced after the snapshot.", cause);

    private Task<string?> FindRewrittenAsync(DbConnection session, CancellationToken cancel) =>
        sql.CheckSnapshotAsync(session, _taken, cancel);

    private async Task<string?> FindAfterErrorAsync(DbConnection session, CancellationToken cancel)
    {
        try
        {
            return await FindRewrittenAsync(session, cancel).ConfigureAwait(false);
        }
        catch (DbException e) when (e.SqlState == "25P02") // a statement has failed
        {
            await Sql.ExecuteAsync(session, SnapshotSql.Resume, cancel).ConfigureAwait(false);
            return await FindRewrittenAsync(session, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Runs Ccr's own SQL in turn with the session's other statements. Timeouts that this SQL sets do not count as the
    /// application's settings.
    /// </summary>
    private Task<T> UseAsync<T>(Func<DbConnection, CancellationToken, Task<T>> use, CancellationToken cancel) =>
        _connection!.Statements.RunAsync(_connection.Inner, use, _connection, by: null, cancel);
}
