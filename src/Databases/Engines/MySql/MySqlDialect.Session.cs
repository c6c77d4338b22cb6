using System.Data;
using System.Data.Common;
using Ccr.Databases.Engines.MySql.Replicas;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Xa;

// Independence from the session's settings, and semi-synchronous replication.
public sealed partial class MySqlDialect
{
    SettingsSql ISessionDialect.SessionSettings => MySqlSettings.Instance;

    string ISessionDialect.EndOwnSession => "KILL CONNECTION CONNECTION_ID()";

    ReadOnlySql ISessionDialect.ReadOnly =>
        new("SET SESSION TRANSACTION READ ONLY", "SET SESSION TRANSACTION READ WRITE", InTransaction: null);

    /// <summary>The session's variable has another name in each product.</summary>
    string ISessionDialect.ReadOnlyQuery => """
        SHOW VARIABLES
        WHERE Variable_name IN ('read_only', 'innodb_read_only', 'tx_read_only', 'transaction_read_only')
            AND Value <> 'OFF'
        """;

    string ISessionDialect.ApplicationTableQuery => """
        SELECT 1 FROM information_schema.tables
        WHERE table_schema = DATABASE() AND table_type <> 'VIEW'
            AND table_name NOT IN ('ccr_slots', 'ccr_log', 'ccr_decisions')
        LIMIT 1
        """;

    // With completion_type a bare COMMIT or ROLLBACK begins another transaction, or closes the connection.
    internal const string Commit = "COMMIT AND NO CHAIN NO RELEASE", Rollback = "ROLLBACK AND NO CHAIN NO RELEASE";

    // The pattern is in two parts, so that this query does not match itself in other sessions.
    private const string Committing = """
        SELECT id, info FROM information_schema.processlist
        WHERE info LIKE CONCAT('%XA ', 'COMMIT %') AND (state LIKE '%semi-sync%' OR state LIKE '%commit%')
        """;

    // The server holds a query only if it reads a table. Without autocommit, that query begins a transaction.
    private const string AwaitBacklog = "SET SESSION group_replication_consistency = 'BEFORE'; "
        + $"SELECT 1 FROM information_schema.schemata LIMIT 1; {Commit}";

    private const string HoldAtFailover = """
        SET SESSION group_replication_consistency = IF(@@global.group_replication_consistency = 'EVENTUAL',
            'BEFORE_ON_PRIMARY_FAILOVER', @@global.group_replication_consistency)
        """;

    private const string NoLimit = "18446744073709551615";
    private const int ReplicaChecksMax = 40, NoSavepoint = 1305, UnknownVariable = 1193, InTransaction = 1766;
    private static readonly TimeSpan ReplicaPause = TimeSpan.FromMilliseconds(50);

    /// <summary>InnoDB drops all savepoints when it rolls a transaction back, as after a deadlock.</summary>
    string? ISessionDialect.TransactionProbeAfter(Exception error) =>
        DriverTraits.NumberOf(error) == NoSavepoint ? "SAVEPOINT ccr;RELEASE SAVEPOINT ccr" : null;

    internal override async Task SetUpOwnSessionAsync(DbConnection connection, CancellationToken cancel)
    {
        await Sql.ExecuteAsync(
            connection,
            $"SET SESSION autocommit = 1, sql_mode = 'STRICT_ALL_TABLES', sql_select_limit = {NoLimit}; "
            + "SET SESSION TRANSACTION READ WRITE",
            cancel).ConfigureAwait(false);
        await AwaitBacklogAsync(connection, cancel).ConfigureAwait(false);
    }

    /// <summary>
    /// With EVENTUAL, a member of a replication group can answer before it has applied what another one has committed.
    /// This waits for that backlog, and makes the session's later transactions wait after a failover.
    /// </summary>
    internal static async Task AwaitBacklogAsync(DbConnection connection, CancellationToken cancel)
    {
        try
        {
            await (IsMariaDb(connection)
                ? Task.CompletedTask
                : Sql.ExecuteAsync(connection, $"{AwaitBacklog}; {HoldAtFailover}", cancel)).ConfigureAwait(false);
        }
        catch (DbException e) when (DriverTraits.NumberOf(e) is UnknownVariable or InTransaction)
        {
            // This server has no Group Replication, or the session's transaction has begun already.
        }
    }

    internal override StandbySql StandbysOf(TimeProvider time) => new MySqlPositions(time);

    /// <summary>
    /// A session goes on waiting for the semi-synchronous replica after its client has closed the connection. So it is
    /// enough to wait for the XA COMMIT statements that are running now.
    /// </summary>
    internal override async Task AwaitStandbysAsync(DbConnection connection, CancellationToken cancel)
    {
        HashSet<(long Id, string Statement)> waiting =
            [.. await CommittingAsync(connection, cancel).ConfigureAwait(false)];
        for (int checks = 0; waiting.Count > 0; checks++)
        {
            if (checks == ReplicaChecksMax)
            {
                throw new ExplainedException(
                    RefusalCode.RetryLater, "An XA COMMIT is still waiting, probably for a semi-synchronous replica.");
            }

            await Task.Delay(ReplicaPause, TimeProvider.System, cancel).ConfigureAwait(false);
            waiting.IntersectWith(await CommittingAsync(connection, cancel).ConfigureAwait(false));
        }
    }

    /// <summary>The session's variable does not show the level of a SET TRANSACTION.</summary>
    internal override async Task<IsolationLevel> EffectiveLevelAsync(
        DbConnection connection, IsolationLevel begunWith, CancellationToken cancel)
    {
        string query = $"SELECT @@{(IsMariaDb(connection) ? "tx_isolation" : "transaction_isolation")} LIMIT 1";
        return begunWith != IsolationLevel.Unspecified ? begunWith
            : await Sql.ScalarAsync(connection, query, cancel).ConfigureAwait(false) switch
            {
                "SERIALIZABLE" => IsolationLevel.Serializable,
                "REPEATABLE-READ" => IsolationLevel.RepeatableRead,
                "READ-COMMITTED" => IsolationLevel.ReadCommitted,
                _ => IsolationLevel.ReadUncommitted,
            };
    }

    /// <summary>MariaDB's max_statement_time would end the wait for a replica, and report success.</summary>
    internal static string Unlimited(DbConnection connection, string statement) =>
        IsMariaDb(connection) ? $"SET STATEMENT max_statement_time=0 FOR {statement}" : statement;

    private static Task<List<(long Id, string Statement)>> CommittingAsync(
        DbConnection connection, CancellationToken cancel) =>
        Sql.RowsAsync(connection, Committing, static row => (row.Number(0), row.Text(1)), cancel);
}
