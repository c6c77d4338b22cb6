using System.Data;
using System.Data.Common;
using System.Text;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.Resources.Xa;

/// <summary>
/// Decisions in the table ccr_decisions of MariaDB or MySQL. Their servers have no identifier that a replica shares,
/// so the table's comment tells the database from every other one.
/// </summary>
/// <param name="dialect">Its words.</param>
/// <param name="database">That of the connection string: a program may have said USE since.</param>
internal sealed class MySqlDecisions(MySqlDialect dialect, string database) : IDecisionStore
{
    public const string Columns = """
            action char(36) CHARACTER SET ascii COLLATE ascii_bin PRIMARY KEY, committed boolean NOT NULL,
            at datetime(6) NOT NULL, asked bigint NOT NULL DEFAULT 0
        """;

    private const int KeyIsTaken = 1062, NoRight = 1142, NoTable = 1146, NoSavepoint = 1305, WrongState = 1399;
    private const int ReadOnly = 1792;
    private const int SweptAtOnce = 5_000;

    private const string IsDurable = $"""
        SELECT 'yes' FROM DUAL WHERE @@innodb_flush_log_at_trx_commit IN (1, 3)
            AND (NOT @@log_bin OR {ServerSettings.SyncsLog} = 1) LIMIT 1
        """;

    private readonly string _table = $"`{database.Replace("`", "``", StringComparison.Ordinal)}`.ccr_decisions";

    private readonly string _comment = $"""
        SELECT IF(engine = 'InnoDB', table_comment, '') FROM information_schema.tables
        WHERE table_name = 'ccr_decisions'
            AND table_schema = _utf8mb4 x'{Convert.ToHexString(Encoding.UTF8.GetBytes(database))}' LIMIT 1
        """;

    public async Task<string?> ProvideAsync(DbConnection connection, bool isAskedFor)
    {
        if (database.Length == 0)
        {
            return "Its connection string names no database for the table ccr_decisions.";
        }

        if (await MySqlDialect.MayLoseOnePhaseAsync(connection).ConfigureAwait(false))
        {
            return "It is a MariaDB with a binary log, where a crash can undo a one-phase commit.";
        }

        // Unlike in PostgreSQL, one transaction cannot overrule these.
        if (await Sql.ScalarAsync(connection, IsDurable, default).ConfigureAwait(false) is null)
        {
            return "A crash could lose a decision: set innodb_flush_log_at_trx_commit=1, and sync_binlog=1.";
        }

        try
        {
            if (await CommentAsync(connection, default).ConfigureAwait(false) is null)
            {
                await CreateAsync(connection).ConfigureAwait(false);
            }

            // All that the manager will say with this user, and undone. Replicas that shared a key would deadlock.
            Guid probe = Guid.NewGuid();
            await InTransactionAsync(
                connection, $"{Fence(probe)}; DELETE FROM {_table} WHERE action = '{probe}'",
                MySqlDialect.Rollback, default).ConfigureAwait(false);
        }
        catch (DbException e) when (DriverTraits.NumberOf(e) == NoRight)
        {
            return $"The user may not create or use the table {_table}. A DBA can create it "
                + "(docs/operations/database-setup.md), and grant SELECT, INSERT, UPDATE and DELETE on it. "
                + $"The script comes from '{SetupAdvice.SqlCommandOfConnection(connection, isMySql: true)}'.";
        }

        return await CommentAsync(connection, default).ConfigureAwait(false) is [_, ..]
            ? null
            : $"The table {_table} needs the engine InnoDB, and a comment of its own "
                + "(docs/operations/database-setup.md).";
    }

    /// <summary>A mark need not survive a crash, so a server that cannot decide gets the table too.</summary>
    public async Task<bool> ProvideForMarksAsync(DbConnection connection, bool mayCreate)
    {
        bool exists = await CommentAsync(connection, default).ConfigureAwait(false) is not null;
        if (exists || !mayCreate || database.Length == 0)
        {
            return exists;
        }

        try
        {
            await CreateAsync(connection).ConfigureAwait(false);
            return true;
        }
        catch (DbException e) when (FaultOf(e) == TableFault.Denied)
        {
            return false;
        }
    }

    /// <summary>Only existing keys are deleted, because a search would lock the place of another mark.</summary>
    public async Task WriteMarkAsync(DbConnection connection, Guid key, int ageSeconds)
    {
        List<Guid> old = await Sql.RowsAsync(
            connection,
            $"SELECT action FROM {_table} WHERE {ProcessMark.Rows} AND action <> '{key}' "
            + $"AND at < UTC_TIMESTAMP(6) - INTERVAL {ProcessMark.KeptSeconds} SECOND LIMIT {SweptAtOnce}",
            row => Guid.Parse(row.Text(0)), default).ConfigureAwait(false);
        string at = $"UTC_TIMESTAMP(6) - INTERVAL {ageSeconds} SECOND";
        await InTransactionAsync(
            connection,
            $"INSERT INTO {_table} (action, committed, at) VALUES ('{key}', false, {at}) "
            + $"ON DUPLICATE KEY UPDATE at = {at}"
            + (old is [] ? "" : $"; DELETE FROM {_table} WHERE action IN ('{string.Join("','", old)}')"),
            MySqlDialect.Commit, default).ConfigureAwait(false);
    }

