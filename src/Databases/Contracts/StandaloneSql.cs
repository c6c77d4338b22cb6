using Ccr.Resources.Xa;

namespace Ccr.Resources.Databases;

/// <summary>The SQL for transactions without the log that differs between the kinds of databases (ADR 0031).</summary>
/// <param name="TableIdentity">Selects a value that distinguishes the decision table from a restored copy.</param>
/// <param name="Table">The decision table.</param>
/// <param name="Value">The column that holds the value of a list's row.</param>
/// <param name="Insert">Durably inserts a list's row with the key {0} and the value {1}, unless the row exists.</param>
/// <param name="IsExpired">True for a row that is older than every decision that its list may be needed for.</param>
internal sealed record StandaloneSql(
    string TableIdentity, string Table, string Value, string Insert, string IsExpired)
{
    public static StandaloneSql PostgreSql { get; } = new(
        "SELECT c.oid::text FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace "
        + "WHERE n.nspname = 'ccr' AND c.relname = 'decisions'",
        "ccr.decisions", "forced",
        "INSERT INTO ccr.decisions (action, committed, forced) SELECT '{0}', false, '{1}' "
        + $"WHERE ({PostgreSqlStandbys.Forced}) IS NOT NULL ON CONFLICT DO NOTHING",
        "at < clock_timestamp() - interval '5 minutes'")
    {
        Begin = "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE; ",
        Commit = "; COMMIT",
    };

    public static StandaloneSql MySql { get; } = new(
        MySqlStore.CreationTimeOf("ccr_decisions"),
        "ccr_decisions", "asked",
        "INSERT INTO ccr_decisions (action, committed, at, asked) VALUES ('{0}', false, UTC_TIMESTAMP(6), {1}) "
        + "ON DUPLICATE KEY UPDATE asked = asked",
        "at < UTC_TIMESTAMP(6) - INTERVAL 5 MINUTE")
    {
        TableNumber = "SELECT table_id FROM information_schema.innodb_sys_tables "
            + $"WHERE HEX(name) = HEX(CONCAT({KeptCreationTime.EncodedDatabase}, '/ccr_decisions'))",
    };

    /// <summary>The query of a <see cref="TableNumberProof"/>, or null.</summary>
    public string? TableNumber { get; private init; }

    /// <summary>The SQL before a write, if the session's defaults could prevent the write.</summary>
    public string Begin { get; private init; } = "";

    public string Commit { get; private init; } = "";
}
