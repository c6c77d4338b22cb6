using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Reads the server's counters of XA PREPARE and XA COMMIT. A transaction that no scan has seen has raised both. The
/// application's transactions rarely raise both during a pause: those over one database are not prepared, and the
/// others do not commit. But MariaDB with a binary log also prepares those over one database. There, a second proof is
/// that no session of an unknown program has sent a statement.
/// </summary>
internal sealed class MySqlCommitWatch : CommitWatch
{
    private const string Prepares = "Com_xa_prepare", Commits = "Com_xa_commit";
    private const string Connections = "Connections", Connected = "Threads_connected";

    private const string Counters =
        $"SHOW GLOBAL STATUS WHERE Variable_name IN ('{Prepares}', '{Commits}', '{Connections}', '{Connected}')";

    /// <summary>
    /// Finds a running XA PREPARE, because the server counts a statement when it begins. The pattern does not match
    /// this query's own text.
    /// </summary>
    private const string Preparing =
        "SELECT id FROM information_schema.processlist WHERE info LIKE CONCAT('%XA ', 'PREPARE%') LIMIT 1";

    private Dictionary<string, string> _before = [];
    private bool _preparesAll, _wasPreparing;
    private List<Session> _sessions = [];

    public override async Task BeforePauseAsync(DbConnection connection, IReadOnlySet<string> paused) =>
        (IsQuiet, _preparesAll) = (false, await MySqlDialect.MayLoseOnePhaseAsync(connection).ConfigureAwait(false));

    public override async Task BeginAsync(DbConnection connection, IReadOnlySet<string> paused)
    {
        _before = await CountAsync(connection).ConfigureAwait(false);
        _wasPreparing = await Sql.ScalarAsync(connection, Preparing, default).ConfigureAwait(false) is not null;
        _sessions = await SessionsAsync(connection, paused).ConfigureAwait(false);
    }

    public override async Task EndAsync(DbConnection connection, IReadOnlySet<string> paused)
    {
        List<Session> sessions = await SessionsAsync(connection, paused).ConfigureAwait(false);
        Dictionary<string, string> now = await CountAsync(connection).ConfigureAwait(false);
        bool IsSame(string counter) => now.GetValueOrDefault(counter, "missing") == _before.GetValueOrDefault(counter);

        // Without PROCESS, a user sees only its own sessions.
        bool seesAll = IsSame(Connections) && IsSame(Connected)
            && long.TryParse(now[Connected], out long connected) && sessions.Count >= connected;
        IsQuiet = IsSame(Commits) || (IsSame(Prepares) && !_wasPreparing) || (seesAll && AreOthersIdle(sessions));
    }

    private static async Task<Dictionary<string, string>> CountAsync(DbConnection connection) =>
        (await Sql.RowsAsync(connection, Counters, row => (row.Text(0), row.Text(1)), default).ConfigureAwait(false))
        .ToDictionary();

    /// <summary>A pool's reset removes a session's tag for a moment, so the tag of either reading counts.</summary>
    private bool AreOthersIdle(List<Session> now)
    {
        HashSet<long> paused = [.. _sessions.Concat(now).Where(one => one.IsPaused).Select(one => one.Id)];
        bool IsOther(Session one) => one.IsHere && !paused.Contains(one.Id);
        return now.Where(IsOther).ToHashSet().SetEquals(_sessions.Where(IsOther));
    }

    private async Task<List<Session>> SessionsAsync(DbConnection connection, IReadOnlySet<string> paused) =>
        !_preparesAll ? [] : await Sql.RowsAsync(
            connection,
            "SELECT id, query_id, db <=> DATABASE(), id = CONNECTION_ID()"
            + string.Concat(paused.Select(tag => $" OR IS_USED_LOCK(CONCAT('ccr1/{tag}/', id)) IS NOT NULL"))
            + " FROM information_schema.processlist LIMIT 100000",
            row => new Session(row.Number(0), row.Number(1), row.Number(2) != 0, row.Number(3) != 0), default)
            .ConfigureAwait(false);

    private sealed record Session(long Id, long LastStatement, bool IsHere, bool IsPaused);
}