    public async Task<bool> MayReadAsync(DbConnection connection, CancellationToken cancel) =>
        await CommentAsync(connection, cancel).ConfigureAwait(false) is not null;

    /// <summary>A session without autocommit would keep its snapshot.</summary>
    public Task<List<Guid>> ReadKeysAsync(
        DbConnection connection, (Guid First, Guid Last) range, CancellationToken cancel) => Sql.RowsAsync(
        connection,
        $"SELECT action FROM {_table} WHERE action BETWEEN '{range.First}' AND '{range.Last}' AND NOT committed "
        + $"LIMIT {int.MaxValue}; {MySqlDialect.Commit}",
        row => Guid.Parse(row.Text(0)), cancel);

    /// <summary>
    /// With REPEATABLE READ, the deletion of a missing row locks a gap. So the insertions come first.
    /// </summary>
    public Task ChangeKeysAsync(DbConnection connection, Guid[] added, Guid[] deleted, CancellationToken cancel) =>
        InTransactionAsync(
            connection,
            string.Join(';', added.Order().Select(key => $"{Row(key, false)} ON DUPLICATE KEY UPDATE asked = asked")
                .Concat(deleted.Order().Select(key => $"DELETE FROM {_table} WHERE action = '{key}'"))),
            MySqlDialect.Commit, cancel);

    public async Task<bool> ReplaceKeyAsync(DbConnection connection, Guid old, Guid key, CancellationToken cancel) =>
        await InTransactionAsync(
            connection,
            $"UPDATE {_table} SET action = '{key}', at = UTC_TIMESTAMP(6) WHERE action = '{old}'; "
            + "SELECT ROW_COUNT() LIMIT 1",
            MySqlDialect.Commit, cancel).ConfigureAwait(false) is [1];

    /// <summary>Commits a change that leaves no row, but is in the binary log. Returns the server_id.</summary>
    public async Task<long> CommitProbeAsync(DbConnection connection, CancellationToken cancel)
    {
        Guid probe = Guid.NewGuid();
        return (await InTransactionAsync(
            connection,
            $"{Row(probe, false)}; DELETE FROM {_table} WHERE action = '{probe}'; SELECT @@server_id LIMIT 1",
            MySqlDialect.Commit, cancel).ConfigureAwait(false))[0];
    }

    public async Task<ulong> IdentityAsync(DbConnection connection, string name, CancellationToken cancel) =>
        await CommentAsync(connection, cancel).ConfigureAwait(false) is [_, ..] comment
            ? ServerFacts.DeciderNumber(name, comment)
            : 0;

    public async ValueTask<OnePhaseResult> DecideAsync(
        DbConnection connection, string branch, Guid action, DriverUse use, CancellationToken cancel)
    {
        BranchNote note = new(DriverTraits.BackendOf(connection), 0);
        try
        {
            // Where the transaction is over, RELEASE fails: the row must never be committed by itself.
            await Sql.CommitAsync(
                connection,
                $"SAVEPOINT ccr;RELEASE SAVEPOINT ccr;{Row(action, true)};XA END {branch};XA COMMIT {branch} ONE PHASE",
                cancel).ConfigureAwait(false);
            return new OnePhaseResult(OnePhaseOutcome.Committed, note, Refusal.None, null);
        }
        catch (DbException e) when (FaultOf(e) != TableFault.None)
        {
            // Only the insertion has failed.
            return new OnePhaseResult(OnePhaseOutcome.Unknown, note, dialect.Translate(e), e) { IsDeclined = true };
        }
        catch (Exception e)
        {
            bool isEnded = XaDialect.IsAnswer(e, connection)
                && (await dialect.RollbackAsync(connection, branch, CancellationToken.None).ConfigureAwait(false)).End
                == BranchEnd.Done;

            // These come before the COMMIT. After any other error only the table can tell.
            int number = DriverTraits.NumberOf(e);
            bool isRefused = (isEnded && number is KeyIsTaken or NoSavepoint or WrongState)
                || DatabaseErrors.IsOfReadOnlyServer(e);
            return new OnePhaseResult(
                isRefused ? OnePhaseOutcome.RolledBack : OnePhaseOutcome.Unknown, note,
                number == KeyIsTaken ? DecisionTable.Fenced : dialect.Translate(e), e)
            {
                IsDuplicate = number == KeyIsTaken,
            };
        }
    }

    public TableFault FaultOf(Exception? refusal) => (refusal is null ? 0 : DriverTraits.NumberOf(refusal)) switch
    {
        NoTable => TableFault.Missing,
        NoRight or ReadOnly => TableFault.Denied,
        _ => TableFault.None,
    };

