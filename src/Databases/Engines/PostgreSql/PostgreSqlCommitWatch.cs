using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// PostgreSQL does not count prepared transactions, so there are two other proofs. Either no session of an unknown
/// program has begun or ended a transaction in the database, or no writing transaction has ended on the whole server.
/// </summary>
internal sealed class PostgreSqlCommitWatch : CommitWatch
{
    /// <summary>A query whose result changes whenever a transaction with an ID ends.</summary>
    private const string Transactions = "SELECT pg_catalog.pg_current_snapshot()::text";

    private Sessions _sessions = Sessions.Unknown;
    private object? _transactions;
    private bool _wereSessionsQuiet = true;

    /// <summary>
    /// The proof by transaction IDs lengthens the pause, so it is skipped while the proof by sessions is likely to
    /// succeed.
    /// </summary>
    public override bool NeedsPause => !_wereSessionsQuiet || _sessions is not { Others: "" };

    public override async Task BeforePauseAsync(DbConnection connection, IReadOnlySet<string> paused) =>
        (IsQuiet, _sessions) = (false, await Sessions.ReadAsync(connection, paused).ConfigureAwait(false));

    public override async Task BeginAsync(DbConnection connection, IReadOnlySet<string> paused) =>
        _transactions = await Sql.ScalarAsync(connection, Transactions, default).ConfigureAwait(false);

    public override async Task EndAsync(DbConnection connection, IReadOnlySet<string> paused) =>
        IsQuiet = _transactions!.Equals(await Sql.ScalarAsync(connection, Transactions, default).ConfigureAwait(false));

    public override async Task AfterPauseAsync(DbConnection connection, IReadOnlySet<string> paused)
    {
        _wereSessionsQuiet = _sessions != Sessions.Unknown
            && _sessions == await Sessions.ReadAsync(connection, paused).ConfigureAwait(false);
        IsQuiet |= _wereSessionsQuiet;
    }

    /// <param name="Others">Each session of an unknown program, with the time of its last transaction.</param>
    /// <param name="Count">
    /// The number of all sessions so far. It reveals a session that has connected and left again.
    /// </param>
    private sealed record Sessions(string Others, long Count)
    {
        /// <summary>Earlier versions publish the count with a delay.</summary>
        private const int FirstVersion = 15;

        /// <summary>The times of another role's session are hidden, unless the user has pg_read_all_stats.</summary>
        private const string Hidden = "hidden";

        public static Sessions Unknown { get; } = new(Hidden, 0);

        public static async Task<Sessions> ReadAsync(DbConnection connection, IReadOnlySet<string> paused)
        {
            if (PostgreSqlSnapshots.VersionOf(connection) < FirstVersion)
            {
                return Unknown;
            }

            Sessions read = (await Sql.RowsAsync(
                connection, Query(paused), row => new Sessions(row.Text(0), row.Number(1)), default)
                .ConfigureAwait(false))[0];
            return read.Others.Contains(Hidden, StringComparison.Ordinal) ? Unknown : read;
        }

        /// <summary>The server reads the count after the sessions, and the last column drops its cache.</summary>
        private static string Query(IReadOnlySet<string> paused)
        {
            string tags = $"'{string.Join("', '", paused.DefaultIfEmpty("none"))}'";
            return $"""
                SELECT coalesce(string_agg(
                        pid || ' ' || coalesce(coalesce(xact_start, state_change)::text, '{Hidden}'), ',' ORDER BY pid
                    ), ''),
                    pg_catalog.pg_stat_get_db_sessions(
                        (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())),
                    pg_catalog.pg_stat_clear_snapshot()::text
                FROM pg_catalog.pg_stat_activity
                WHERE datname = current_database() AND usesysid IS NOT NULL AND pid <> pg_backend_pid()
                    AND coalesce(backend_type, 'client backend') = 'client backend'
                    AND {PostgreSqlDialect.SessionTag} NOT IN ({tags})
                    AND pid NOT IN ({PostgreSqlDialect.TaggedBackends(tags)})
                """;
        }
    }
}
