using System.Data.Common;
using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>
/// Finds the tables that a PostgreSQL snapshot no longer shows correctly. After TRUNCATE or a rewriting ALTER TABLE, a
/// table is empty to an older snapshot. A name can also lead to another table by now. A query of pg_class sees the
/// snapshot, and the catalog functions see the present. So the two are compared, once the tables are locked.
/// </summary>
internal static class RewrittenTables
{
    /// <summary>Returns what the session's earlier transactions have read, for <see cref="FirstReadAsync"/>.</summary>
    public const string ReadBefore = $"SELECT string_agg(concat(oid, ':', {Reads}), ' ') FROM {Counted}";

    /// <summary>A cheap test for changed tables. Any change of a relation sets the xmax of its row.</summary>
    public const string MayHaveChanged =
        "SELECT 1 FROM pg_catalog.pg_class WHERE oid >= 16384 AND xmax::text <> '0' AND relpersistence <> 't' LIMIT 1";

    /// <summary>A session's counters only grow during a transaction. Unlike its locks, they survive an error.</summary>
    private const string Reads =
        "pg_catalog.pg_stat_get_xact_numscans(oid) + pg_catalog.pg_stat_get_xact_blocks_fetched(oid)";

    private const string Counted = $"pg_catalog.pg_class WHERE oid >= 16384 AND {Reads} > 0";

    private const string Name = "format('%I.%I', n.nspname, c.relname)";

    private const string Tables = "pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace";

    /// <summary>
    /// True for a table whose file or name has changed. The file is tested first: a dropped table has none, and
    /// PostgreSQL 13 cannot be queried for a dropped table's name.
    /// </summary>
    private const string HasChanged = $"""
        CASE WHEN c.relfilenode IS DISTINCT FROM pg_catalog.pg_relation_filenode(c.oid) THEN true
            ELSE (pg_catalog.pg_identify_object(c.tableoid, c.oid, 0)).identity <> {Name} END
        """;

    /// <summary>
    /// Selects a table that has changed, a table that is new, or a partition that has left its parent.
    /// </summary>
    private const string ChangedOfSeen = $"""
        SELECT {Name} FROM {Tables}
        WHERE c.oid = ANY (ARRAY(SELECT relation FROM seen))
            AND CASE WHEN c.relkind IN ('r', 'm') AND c.relpersistence <> 't' THEN {HasChanged} END
        UNION ALL
        SELECT o.identity FROM seen, pg_catalog.pg_identify_object('pg_catalog.pg_class'::regclass, relation, 0) o
        WHERE o.type IN ('table', 'materialized view') AND o.schema NOT LIKE 'pg!_temp%' ESCAPE '!'
            AND NOT EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid = relation)
        UNION ALL
        SELECT {Name} FROM {Tables} JOIN pg_catalog.pg_inherits ON inhrelid = c.oid
        WHERE inhparent IN (SELECT relation FROM seen) AND c.relkind IN ('r', 'p') AND CASE WHEN c.relispartition
            THEN NOT EXISTS (SELECT FROM pg_catalog.pg_partition_ancestors(c.oid) WHERE relid = inhparent)
            ELSE pg_catalog.pg_relation_filenode(c.oid) IS NULL END
        LIMIT 1
        """;

    private const string ChangedOfAll = $"""
        SELECT {Name} FROM {Tables}
        WHERE CASE WHEN c.oid >= 16384 AND c.relkind = 'r' AND c.relpersistence <> 't' THEN {HasChanged} END LIMIT 1
        """;

    /// <summary>Returns one rewritten or replaced table that the transaction has read, or null.</summary>
    /// <param name="connection">The connection whose transaction has the snapshot.</param>
    /// <param name="first">A statement without rows that shares the round trip.</param>
    /// <param name="readBefore">The result of <see cref="ReadBefore"/> at the transaction's beginning.</param>
    /// <param name="cancel">Ends the wait.</param>
    public static async Task<string?> FirstReadAsync(
        DbConnection connection, string first, string readBefore, CancellationToken cancel) =>
        await Sql.RowsAsync(connection, $"{first}; {MayHaveChanged}", _ => true, cancel).ConfigureAwait(false) is []
            ? null
            : (string?)await Sql.ScalarAsync(connection, $"{Seen(readBefore)} {ChangedOfSeen}", cancel)
                .ConfigureAwait(false);

    /// <summary>
    /// Returns any rewritten or replaced table of the database, or null. The transaction must hold no lock on pg_class,
    /// because only a new lock refreshes a session's cache of the catalog.
    /// </summary>
    public static async Task<string?> FirstAsync(DbConnection connection, CancellationToken cancel) =>
        (string?)await Sql.ScalarAsync(connection, ChangedOfAll, cancel).ConfigureAwait(false);

    /// <summary>
    /// The relations that the transaction has locked or read. A read of an index counts for its table. The snapshot
    /// lacks a table that has replaced another, so the new table is found by its name.
    /// </summary>
    private static string Seen(string readBefore) => $"""
        WITH counted AS MATERIALIZED (
            SELECT oid FROM {Counted} AND concat(oid, ':', {Reads}) <> ALL (string_to_array('{readBefore}', ' '))),
        renamed AS MATERIALIZED (
            SELECT CASE WHEN has_schema_privilege(n.oid, 'USAGE') THEN to_regclass({Name})::oid END AS oid,
                c.oid AS former
            FROM {Tables} WHERE c.oid >= 16384 AND c.xmax::text <> '0' AND c.relpersistence <> 't'),
        seen AS MATERIALIZED (
            SELECT relation FROM pg_catalog.pg_locks WHERE pid = pg_catalog.pg_backend_pid() AND relation >= 16384
            UNION SELECT oid FROM counted
            UNION SELECT indrelid FROM pg_catalog.pg_index JOIN counted ON oid = indexrelid
            UNION SELECT oid FROM renamed WHERE oid <> former AND {Reads} > 0)
        """;
}
