using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar;

/// <summary>
/// The statements that restore a connection's settings. They take no snapshot, which set_config would. A character of a
/// value is one byte in the server's encoding.
/// </summary>
internal static partial class SettingSql
{
    public const string ApplicationName = "application_name", ClientEncoding = "client_encoding";
    public const string Role = "role", User = "session_authorization";

    /// <summary>The setting that joins a transaction. It has no dot, so that a real server rejects it.</summary>
    public const string Transaction = "ccr_transaction";

    public const string TooLong = "The value of a setting may have 30 KiB, unless it is local.";

    /// <summary>False for the session's name, which is Ccr's, and for what has no value to restore.</summary>
    public static bool Follows(string name) => name is not ("" or ApplicationName or "seed" or "transaction"
        or "transaction_isolation" or "transaction_read_only" or "transaction_deferrable");

    /// <summary>Returns the session to the state of its start.</summary>
    /// <param name="defaults">See <see cref="SharedSession.Defaults"/>.</param>
    public static IEnumerable<string> Reset(IReadOnlyDictionary<string, string> defaults) =>
    [
        "RESET SESSION AUTHORIZATION", "RESET ROLE", "RESET ALL",
        .. defaults.Select(one => $"SET {one.Key} = {Literal(one.Value)}"),
    ];

    /// <summary>A new user of the session also changes its role.</summary>
    public static string[] WithRole(string name) => name == User ? [name, Role] : [name];

    /// <summary>The role comes last, because it may lack the right to set others, and a new user resets it.</summary>
    public static IEnumerable<string> InOrder(IEnumerable<string> names) =>
        names.OrderBy(static name => name switch { Role => 2, User => 1, _ => 0 });

    /// <summary>A local value lasts until the branch ends. Null is the session's default.</summary>
    public static string Set(string name, string? value, bool isLocal = true) =>
        $"SET {(isLocal ? "LOCAL " : "")}{Quoted(name)} = {(value is null ? "DEFAULT" : ValueOf(name, value))}";

    public static string Show(string name) => $"SHOW {Quoted(name)}";

    /// <summary>Unlike SHOW, it gives the server's bytes, and takes a custom setting that does not exist.</summary>
    public static string SelectAsHex(string name) =>
        $"SELECT pg_catalog.encode(pg_catalog.convert_to(pg_catalog.current_setting({Literal(name)}, true), "
        + "pg_catalog.getdatabaseencoding()), 'hex')";

    /// <summary>
    /// Like <see cref="SelectAsHex"/>, with a row for each name. A missing setting is empty. A value that
    /// <see cref="IsTooLong"/> is replaced by its hash.
    /// </summary>
    public static string SelectEach(IEnumerable<string> names) => $"""
        SELECT CASE WHEN pg_catalog.length(bytes) > 30720
            THEN '#' || pg_catalog.encode(pg_catalog.sha256(bytes), 'hex') ELSE pg_catalog.encode(bytes, 'hex') END
        FROM pg_catalog.unnest(ARRAY[{string.Join(", ", names.Select(Literal))}]) AS name, pg_catalog.convert_to(
            coalesce(pg_catalog.current_setting(name, true), ''), pg_catalog.getdatabaseencoding()) AS bytes
        """;

    public static bool IsTooLong(string selected) => selected is ['#', ..];

    /// <summary>Writes bytes as a literal that means the same in every client encoding.</summary>
    public static string Literal(string bytes)
    {
        StringBuilder literal = new("E'");
        foreach (char one in bytes)
        {
            _ = one is >= ' ' and <= '~' and not ('\'' or '\\')
                ? literal.Append(one)
                : literal.Append(CultureInfo.InvariantCulture, $"\\x{(int)one:X2}");
        }

        return literal.Append('\'').ToString();
    }

    private static string Quoted(string name) =>
        string.Join('.', name.Split('.').Select(one => $"\"{one.Replace("\"", "\"\"", StringComparison.Ordinal)}\""));

    /// <summary>For two settings, SET takes each literal as one name of a list.</summary>
    private static string ValueOf(string name, string value) =>
        name is "search_path" or "temp_tablespaces" && Names().Match(value) is { Success: true } list
            ? string.Join(", ", list.Groups["name"].Captures.Select(one => Literal(one.Value is ['"', .. var inner, '"']
                ? inner.Replace("\"\"", "\"", StringComparison.Ordinal)
                : PostgreSqlSyntax.Canonical(one.Value))))
            : Literal(value);

    [GeneratedRegex("""^( *(?<name>"([^"]|"")*"|[^", ][^, ]*) *(,|\z))+\z""", RegexOptions.ExplicitCapture)]
    private static partial Regex Names();
}
