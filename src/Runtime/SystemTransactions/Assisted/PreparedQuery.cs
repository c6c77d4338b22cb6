using System.Data;
using System.Data.Common;
using System.Globalization;
using Ccr.Databases.Contracts.Standbys;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Queries one database for prepared branches, over a connection of its own. In a deciding database it also writes the
/// decisions (ADR 0012). Not thread-safe.
/// </summary>
internal sealed partial class PreparedQuery(XaDatabase database, TimeProvider time) : IDisposable
{
    private const int GuidLength = 36;

    // This uses the function pg_prepared_xact(), because the view adds joins. The database's OID is looked up each
    // time. Behind a pooler, the next query may go to another server, where the database has another OID.
    private const string Prepared = """
        SELECT gid, transaction, ownerid FROM pg_prepared_xact()
        WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
        """;

    private const string ListQuery = $"""
        SELECT gid, transaction::text, (SELECT pg_snapshot_xmax(pg_current_snapshot())::text),
            pg_postmaster_start_time(), {PostgreSqlStandbys.Names} <> '',
            NULLIF(pg_get_userbyid(ownerid), current_user)::text, {PostgreSqlStandbys.Senders}
        FROM ({Prepared}) prepared
        """;

    // The server's start time is NULL on a standby. A standby does not report its timeline, and a promotion changes the
    // timeline without a restart.
    private const string Open = """
        SELECT x::text, pg_xact_status(x), NULL FROM unnest($1::text::xid8[]) x
        WHERE pg_xact_status(x) IS DISTINCT FROM 'committed'
        UNION ALL
        SELECT NULL, NULL, CASE WHEN NOT pg_is_in_recovery() THEN pg_postmaster_start_time() END
        """;

    /// <summary>A connection that was used within this time is assumed to be alive.</summary>
    private static readonly TimeSpan AssumeAliveFor = TimeSpan.FromSeconds(1);

    private DbConnection? _connection;
    private DbCommand? _listCommand;
    private Task<DbDataReader>? _response;
    private long _usedAt;
    private long _serverStart;
    private bool _needsStandbys;
    private string? _senders;
    private StandbyWatch.Wait _wait;

    /// <summary>The database's name.</summary>
    public string Database => database.Name;

    /// <summary>Sends the query early, so that <see cref="Ask"/> finds its result ready or in flight.</summary>
    public void AskAhead()
    {
        if (_listCommand is not null && IsAssumedAlive)
        {
            _response = _listCommand.ExecuteReaderAsync();
        }
    }

    /// <summary>
    /// Lists the prepared branches, with one query for a whole round. The driver's exceptions are passed on.
    /// </summary>
    /// <param name="round">The votes that receive the result.</param>
    public void Ask(AssistedRound round)
    {
        RunWithRetry(() => Read(
            _response is null ? (_listCommand ??= CreateCommand(ListQuery)).ExecuteReader() : TakeResponse(),
            round, []));
        AwaitStandbys();
        AwaitOtherStandbys(round);
        RecordTimeline(round);
    }

    /// <summary>
    /// Checks transactions that should be committed. Returns those that are not, with their status, and the timeline
    /// for which this holds. The driver's exceptions are passed on.
    /// </summary>
    public (Dictionary<ulong, TransactionFate> Open, int Timeline) FindOpen(IEnumerable<ulong> numbers)
    {
        Dictionary<ulong, TransactionFate> open = [];
        RunWithRetry(() =>
        {
            using DbCommand command = Sql.CommandOf(_connection!, Open, [new("", $"{{{string.Join(',', numbers)}}}")]);
            using DbDataReader rows = command.ExecuteReader();
            while (rows.Read())
            {
                if (rows.IsDBNull(0))
                {
                    _serverStart = PostgreSqlDialect.LifeOf(rows, 2);
                }
                else
                {
                    open[ulong.Parse(rows.GetString(0), CultureInfo.InvariantCulture)] =
                        PostgreSqlDialect.FateOf(rows.IsDBNull(1) ? null : rows.GetString(1));
                }
            }
        });
        return (open, TimelineNow());
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _listCommand?.Dispose();
        _proposal?.Dispose();
        _connection?.Dispose();
        _listCommand = _proposal = null;
        _connection = null;
        _response = null;
    }

