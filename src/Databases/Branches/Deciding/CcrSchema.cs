using System.Data.Common;

namespace Ccr.Resources.Xa;

/// <summary>
/// Keeps PostgreSQL's schema ccr from hiding the application's tables. The default search_path begins with the schema
/// that has the role's name. So for a role called ccr, that schema would receive the application's new tables, and
/// Ccr's tables would come before those of the same names.
/// </summary>
internal static class CcrSchema
{
    /// <summary>Matches a search_path in which another schema follows ccr, once $user is replaced.</summary>
    public const string SearchedEarly = """(^|,) *("ccr"|[cC][cC][rR]) *,""";

    /// <summary>
    /// Returns the role and an empty name if a new schema ccr would be searched early. If the schema exists, returns
    /// the role and each visible table behind it.
    /// </summary>
    public const string HiddenQuery = $"""
        SELECT current_user::text, '' WHERE to_regnamespace('ccr') IS NULL
            AND replace(current_setting('search_path'), '$user', current_user::text) ~ '{SearchedEarly}'
        UNION ALL
        SELECT current_user::text, c.relname::text FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
        WHERE array_position(current_schemas(false), n.nspname) > array_position(current_schemas(false), 'ccr')
            AND c.relkind IN ('r', 'v', 'm', 'f', 'p') AND pg_table_is_visible(c.oid)
        """;

    /// <summary>Returns why these tables must not be created, and what to do. Null if they hide nothing.</summary>
    /// <param name="connection">A session with the application's role and search_path.</param>
    /// <param name="tables">The names, with the schema.</param>
    /// <param name="cancel">Ends the wait.</param>
    public static async Task<string?> ObjectionAsync(DbConnection connection, string[] tables, CancellationToken cancel)
    {
        List<(string Role, string Table)> hidden = await Sql.RowsAsync(
            connection, HiddenQuery, static row => (SqlText.Name(row.Text(0)), row.Text(1)), cancel)
            .ConfigureAwait(false);
        return hidden.Find(one => one.Table is "" || tables.Contains($"ccr.{one.Table}")) switch
        {
            (null, _) => null,
            (string role, "") => WouldHide(role),

            // The application's own tables may be in the schema, so it has to stay in the path.
            (string role, string table) =>
                $"A new table ccr.{table} would hide the application's table {table} from the role {role}. Put the "
                + $"schema ccr last in its search_path, as with: ALTER ROLE {role} SET search_path = public, ccr;",
        };
    }

    public static string WouldHide(string role) =>
        $"The search_path of the role {role} would find a new schema ccr first, which would hide the application's "
        + $"tables. Use another role, or run: ALTER ROLE {role} SET search_path = public;";
}
