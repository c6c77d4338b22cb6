using System.Collections;
using System.Data.Common;
using Ccr.Client;

namespace Ccr.SystemTransactions;

/// <summary>
/// Finds out whether the connection of a span has turned enlistment off, where the span does not show its connection
/// string. The drivers have no public list of their pools. The answer is false if the connection cannot be identified.
/// </summary>
internal static class DriverPools
{
    /// <summary>
    /// Several data sources can have one name, and a source without a pool does not list its sessions. So every source
    /// that may have this session must opt out.
    /// </summary>
    public static bool NpgsqlOptsOut(string sourceName, int backend)
    {
        DbDataSource[] sources =
        [
            .. from reporter in CopyOf(NpgsqlNames.Reporters.StaticValueIn(NpgsqlNames.Reporters.LoadType()))
               let source = NpgsqlNames.ReportedSource.ValueOf(reporter) as DbDataSource
               where sourceName.Equals(NpgsqlNames.SourceName.ValueOf(source))
               where NpgsqlNames.PooledSessions.ValueOf(source) is not object?[] sessions
                   || sessions.Any(session => backend.Equals(NpgsqlNames.Backend.ValueOf(session)))
               select source,
        ];
        return sources.Length > 0 && sources.All(source => StockScopes.TurnsEnlistingOff(source.ConnectionString));
    }

    /// <summary>
    /// Each session starts its spans with a collection of tags of its own, which identifies it. A session without a
    /// pool is listed nowhere.
    /// </summary>
    public static bool MySqlOptsOut(object? initialTags) => initialTags is not null
        && CopyOf(MySqlNames.AllPools.StaticValueIn(MySqlNames.AllPools.LoadType()))
            .Where(pool => MySqlNames.AutoEnlist.ValueOf(MySqlNames.PoolSettings.ValueOf(pool)) is false)
            .SelectMany(pool => CopyOf(MySqlNames.LeasedSessions.ValueOf(pool)))
            .Any(session => MySqlNames.SpanTags.ValueOf(session) == initialTags);

    /// <summary>The items of a list, or the values of a dictionary. The drivers lock the collection itself.</summary>
    private static object[] CopyOf(object? shared)
    {
        if (shared is not ICollection items)
        {
            return [];
        }

        lock (items)
        {
            return [.. ((items as IDictionary)?.Values ?? items).Cast<object>()];
        }
    }
}
