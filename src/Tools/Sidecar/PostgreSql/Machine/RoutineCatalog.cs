using System.Collections.Concurrent;
using System.Text.Json;
using Ccr.Resources.Xa;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>
/// The <see cref="RoutineSettings"/> of one database, for all its connections. A connection that finds them out of date
/// reads them in the session that it is in, because the sidecar's pool may have no other one free.
/// </summary>
internal sealed class RoutineCatalog(TimeProvider time)
{
    private const int KnownMax = 10_000;

    /// <summary>The rows as JSON, in pieces that are short enough to be inspected.</summary>
    private const string Sql = $"""
        WITH whole AS MATERIALIZED (
            SELECT convert_to(json_agg(ARRAY[kind, name, code]::text[])::text, getdatabaseencoding()) AS bytes
            FROM ({PostgreSqlSettings.Catalog}) AS found (kind, name, code))
        SELECT encode(substr(bytes, at, 16000), 'hex') FROM whole, generate_series(1, length(bytes), 16000) AS at
        """;

    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(10);

    /// <summary>The routines that were called before the last reading. Any other one may be new.</summary>
    private readonly ConcurrentDictionary<string, bool> _known = new(StringComparer.Ordinal);

    private volatile Reading? _last;

    public RoutineSettings Current => _last?.Settings ?? RoutineSettings.None;

    public bool IsOld => _last is not { } last || time.GetElapsedTime(last.At) > Lifetime;

    public bool IsNew(string routine) => !_known.ContainsKey(routine)
        && !routine.StartsWith("pg_", StringComparison.Ordinal) && _known.Count < KnownMax;

    /// <param name="pipeline">Leads to a session of the database.</param>
    /// <param name="called">The routines for which it is read.</param>
    public IEnumerable<Step> Read(Pipeline pipeline, IEnumerable<string> called)
    {
        long at = time.GetTimestamp();
        yield return pipeline.Ask(Sql);
        string json = string.Concat(pipeline.Rows.Select(ConnectionSettings.FromHex));
        pipeline.Rows.Clear();
        string[][] rows = json == "" ? [] : JsonSerializer.Deserialize<string[][]>(json)!;
        Set(new(PostgreSqlSettings.Instance.CatalogOf(rows.SelectMany(static row => row))), at, called);
    }

    public void Set(RoutineSettings settings, long at, IEnumerable<string> called)
    {
        lock (_known)
        {
            _last = _last?.At > at ? _last : new(settings, at);
        }

        foreach (string routine in called.Where(IsNew))
        {
            _known[routine] = true;
        }
    }

    private sealed record Reading(RoutineSettings Settings, long At);
}
