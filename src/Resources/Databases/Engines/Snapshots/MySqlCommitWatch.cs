using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Reads the server's counters. A transaction that no scan has seen has raised both. The application's transactions
/// rarely do: in a pause, those over one database are not prepared, and the others do not commit.
/// </summary>
internal sealed class MySqlCommitWatch : CommitWatch
{
    private const string Prepares = "Com_xa_prepare", Commits = "Com_xa_commit";
    private const string Counters = $"SHOW GLOBAL STATUS WHERE Variable_name IN ('{Prepares}', '{Commits}')";

    /// <summary>A statement is counted when it begins. The pattern does not match this query's own text.</summary>
    private const string Preparing =
        "SELECT id FROM information_schema.processlist WHERE info LIKE CONCAT('%XA ', 'PREPARE%') LIMIT 1";

    private Dictionary<string, string> _before = [];
    private bool _wasPreparing;

    public override bool NeedsPause => true;

    public override async Task BeginAsync(DbConnection connection)
    {
        _before = await CountAsync(connection).ConfigureAwait(false);
        _wasPreparing = await Sql.ScalarAsync(connection, Preparing, default).ConfigureAwait(false) is not null;
    }

    public override async Task<string[]> EndAsync(DbConnection connection, IReadOnlySet<string> paused)
    {
        Dictionary<string, string> now = await CountAsync(connection).ConfigureAwait(false);
        bool IsSame(string counter) => now.GetValueOrDefault(counter, "missing") == _before.GetValueOrDefault(counter);
        return IsSame(Commits) || (IsSame(Prepares) && !_wasPreparing)
            || (await MySqlDialect.MayLoseOnePhaseAsync(connection).ConfigureAwait(false)
                && await Sql.ScalarAsync(connection, OtherClients(paused), default).ConfigureAwait(false) is null)
                ? []
                : [Anyone];
    }

    /// <summary>
    /// MariaDB with a binary log also prepares the transactions over one database. This finds a user and host that have
    /// been active during the pause, and have no session of the application.
    /// </summary>
    private static string OtherClients(IReadOnlySet<string> paused) =>
        "SELECT 1 FROM information_schema.processlist WHERE db = DATABASE() "
        + "GROUP BY user, SUBSTRING_INDEX(host, ':', 1) HAVING MAX(command <> 'Sleep' OR time <= 1) AND NOT MAX(0"
        + string.Concat(paused.Where(tag => tag.All(char.IsAsciiHexDigit))
            .Select(tag => $" OR IS_USED_LOCK(CONCAT('ccr1/{tag}/', id)) IS NOT NULL"))
        + ") LIMIT 1";

    private static async Task<Dictionary<string, string>> CountAsync(DbConnection connection) =>
        (await Sql.RowsAsync(connection, Counters, row => (row.Text(0), row.Text(1)), default).ConfigureAwait(false))
        .ToDictionary();
}
