using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// Chooses the statement that inserts a decision. The session's settings must not weaken its commit. Most of that check
/// concerns synchronous standbys, and costs more to parse and plan than the insertion. So each decision also reads
/// whether the server has any, and the next one leaves that part out if it has none.
/// </summary>
internal sealed class DecidingServer
{
    private const string Savepoint = $"SAVEPOINT {DecisionTable.Savepoint}";
    private const string Returning = $"RETURNING {PostgreSqlStandbys.Names}";

    /// <summary>Without standbys, every level but "off" only flushes the local WAL.</summary>
    private const string Flushed = "CASE pg_catalog.current_setting('synchronous_commit') "
        + "WHEN 'off' THEN pg_catalog.set_config('synchronous_commit', 'on', true) END";

    private const string Head = "INSERT INTO ccr.decisions (action, committed, forced) VALUES ('";
    private const string ShortTail = $"', true, {Flushed}) {Returning}";
    private const string FullTail = $"', true, {PostgreSqlStandbys.Forced}) {Returning}";

    private volatile bool _hasNoStandbys;

    /// <summary>The row of one decision and its COMMIT, in one round trip.</summary>
    internal sealed class Commit(DecidingServer server, DbConnection connection, Guid action)
    {
        private readonly bool _isShort = server._hasNoStandbys;
        private DbBatch _batch = null!;
        private bool _hasStandbys = true;

        /// <summary>The server has just got standbys, and this commit may not have waited for them.</summary>
        public bool MayMissStandbys => _isShort && _hasStandbys;

        public Task RunAsync(CancellationToken cancel)
        {
            _batch = Sql.BatchOf(connection, Savepoint, $"{Head}{action}{(_isShort ? ShortTail : FullTail)}", "COMMIT");
            return Sql.CommitAsync(connection, _batch, ExecuteAsync, cancel);
        }

        private async Task ExecuteAsync()
        {
            DbDataReader reader = await _batch.ExecuteReaderAsync(CancellationToken.None).ConfigureAwait(false);
            await using (reader.ConfigureAwait(false))
            {
                do
                {
                    if (await reader.ReadAsync(CancellationToken.None).ConfigureAwait(false))
                    {
                        _hasStandbys = reader.GetString(0) != "";
                    }
                }
                while (await reader.NextResultAsync(CancellationToken.None).ConfigureAwait(false));
            }

            server._hasNoStandbys = !_hasStandbys;
        }
    }
}
