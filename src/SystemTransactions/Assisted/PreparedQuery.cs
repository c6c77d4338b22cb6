using System.Data;
using System.Data.Common;
using System.Globalization;
using Ccr.Resources.Xa;

namespace Ccr.SystemTransactions;

/// <summary>
/// Queries one database for prepared branches, over a connection of its own. In a deciding database it also writes the
/// decisions (ADR 0012). Not thread-safe.
/// </summary>
internal sealed partial class PreparedQuery(XaDatabase database, TimeProvider time) : IDisposable
{
    private const int GuidLetters = 36;

    // This uses the function pg_prepared_xact(), because the view adds joins. The database's OID is looked up each
    // time. Behind a pooler, the next query may go to another server, where the database has another OID.
    private const string Prepared = """
        SELECT gid, transaction, ownerid FROM pg_prepared_xact()
        WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
        """;

    private const string Question = $"""
        SELECT gid, transaction::text, (SELECT pg_snapshot_xmax(pg_current_snapshot())::text),
            pg_postmaster_start_time(), {PostgreSqlStandbys.Names} <> '',
            NULLIF(pg_get_userbyid(ownerid), current_user)::text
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
    private static readonly TimeSpan Trusted = TimeSpan.FromSeconds(1);

    private DbConnection? _connection;
    private DbCommand? _question;
    private Task<DbDataReader>? _answer;
    private long _usedAt;
    private long _life;
    private bool _needsStandbys;

    /// <summary>The database's name.</summary>
    public string Database => database.Name;

    /// <summary>Sends the query early, so that <see cref="Ask"/> finds its result ready or in flight.</summary>
    public void AskAhead()
    {
        if (_question is not null && IsTrusted)
        {
            _answer = _question.ExecuteReaderAsync();
        }
    }

    /// <summary>
    /// Lists the prepared branches, with one query for a whole round. The driver's exceptions are passed on.
    /// </summary>
    /// <param name="round">The votes that receive the result.</param>
    public void Ask(AssistedRound round)
    {
        OnceMore(() => Read(
            _answer is null ? (_question ??= Make(Question)).ExecuteReader() : TakeAnswer(), round, []));
        AwaitStandbys();
        TellTimeline(round);
    }

    /// <summary>
    /// Checks transactions that should be committed. Returns those that are not, with their status, and the timeline
    /// for which this holds. The driver's exceptions are passed on.
    /// </summary>
    public (Dictionary<ulong, TransactionFate> Open, int Timeline) FindOpen(IEnumerable<ulong> numbers)
    {
        Dictionary<ulong, TransactionFate> open = [];
        OnceMore(() =>
        {
            using DbCommand command = Sql.CommandOf(_connection!, Open, [new("", $"{{{string.Join(',', numbers)}}}")]);
            using DbDataReader rows = command.ExecuteReader();
            while (rows.Read())
            {
                if (rows.IsDBNull(0))
                {
                    _life = PostgreSqlDialect.LifeOf(rows, 2);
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
        _question?.Dispose();
        _proposal?.Dispose();
        _connection?.Dispose();
        _question = _proposal = null;
        _connection = null;
        _answer = null;
    }

    /// <summary>
    /// Runs a query, and retries it once on a new connection, because the connection may have been lost since its last
    /// use.
    /// </summary>
    private void OnceMore(Action ask, bool mayRetry = true)
    {
        try
        {
            Connect();
            ask();
        }
        catch (Exception e) when (!mayRetry || XaDialect.IsOfDriver(e))
        {
            Dispose();
            if (!mayRetry)
            {
                throw;
            }

            OnceMore(ask, mayRetry: false);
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

    private bool IsTrusted =>
        _connection is { State: ConnectionState.Open } && time.GetElapsedTime(_usedAt) <= Trusted;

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

    private DbDataReader TakeAnswer()
    {
        Task<DbDataReader> answer = _answer!;
        _answer = null;
        return Blocking.Run(new ValueTask<DbDataReader>(answer));
    }

    /// <summary>
    /// Gives each vote the timeline on which its branches were found. Do not call this in a transaction, because it
    /// queries the server once after each server start.
    /// </summary>
    private void TellTimeline(AssistedRound round)
    {
        int timeline = TimelineNow();
        foreach (AssistedVote vote in round.Votes)
        {
            vote.Timelines[Database] = timeline;
        }
    }

    /// <summary>The timeline of the server that responded last, or 0 if it is not known.</summary>
    private int TimelineNow() =>
        Blocking.Run(database.TimelineAsync(_connection!, _life, CancellationToken.None));

    private void Read(DbDataReader answer, AssistedRound round, HashSet<string> decided)
    {
        round.Forget(Database);
        (_life, _needsStandbys) = (0, false);
        using (DbDataReader rows = answer)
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
        if (gid.Length > GuidLetters && round.Find(gid[..GuidLetters]) is { } vote)
        {
            vote.Found[Database].Add(PostgreSqlDialect.Widen(
                uint.Parse(row.GetString(1), CultureInfo.InvariantCulture),
                ulong.Parse(row.GetString(2), CultureInfo.InvariantCulture)));
            _life = _life != 0 ? _life : PostgreSqlDialect.LifeOf(row, 3);
            _needsStandbys = row.GetBoolean(4);
            if (!row.IsDBNull(5))
            {
                vote.OfOtherRoles.Add(new RoleBranch(database, gid, row.GetString(5)));
            }
        }
    }

    /// <summary>
    /// Creates a command that is executed repeatedly, and prepares it if the session keeps prepared statements.
    /// </summary>
    private DbCommand Make(string text, params ReadOnlySpan<Parameter> parameters)
    {
        DbCommand command = Sql.CommandOf(_connection!, text, parameters);
        if (Blocking.Run(database.KeepsStatementsInAsync(_connection!, CancellationToken.None)))
        {
            command.Prepare();
        }

        return command;
    }
}