    /// <summary>
    /// Runs a query, and retries it once on a new connection, because the connection may have been lost since its last
    /// use.
    /// </summary>
    private void RunWithRetry(Action query, bool mayRetry = true)
    {
        try
        {
            Connect();
            query();
        }
        catch (Exception e) when (!mayRetry || XaDialect.IsOfDriver(e))
        {
            Dispose();
            if (!mayRetry)
            {
                throw;
            }

            RunWithRetry(query, mayRetry: false);
        }
    }

    /// <summary>
    /// A driver cancels its PREPARE at its timeout, and reports success. The branches that were found count only when
    /// the synchronous standbys have them.
    /// </summary>
    private void AwaitStandbys()
    {
        if (_needsStandbys)
        {
            Blocking.Run(PostgreSqlStandbys.AwaitAsync(_connection!, CancellationToken.None, blocks: true));
        }
    }

    /// <summary>Waits for the standbys that the server does not wait for, if it has shown a branch.</summary>
    private void AwaitOtherStandbys(AssistedRound round)
    {
        Stamp? before = _senders is null ? null : database.Proofs?.Begin();
        Replication replication = Blocking.Run(_wait.EndAsync(_connection!, _senders, CancellationToken.None));
        if (database.Proofs is { } proofs)
        {
            replication = Blocking.Run(proofs.EndAsync(_connection!, replication, before, partners: null));
        }

        foreach (AssistedVote vote in round.Votes.Where(one => one.Found[Database].Count > 0))
        {
            vote.Replications[database] = replication;
        }
    }

    private bool IsAssumedAlive =>
        _connection is { State: ConnectionState.Open } && time.GetElapsedTime(_usedAt) <= AssumeAliveFor;

    private void Connect()
    {
        if (_connection is not { State: ConnectionState.Open })
        {
            Dispose();

            // The transactions that fill the pool may be waiting for this query.
            _connection = database.Pool.IsFull
                ? Blocking.Run(database.Pool.Driver.OpenUnpooledAsync(default))
                : database.Source.OpenConnection();
        }
    }

    private DbDataReader TakeResponse()
    {
        Task<DbDataReader> response = _response!;
        _response = null;
        return Blocking.Run(new ValueTask<DbDataReader>(response));
    }

    /// <summary>
    /// Gives each vote the timeline on which its branches were found. Do not call this in a transaction, because it
    /// queries the server once after each server start.
    /// </summary>
    private void RecordTimeline(AssistedRound round)
    {
        int timeline = TimelineNow();
        foreach (AssistedVote vote in round.Votes)
        {
            vote.Timelines[Database] = timeline;
        }
    }

    /// <summary>The timeline of the server that responded last, or 0 if it is not known.</summary>
    private int TimelineNow() =>
        Blocking.Run(database.TimelineAsync(_connection!, _serverStart, CancellationToken.None));

    private void Read(DbDataReader response, AssistedRound round, HashSet<string> decided)
    {
        round.Forget(Database);
        (_serverStart, _needsStandbys, _senders, _wait) = (0, false, null, database.Standbys?.Begin() ?? default);
        using (DbDataReader rows = response)
        {
            while (rows.Read())
            {
                if (rows.IsDBNull(0))
                {
                    decided.Add(rows.GetString(2));
                }
                else
                {
                    Found(rows, round);
                }
            }

            rows.NextResult(); // an error of the statement arrives after its rows
        }

        _usedAt = time.GetTimestamp();
    }

    private void Found(DbDataReader row, AssistedRound round)
    {
        string gid = row.GetString(0);
        if (gid.Length > GuidLength && round.Find(gid[..GuidLength]) is { } vote)
        {
            vote.Found[Database].Add(PostgreSqlDialect.Widen(
                uint.Parse(row.GetString(1), CultureInfo.InvariantCulture),
                ulong.Parse(row.GetString(2), CultureInfo.InvariantCulture)));
            _serverStart = _serverStart != 0 ? _serverStart : PostgreSqlDialect.LifeOf(row, 3);
            (_needsStandbys, _senders) = (row.GetBoolean(4), row.GetString(6));
            if (!row.IsDBNull(5))
            {
                vote.OfOtherRoles.Add(new RoleBranch(database, gid, row.GetString(5)));
            }
        }
    }

    /// <summary>
    /// Creates a command that is executed repeatedly, and prepares it if the session keeps prepared statements.
    /// </summary>
    private DbCommand CreateCommand(string text, params ReadOnlySpan<Parameter> parameters)
    {
        DbCommand command = Sql.CommandOf(_connection!, text, parameters);
        if (Blocking.Run(database.KeepsStatementsInAsync(_connection!, CancellationToken.None)))
        {
            command.Prepare();
        }

        return command;
    }
}
