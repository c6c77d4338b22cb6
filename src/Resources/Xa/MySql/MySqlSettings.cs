using System.Data.Common;
using System.Text.RegularExpressions;

namespace Ccr.Resources.Xa;

/// <summary>
/// The default database, the role and the variables of a MySQL or MariaDB session. A setting's name is the expression
/// that reads it.
/// </summary>
internal sealed partial class MySqlSettings : SettingsSql
{
    private const string Database = "DATABASE()", Role = "CURRENT_ROLE()";
    private const RegexOptions Options =
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    public static MySqlSettings Instance { get; } = new();

    /// <inheritdoc/>
    public override void FindChanges(string sql, DbParameterCollection parameters, ref List<string>? names)
    {
        if (!Change().IsMatch(sql))
        {
            return;
        }

        string code = Nested().Replace(TextOrComment().Replace(sql, " "), " ");
        bool hasLocalVariables = code.Contains("DECLARE", StringComparison.OrdinalIgnoreCase);
        foreach (string statement in code.Split(';').Where(one => Change().IsMatch(one)))
        {
            foreach (Match match in Target().Matches(statement.TrimStart()))
            {
                string name = match.Groups["name"].Value.ToUpperInvariant();
                if (name is "USE" or "ROLE" or ['@', ..] || !hasLocalVariables)
                {
                    (names ??= []).Add(
                        name switch { "USE" => Database, "ROLE" => Role, ['@', ..] => name, _ => $"@@{name}" });
                }
            }
        }
    }

    /// <inheritdoc/>
    public override Task<object?[]> ReadAsync(SettingsSession session, string[] names) =>
        session.QueryAsync($"SELECT {string.Join(", ", names)} LIMIT 1");

    /// <inheritdoc/>
    public override async Task WriteAsync(SettingsSession session, string[] names, Dictionary<string, object?> wanted)
    {
        foreach (string name in names.OrderBy(name => name != Role))
        {
            string statement = (name, wanted[name]) switch
            {
                (Database, string database) => $"USE {Quoted(database)}",
                (Database, _) => throw new InvalidOperationException(
                    "Another connection of this transaction has executed USE, and this one has no database to go back "
                    + "to. Name a database in the connection string."),
                (Role, null or "NONE") => "SET ROLE NONE",
                (Role, string role) => $"SET ROLE {(role is ['`', ..] ? role : Quoted(role))}", // MySQL quotes it
                _ => $"SET {name} = @ccr_0",
            };
            await session.QueryAsync(statement, [wanted[name]]).ConfigureAwait(false);
        }
    }

    private static string Quoted(string name) => $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    [GeneratedRegex(
        @"(SET|USE)\b(?<=(^|;|\*/|(--|#).*\n)\s*...)(?!\s+(AUTOCOMMIT|GLOBAL|PERSIST|PASSWORD|STATEMENT)\b)", Options)]
    private static partial Regex Change();

    [GeneratedRegex("""'(\\.|[^'\\])*'|"(\\.|[^"\\])*"|`[^`]*`|/\*[\s\S]*?\*/|(--\s|#).*""", Options)]
    private static partial Regex TextOrComment();

    [GeneratedRegex(@"\((?>[^()]+|(?<open>\()|(?<-open>\)))*\)", Options)]
    private static partial Regex Nested();

    [GeneratedRegex(
        @"^(?<name>USE)\b|^SET\s+(?<name>ROLE)\b"
        + @"|(^SET|,)\s*((SESSION|LOCAL)\s+|@@((SESSION|LOCAL)\.)?)?(?<name>@[\w.$]+|\w+)\s*:?=", Options)]
    private static partial Regex Target();
}
