using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// Makes PostgreSQL's <see cref="DecisionTable"/> where the role may. It asks the catalog first, so that the server's
/// log shows no denied statement, and no action fails at a table that its role cannot use.
/// </summary>
internal static class DecisionTableSetup
{
    /// <summary>The comment on a table that no program asked for. Managers read it: it never changes.</summary>
    public const string Unasked = "Commit decisions of Ccr, made by default. Do not change rows by hand.";

    public const string Table = """
        CREATE TABLE IF NOT EXISTS ccr.decisions (
            action uuid PRIMARY KEY, committed boolean NOT NULL,
            at timestamptz NOT NULL DEFAULT clock_timestamp(), forced text)
        """;

    private const string Look = """
        SELECT current_user::text, n.oid IS NOT NULL, c.oid IS NOT NULL,
            coalesce(has_schema_privilege(n.oid, 'CREATE') AND has_schema_privilege(n.oid, 'USAGE'),
                has_database_privilege(current_database(), 'CREATE')),
            coalesce(has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')
                AND has_table_privilege(c.oid, 'INSERT'), false),
            coalesce(has_table_privilege(c.oid, 'DELETE'), false),
            current_setting('transaction_read_only') = 'on', EXISTS (SELECT FROM pg_publication WHERE puballtables)
        FROM (SELECT) one LEFT JOIN pg_namespace n ON n.nspname = 'ccr'
            LEFT JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = 'decisions'
        """;

    /// <summary>CREATE SCHEMA asks for its right even where the schema is there.</summary>
    public static string Create(bool withSchema) => $"""
        SELECT pg_advisory_xact_lock(1128486449);
        {(withSchema ? "CREATE SCHEMA IF NOT EXISTS ccr;" : "")}
        {Table}
        """;

    /// <summary>Null when the table is there now, and the role may use it; else why not, and what to do.</summary>
    /// <param name="connection">Has no transaction.</param>
    /// <param name="isAskedFor">
    /// The program names this database as a decider. Otherwise the manager has the same role, and deletes with it.
    /// </param>
    public static async Task<string?> ProvideAsync(DbConnection connection, bool isAskedFor)
    {
        Facts facts = (await Sql.RowsAsync(connection, Look, Read, default).ConfigureAwait(false))[0];
        string? why = Objection(facts, isAskedFor)
            ?? (facts.HasTable ? null : await WhyHidingAsync(connection, default).ConfigureAwait(false));
        if (why is null && !facts.HasTable)
        {
            string comment = isAskedFor ? "" : $"; COMMENT ON TABLE ccr.decisions IS '{Unasked}'";
            await Sql.CommitAsync(connection, Create(!facts.HasSchema) + comment, default).ConfigureAwait(false);
        }

        return why;
    }

    /// <summary>True if the table exists, and the role may read, insert and delete its rows.</summary>
    public static async Task<bool> IsUsableAsync(DbConnection connection) =>
        await Sql.RowsAsync(connection, Look, Read, default).ConfigureAwait(false)
            is [{ MayUse: true, MayDelete: true }];

    /// <inheritdoc cref="CcrSchema.ObjectionAsync"/>
    public static Task<string?> WhyHidingAsync(DbConnection connection, CancellationToken cancel) =>
        CcrSchema.ObjectionAsync(connection, ["ccr.decisions"], cancel);

    private static string? Objection(Facts facts, bool isAskedFor)
    {
        string role = SqlText.Name(facts.Role), script = SetupAdvice.SqlCommandOfPostgreSql(facts.Role);
        string grants = $"GRANT USAGE ON SCHEMA ccr TO {role}; "
            + $"GRANT SELECT, INSERT{(isAskedFor ? "" : ", DELETE")} ON ccr.decisions TO {role};";
        return facts switch
        {
            { IsReadOnly: true } => "Its sessions are read-only.",
            { HasTable: true, MayUse: true } when isAskedFor || facts.MayDelete => null,
            { HasTable: true } => $"The role {role} may not use the table ccr.decisions. Its owner can run: {grants}",
            { MayCreate: false } =>
                $"The role {role} may not create the table ccr.decisions. A DBA can create it ({script}, "
                + $"docs/operations/database-setup.md), and then run: {grants}",
            { PublishesAll: true } when !isAskedFor =>
                "It publishes all its tables, and a new one would stop the subscribers that lack it. Create the table "
                + "ccr.decisions there and here (docs/operations/database-setup.md). "
                + $"The script comes from '{script}'.",
            _ => null,
        };
    }

    private static Facts Read(DbDataReader row) => new(
        row.Text(0), row.GetBoolean(1), row.GetBoolean(2), row.GetBoolean(3), row.GetBoolean(4), row.GetBoolean(5),
        row.GetBoolean(6), row.GetBoolean(7));

    private sealed record Facts(
        string Role, bool HasSchema, bool HasTable, bool MayCreate, bool MayUse, bool MayDelete, bool IsReadOnly,
        bool PublishesAll);
}
