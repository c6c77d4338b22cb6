using Ccr.Resources.Xa;

namespace Ccr.Ccrctl.Backups;

/// <summary>Checks that the servers have room for a backup, before it takes their connections.</summary>
internal static class ConnectionBudget
{
    private const int DumpsAtOnce = 8;

    /// <summary>The connections that this role can still get, with the one that asks.</summary>
    private const string Free = """
        SELECT 1 + least(
            current_setting('max_connections')::int - (SELECT count(*) FROM sessions) - CASE WHEN rolsuper THEN 0
                ELSE current_setting('superuser_reserved_connections')::int
                    + coalesce(current_setting('reserved_connections', true)::int, 0) END,
            CASE WHEN rolconnlimit >= 0 AND NOT rolsuper
                THEN rolconnlimit - (SELECT count(*) FROM sessions WHERE usesysid = r.oid) END)
        FROM pg_catalog.pg_roles r WHERE rolname = session_user
        """;

    private const string Sessions = """
        WITH sessions AS (SELECT usesysid FROM pg_catalog.pg_stat_activity WHERE datid IS NOT NULL
            AND usesysid IS NOT NULL AND coalesce(backend_type, 'client backend') = 'client backend')
        """;

    /// <summary>Returns how many dumps may run at once. They take at most half of what the snapshot leaves.</summary>
    public static async Task<int> DumpsAtOnceAsync(BackupMember[] members, CancellationToken cancel)
    {
        long dumps = DumpsAtOnce;
        foreach (BackupMember[] same in members.Where(one => one.IsPostgreSql).GroupBy(one => one.Server)
            .Select(server => server.ToArray()))
        {
            // Each database has a session for its snapshot, and one for the locks on Ccr's tables.
            int needed = same.Length + same.Count(one => one.Tables.Length > 0) + 1;
            long free = (long)(await same[0].VisitAsync(
                connection => Sql.ScalarAsync(connection, $"{Sessions} {Free}", cancel), cancel))!;
            dumps = free >= needed ? Math.Clamp((free - same.Length) / 2, 1, dumps) : throw new CommandFailedException(
                ExitCodes.Refused,
                $"No backup was made. It needs {needed} connections to the server of {same[0].Name}, and {free} are "
                + "free. Raise max_connections or the role's limit, or name fewer tenants.");
        }

        return (int)dumps;
    }
}
