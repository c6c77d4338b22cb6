using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// Chooses the statements that insert a decision. The session's settings must not weaken its commit. Most of that check
/// concerns synchronous standbys, and costs more to parse and plan than the insertion. So each decision also reads
/// whether the server has any, and the next one leaves that part out if it has none.
/// </summary>
internal sealed class DecidingServer
{
    private const string Savepoint = $"SAVEPOINT {DecisionTable.Savepoint}";
    private const string ShowStandbys = "SHOW synchronous_standby_names";

    /// <summary>Without standbys, every level but "off" has the same effect: it flushes the local WAL.</summary>
    private const string Flush = "SET LOCAL synchronous_commit = on";

    private const string ShortHead = "INSERT INTO ccr.decisions (action, committed) VALUES ('", ShortTail = "', true)";
    private const string FullHead = "INSERT INTO ccr.decisions (action, committed, forced) VALUES ('";
    private const string FullTail = $"', true, {PostgreSqlStandbys.Forced})";

    private volatile bool _hasNoStandbys;

    /// <summary>The row of one decision and its COMMIT, in one round trip.</summary>
    internal sealed class Commit(DecidingServer server, DbConnection connection, Guid action)
    {
        private readonly bool _isShort = server._hasNoStandbys;
        private NpgsqlSession? _direct;
        private bool _hasStandbys = true;

        public ValueTask RunAsync(CancellationToken cancel)
        {
            string key = action.ToString();
            if ((_direct = NpgsqlSession.Of(connection)) is null)
            {
                DbBatch batch = _isShort
                    ? Sql.BatchOf(connection, Savepoint, Flush, ShowStandbys, ShortHead + key + ShortTail, "COMMIT")
                    : Sql.BatchOf(connection, Savepoint, ShowStandbys, FullHead + key + FullTail, "COMMIT");
                return new(RunAsync(batch, cancel));
            }

            SimpleQueries query = _isShort
                ? SimpleQueries.Of($"{Savepoint};{Flush};{ShowStandbys};{ShortHead}", key, $"{ShortTail};COMMIT")
                : SimpleQueries.Of($"{Savepoint};{ShowStandbys};{FullHead}", key, $"{FullTail};COMMIT");
            return _direct.CommitAsync(connection, query, blocks: false, cancel);
        }

        /// <summary>
        /// Call it also after a failure, which a new standby may have caused. True if the server may just have got
        /// standbys, so that the commit may not have waited for them as the session's settings say.
        /// </summary>
        public bool Finish()
        {
            _hasStandbys = _direct is null ? _hasStandbys : _direct.Values is not [""];
            server._hasNoStandbys = !_hasStandbys;
            return _isShort && _hasStandbys;
        }

        private Task RunAsync(DbBatch batch, CancellationToken cancel) =>
            Sql.CommitAsync(connection, batch, () => ExecuteAsync(batch), cancel);

        private async Task ExecuteAsync(DbBatch batch)
        {
            DbDataReader reader = await batch.ExecuteReaderAsync(CancellationToken.None).ConfigureAwait(false);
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
        }
    }
}
