using System.Globalization;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>Distinguishes a clean switchover of the store from a failover (ADR 0030).</summary>
internal static class PostgreSqlSwitchover
{
    private const string Timeline = "SELECT left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8)";

    /// <summary>Returns the server's timeline, or 0 if the server rejects the WAL functions.</summary>
    public static long TimelineOf(Func<string, string> query) =>
        long.TryParse(query(Timeline), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long number)
            ? number
            : 0;

    public static bool FollowsShutdown(long timeline, Func<string, string> query) =>
        query(PostgreSqlShutdown.MayRead) == "true"
        && PostgreSqlShutdown.Parse(query(PostgreSqlShutdown.LastReplayed))?.Timeline == timeline;
}
