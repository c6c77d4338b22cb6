using System.Data.Common;
using System.Text.RegularExpressions;
using Ccr.Protocol;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// PostgreSQL does not count prepared transactions, so this looks for the sessions of other programs that use Ccr. They
/// have a tag (ADR 0021), or their manager has a session on the server (ADR 0019).
/// </summary>
internal sealed partial class PostgreSqlCommitWatch : CommitWatch
{
    /// <summary>The state of another role's session is hidden, so it counts as active.</summary>
    private const string Sessions = """
        SELECT DISTINCT a.application_name, a.usename::text, u.usesuper,
            lpad(to_hex(l.classid::bigint), 8, '0') || lpad(to_hex(l.objid::bigint), 8, '0'),
            a.datname = current_database() AND coalesce(a.state <> 'idle' OR a.state_change >= now(), true)
        FROM pg_catalog.pg_stat_activity a JOIN pg_catalog.pg_user u ON u.usesysid = a.usesysid
        LEFT JOIN pg_catalog.pg_locks l
            ON l.pid = a.pid AND l.locktype = 'advisory' AND l.objsubid = 1 AND l.mode = 'ShareLock'
            AND a.application_name NOT LIKE 'ccr-manager %'
        WHERE a.application_name <> 'ccrctl' AND a.datname IS NOT NULL
        """;

    private const string Manager = "ccr-manager ";

    public override bool NeedsPause => false;

    public override async Task<string[]> EndAsync(DbConnection connection, IReadOnlySet<string> paused)
    {
        List<Session> sessions = await Sql.RowsAsync(connection, Sessions, Session.Read, default).ConfigureAwait(false);
        Session[] active = [.. sessions.Where(one => one.IsActiveHere)];

        // A manager can finish only the branches of its own role, unless it is a superuser.
        IEnumerable<string> untagged =
            from manager in sessions
            where manager.Tag == "" && manager.Name.StartsWith(Manager, StringComparison.Ordinal)
                && active.Any(one => one.Tag == "" && (manager.IsSuperuser || one.Role == manager.Role))
            select $"the manager {Printable.Clause(manager.Name[Manager.Length..])}";
        return [.. active.Where(one => one.Tag != "" && !paused.Contains(one.Tag))
            .Select(one => $"the process whose sessions have the tag {one.Tag}").Union(untagged)];
    }

    [GeneratedRegex(@"^ccr(?:-manager \S+)? ([0-9a-f]{16})$")]
    private static partial Regex TaggedName();

    private sealed record Session(string Name, string Role, bool IsSuperuser, string Tag, bool IsActiveHere)
    {
        public static Session Read(DbDataReader row) => new(
            row.Text(0), row.Text(1), row.Number(2) != 0,
            TaggedName().Match(row.Text(0)) is { Success: true } named ? named.Groups[1].Value : row.Text(3),
            row.Number(4) != 0);
    }
}
