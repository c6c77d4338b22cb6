using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Ccr.Resources.Xa;

/// <content>Finds SET, RESET, set_config and current_setting in SQL.</content>
internal sealed partial class PostgreSqlSettings
{
    private const string Repeat = "SELECT pg_catalog.set_config(@ccr_0, @ccr_1, false)";

    /// <inheritdoc/>
    protected override void FindChanges(string sql, DbParameterCollection? parameters, ref SettingEffects? effects)
    {
        if (!sql.Contains("SET", StringComparison.OrdinalIgnoreCase))
        {
            return;
        }

        for (Match read = Read().Match(sql); read.Success; read = read.NextMatch())
        {
            if (ValueOf(read.Groups["argument"].Value, parameters) is { } name && IsCustom(name))
            {
                (effects ??= new()).Reads.Add(Canonical(name));
            }
        }

        Match match = Change().Match(sql);
        string code = match.Success && parameters is not null ? TextOrComment().Replace(sql, Blank) : "";
        if (!match.Success || Definition().IsMatch(code))
        {
            return;
        }

        for (bool isBody = parameters is null || Block().IsMatch(code); match.Success; match = match.NextMatch())
        {
            if (isBody)
            {
                Add(match, sql, null, parameters, effects ??= new());
            }
            else if (code[match.Index] != ' ') // not in a literal or a comment
            {
                int start = code.LastIndexOf(';', match.Index) + 1;
                int end = code.IndexOf(';', match.Index) is >= 0 and int next ? next : sql.Length;
                Add(match, sql[start..end], code[start..end], parameters, effects ??= new());
            }
        }
    }

    /// <param name="match">A match of <see cref="Change"/>.</param>
    /// <param name="sql">The statement that contains the match.</param>
    /// <param name="code">That statement without literals and comments. Null for the body of a routine.</param>
    /// <param name="parameters">The command's parameters.</param>
    /// <param name="effects">Receives the change.</param>
    private static void Add(
        Match match, string sql, string? code, DbParameterCollection? parameters, SettingEffects effects)
    {
        string?[] arguments = [.. match.Groups["argument"].Captures.Select(one => ValueOf(one.Value, parameters))];
        bool isCall = arguments.Length > 0;
        string? name = (isCall ? arguments[0] : match.Groups["name"].Value) is { } text && Name().IsMatch(text)
            ? Canonical(text)
            : null;
        if (name?.StartsWith("transaction_", StringComparison.Ordinal) == true
            || (!isCall && (code is null ? name is null && !match.Groups["dynamic"].Success : !Set().IsMatch(code))))
        {
            return; // a mode of the whole transaction, or the SET of an UPDATE
        }

        if (name is null || match.Groups["placeholder"].Success)
        {
            name = null;
            effects.AddCall(SettingEffects.Computed, WordsOf(sql, parameters));
        }
        else if (name != "characteristics")
        {
            effects.Names.Add(name);
        }

        if (isCall ? arguments[^1]?.ToUpperInvariant() is "TRUE" or "T" or "ON" : match.Groups["local"].Success)
        {
            effects.Locals.Add(name ?? SettingEffects.Computed);
            return;
        }

        string[] names = [name ?? SettingEffects.Computed];
        effects.Lasting.Add(
            code is null ? new(names)
            : !isCall ? new(names, sql)
            : name is not null && arguments is [_, { } value, not null] && Unconditional().IsMatch(code)
                ? new(names, Repeat, name, value)
            : new(names));
    }

    /// <summary>The text of a literal or a parameter. Null for any other expression.</summary>
    private static string? ValueOf(string argument, DbParameterCollection? parameters)
    {
        GroupCollection parts = Operand().Match(argument).Groups;
        object? value = parts["text"].Success ? parts["text"].Value.Replace("''", "'", StringComparison.Ordinal)
            : parts["name"].Success ? ParameterOf(parameters, parts["name"].Value)?.Value
            : int.TryParse(parts["number"].Value, out int number) && number > 0 && number <= parameters?.Count
                ? parameters[number - 1].Value
            : null;
        return value is string or bool or int or long or Guid
            ? Convert.ToString(value, CultureInfo.InvariantCulture)
            : null;
    }

    private static bool IsCustom(string name) => name.Contains('.', StringComparison.Ordinal) && Name().IsMatch(name);

    private static string Canonical(string name) =>
        string.Concat(name.Where(c => c != '"').Select(char.ToLowerInvariant)) switch
        {
            "schema" => Path,
            "time" => "timezone",
            "authorization" => User,
            string other => other,
        };

    /// <summary>
    /// SET or RESET at the start of a statement, or set_config. Transaction modes are left out, because they apply to
    /// all connections.
    /// </summary>
    [GeneratedRegex(
        """
        SET(?<=(^|(?<dynamic>EXECUTE\s+(FORMAT\s*\(\s*)?')|[;'$]|\*/|--.*\n|\b(BEGIN|THEN|ELSE|LOOP))\s*(RE)?SET)
            (?>\s+((SESSION|(?<local>LOCAL))\s+)*)(?!TRANSACTION|CONSTRAINTS)
            (?<name>[\w."]*)(?(dynamic)(?<placeholder>%|'\s*\|\|)?)
        |SET_CONFIG\s*\(
            ((?<argument>(?>'[^']*'|[^(),']+|(?<open>\()|(?<-open>\))|(?(open),|(?!)))+)[,)]){3}
        """,
        Options)]
    private static partial Regex Change();

    [GeneratedRegex(@"CURRENT_SETTING\s*\((?<argument>[^(),]+)", Options)]
    private static partial Regex Read();

    [GeneratedRegex(
        @"^\s*('(?<text>([^']|'')*)'|(?<text>TRUE|FALSE)|[@:](?<name>\w+)|\$(?<number>\d+))(::(TEXT|BOOLEAN))?\s*\z",
        Options)]
    private static partial Regex Operand();

    [GeneratedRegex(
        """
        \bE'(?>\\.|[^'\\]+|'')*'|'[^']*'|"[^"]*"|\$(?<tag>([A-Z_]\w*)?)\$[\s\S]*?\$\k<tag>\$|/\*[\s\S]*?\*/|--.*
        """,
        Options)]
    private static partial Regex TextOrComment();

    [GeneratedRegex(@"(^|;)\s*DO\b", Options)]
    private static partial Regex Block();

    /// <summary>The body of a new function is not executed now.</summary>
    [GeneratedRegex(@"^\s*CREATE\b[\s\S]*\bATOMIC\b", Options)]
    private static partial Regex Definition();

    [GeneratedRegex(@"^\s*(RE)?SET\s", Options)]
    private static partial Regex Set();

    [GeneratedRegex(@"^\s*SELECT\b(?![\s\S]*\b(FROM|WHERE|CASE|COALESCE)\b)", Options)]
    private static partial Regex Unconditional();

    [GeneratedRegex("""^"?[A-Z_][\w."]{0,127}(?<!\.)\z""", Options)]
    private static partial Regex Name();
}