    public async Task<bool> SettleAsync(DbConnection connection, Guid action, CancellationToken cancel)
    {
        await dialect.RequirePrimaryAsync(connection, cancel).ConfigureAwait(false); // SUPER may write to a replica
        await MySqlDialect.AwaitBacklogAsync(connection, cancel).ConfigureAwait(false);
        return await InTransactionAsync(
            connection,
            $"{Fence(action)}; SELECT committed + 0 FROM {_table} WHERE action = '{action}' LIMIT 1 FOR UPDATE",
            MySqlDialect.Commit, cancel).ConfigureAwait(false) switch
        {
            [long committed] => committed != 0,
            _ => throw new InvalidOperationException($"{_table} does not show the row that was just written."),
        };
    }

    public async Task<bool?> ReadAsync(DbConnection connection, Guid action) => await Sql.RowsAsync(
        connection, $"SELECT committed + 0 FROM {_table} WHERE action = '{action}' LIMIT 1", r => r.Number(0),
        CancellationToken.None).ConfigureAwait(false) is [long committed] ? committed != 0 : null;

    public async Task<string?> ClockAsync(DbConnection connection, CancellationToken cancel) =>
        await CommentAsync(connection, cancel).ConfigureAwait(false) is null
            ? null
            : (string?)await Sql.ScalarAsync(connection, "SELECT CAST(UTC_TIMESTAMP(6) AS char)", cancel)
                .ConfigureAwait(false);

    /// <summary>The server does not say how old a connection is: a fence stays until the server's next start.</summary>
    public async Task<int> SweepAsync(
        DbConnection connection, ulong logHash, string before, IEnumerable<Guid> prepared, string own,
        CancellationToken cancel)
    {
        (Guid first, Guid last) = AssistedName.RangeOf(logHash);
        long kept = (long)DecisionTable.Kept.TotalSeconds;
        long up = (await Sql.RowsAsync(connection, "SHOW GLOBAL STATUS LIKE 'Uptime'", r => r.Number(1), cancel)
            .ConfigureAwait(false))[0];
        // A plain read first: a DELETE that searches would lock the place where new decisions are written.
        string old = $"""
            SELECT action FROM {_table} WHERE action BETWEEN '{first}' AND '{last}'
            AND at < '{before}' - INTERVAL IF(committed, {kept}, {kept + up}) SECOND
            AND action NOT IN ('{string.Join("','", prepared)}') ORDER BY action LIMIT {SweptAtOnce}
            """;
        int deleted = 0;
        while (await Sql.RowsAsync(connection, old, r => Guid.Parse(r.Text(0)), cancel).ConfigureAwait(false)
            is [_, ..] keys)
        {
            await InTransactionAsync(
                connection, $"DELETE FROM {_table} WHERE action IN ('{string.Join("','", keys)}')", MySqlDialect.Commit,
                cancel).ConfigureAwait(false);
            deleted += keys.Count;
        }

        return deleted;
    }

    /// <summary>The server ends the session of a process that stops in it, so that no decision stays locked.</summary>
    private static async Task<List<long>> InTransactionAsync(
        DbConnection connection, string statements, string end, CancellationToken cancel)
    {
        const string Limits = "SET SESSION innodb_lock_wait_timeout = 2, wait_timeout = 5";
        const string AsBefore = "SET SESSION innodb_lock_wait_timeout = DEFAULT, wait_timeout = DEFAULT";
        try
        {
            List<long> rows = await Sql.RowsAsync(
                connection, $"{Limits}; START TRANSACTION READ WRITE; {statements}", r => r.Number(0), cancel)
                .ConfigureAwait(false);
            await Sql.CommitAsync(connection, $"{MySqlDialect.Unlimited(connection, end)}; {AsBefore}", cancel)
                .ConfigureAwait(false);
            return rows;
        }
        catch (Exception) when (connection.State == ConnectionState.Open)
        {
            // Also after a timeout or a cancellation, because the connection may return to a pool.
            await Sql.ExecuteAsync(connection, $"{MySqlDialect.Rollback}; {AsBefore}", CancellationToken.None)
                .ConfigureAwait(false);
            throw;
        }
    }

    private Task CreateAsync(DbConnection connection) => TableCreation.RunAsync(() => Sql.ExecuteAsync(connection, $"""
        CREATE TABLE IF NOT EXISTS {_table} (
        {Columns})
        ENGINE = InnoDB COMMENT 'Commit decisions of Ccr, {Guid.NewGuid()}'
        """, default));

    private string Row(Guid action, bool commits) =>
        $"INSERT INTO {_table} (action, committed, at) VALUES ('{action}', {commits}, UTC_TIMESTAMP(6))";

    /// <summary>
    /// InnoDB may show a commit before its log is on the disk. So a row that is found is changed: the COMMIT of that
    /// change forces the log, and the decision with it, and waits for a semi-synchronous replica.
    /// </summary>
    private string Fence(Guid action) => $"{Row(action, false)} ON DUPLICATE KEY UPDATE asked = asked + 1";

    /// <summary>Null: there is no table. Empty: it cannot be used.</summary>
    private async Task<string?> CommentAsync(DbConnection connection, CancellationToken cancel) =>
        (await Sql.RowsAsync(connection, _comment, r => r.Text(0), cancel).ConfigureAwait(false)).FirstOrDefault();
}
