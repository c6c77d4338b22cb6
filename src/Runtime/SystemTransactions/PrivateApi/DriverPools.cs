using System.Collections;
using System.Data.Common;
using Ccr.Client;

namespace Ccr.SystemTransactions;

/// <summary>
/// Finds out whether the connection of a span enlists in transactions, where the span does not show its connection
/// string. The drivers have no public list of their pools. The answer is null if the connection cannot be identified.
/// </summary>
internal static class DriverPools
{
    /// <summary>
    /// Several data sources can have one name, and a source without a pool does not list its sessions. So all sources
    /// that may have this session must agree.
    /// </summary>
    public static bool? NpgsqlEnlists(string sourceName, int backend)
    {
        object? reporters = NpgsqlNames.Reporters.StaticValueIn(NpgsqlNames.Reporters.LoadType());
        ILookup<bool?, bool> byHasSession = CopyOf(reporters)
            .Select(NpgsqlNames.ReportedSource.ValueOf).OfType<DbDataSource>()
            .Where(source => sourceName.Equals(NpgsqlNames.SourceName.ValueOf(source)))
            .ToLookup(HasSession, source => !StockScopes.TurnsEnlistingOff(source.ConnectionString));
        return byHasSession[byHasSession.Contains(true) ? true : null].Distinct().ToArray() is [bool all] ? all : null;

        bool? HasSession(DbDataSource source) => (NpgsqlNames.PooledSessions.ValueOf(source) as object?[])?.Any(
            session => backend.Equals(NpgsqlNames.Backend.ValueOf(session)));
    }

    /// <summary>
    /// Each session starts its spans with a collection of tags of its own, which identifies it. A session without a
    /// pool is listed nowhere.
    /// </summary>
    public static bool? MySqlEnlists(object? initialTags)
    {
        object? pool = CopyOf(MySqlNames.AllPools.StaticValueIn(MySqlNames.AllPools.LoadType())).FirstOrDefault(
            one => CopyOf(MySqlNames.LeasedSessions.ValueOf(one)).Any(
                session => MySqlNames.SpanTags.ValueOf(session) is { } tags && tags == initialTags));
        return MySqlNames.AutoEnlist.ValueOf(MySqlNames.PoolSettings.ValueOf(pool)) as bool?;
    }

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
