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

    /// <summary>A routine's body is NULL for a user who may only call it.</summary>
    private const string Catalog = """
        SELECT routine_name, routine_definition FROM information_schema.routines
        WHERE routine_schema NOT IN ('mysql', 'sys')
        UNION ALL SELECT NULL, action_statement FROM information_schema.triggers WHERE trigger_schema = DATABASE()
        LIMIT 1000000
        """;

    private const string VariablesOfMariaDb = "SELECT variable_name FROM information_schema.user_variables LIMIT 1000";
    private const string VariablesOfMySql = """
        SELECT variable_name FROM performance_schema.user_variables_by_thread
        WHERE thread_id = PS_CURRENT_THREAD_ID() LIMIT 1000
        """;

    public static MySqlSettings Instance { get; } = new();

    /// <summary>Lists all user variables, for a routine whose body is hidden.</summary>
    public override async Task<string[]?> FindComputedAsync(
        SettingsSession session, SettingsCatalog catalog, HashSet<string> words)
    {
        bool isMariaDb = session.Connection.ServerVersion.Contains("MariaDB", StringComparison.OrdinalIgnoreCase);
        try
        {
            object?[] names =
                await session.QueryAsync(isMariaDb ? VariablesOfMariaDb : VariablesOfMySql).ConfigureAwait(false);
            IEnumerable<string> variables = names.Select(name => $"@{name}".ToUpperInvariant());
            return [.. variables.Where(name => Variable().Match(name).Value == name)];
        }
        catch (DbException e) when (e.SqlState is ['4', '2', ..])
        {
            return []; // the user may not read the table; rejecting every call would stop correct programs
        }
    }

    /// <inheritdoc/>
    public override bool AffectsAll(SettingsCatalog catalog, string name) =>
        !IsUserVariable(name) || catalog.Known.Contains(name);

    /// <inheritdoc/>
    public override Task<object?[]> ReadAsync(SettingsSession session, string[] names) =>
        session.QueryAsync($"SELECT {string.Join(", ", names.Select(Expression))} LIMIT 1");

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
                (Role, string role) => $"SET ROLE {(role is ['`', ..] ? role : Quoted(role))}", // already quoted
                _ => $"SET {Expression(name)} = @ccr_0",
            };
            await session.QueryAsync(statement, [wanted[name]]).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    protected override void FindChanges(string sql, DbParameterCollection? parameters, ref SettingEffects? effects)
    {
        if (parameters is not null && !Change().IsMatch(sql) && !MayAssign().IsMatch(sql))
        {
            return;
        }

        string code = TextOrComment().Replace(sql, Blank), flat = Nested().Replace(code, Blank);
        bool isBody = parameters is null || code.Contains("DECLARE", StringComparison.OrdinalIgnoreCase);
        foreach (Range part in code.AsSpan().Split(';'))
        {
            string[] set = [.. NamesSetBy(flat[part].TrimStart(), isBody, isRoutine: parameters is null)];
            string[] names =
            [
                .. set.Union(Assigned().Matches(code[part]).SelectMany(match => match.Groups["name"].Captures)
                    .Where(name => ParameterOf(parameters, name.Value[1..]) is null)
                    .Select(name => name.Value.ToUpperInvariant())),
            ];
            bool isSet = !isBody && Change().IsMatch(flat[part]) && !Mode().IsMatch(flat[part]);
            if (names is [_, ..] || isSet)
            {
                (effects ??= new()).Names.UnionWith(names);
                effects.Lasting.Add(isSet
                    ? ChangeOf(names is [] ? [sql[part].Trim()] : names, sql[part], code[part], parameters)
                    : new(names));
            }

            if (Call().Match(sql[part]) is { Success: true } call)
            {
                (effects ??= new()).AddCall(call.Groups["name"].Value, []);
            }
        }
    }

    /// <inheritdoc/>
    protected override async Task<SettingsCatalog> ReadCatalogAsync(SettingsSession session)
    {
        List<(string? Name, SettingEffects Effects)> routines = [];
        HashSet<string> read = [];
        foreach (object?[] row in (await session.QueryAsync(Catalog).ConfigureAwait(false)).Chunk(2))
        {
            string body = row[1] as string ?? "";
            SettingEffects effects = EffectsOfRoutine(body);
            if (body.Length == 0)
            {
                effects.AddCall(SettingEffects.Computed, []);
            }

            routines.Add((row[0] as string, effects));
            read.UnionWith(
                Variable().Matches(body).Select(name => name.Value.ToUpperInvariant()).Except(effects.Names));
        }

        return new SettingsCatalog([], read, routines.Where(routine => routine.Name is not null)
            .ToLookup(routine => routine.Name!, routine => routine.Effects, StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>In a body, a name without @ is a local variable, and SET may follow BEGIN or THEN.</summary>
    private static IEnumerable<string> NamesSetBy(string statement, bool isBody, bool isRoutine) =>
        from match in Target().Matches(
            isBody ? InnerSet().Match(statement).Value : Change().IsMatch(statement) ? statement : "")
        let name = match.Groups["name"].Value.ToUpperInvariant()
        where name is ['@', ..] || (name is "USE" or "ROLE" ? !isRoutine : !isBody)
        select name switch { "USE" => Database, "ROLE" => Role, ['@', ..] => name, _ => $"@@{name}" };

    /// <summary>A SET can be repeated if its values are literals or named parameters.</summary>
    private static LastingChange ChangeOf(string[] names, string sql, string code, DbParameterCollection? parameters)
    {
        List<object?> values = [];
        foreach (Match operand in Operand().Matches(code).Reverse())
        {
            if (operand.Value is not ['@', .. string name] || ParameterOf(parameters, name) is not { } parameter)
            {
                return new(names);
            }

            sql = sql.Remove(operand.Index, operand.Length).Insert(operand.Index, $"@ccr_{values.Count}");
            values.Add(parameter.Value);
        }

        return new(names, sql, [.. values]);
    }

    private static bool IsUserVariable(string name) => name is ['@', not '@', ..];

    /// <summary>Without AllowUserVariables, the driver accepts a user variable only in a versioned comment.</summary>
    private static string Expression(string name) => IsUserVariable(name) ? $"/*! {name} */" : name;

    private static string Quoted(string name) => $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    [GeneratedRegex(
        @"(SET|USE)\b(?<=(^|;|\*/|(--|\#).*\n)\s*...)(?!\s+(AUTOCOMMIT|GLOBAL|PERSIST|PASSWORD|STATEMENT)\b)", Options)]
    private static partial Regex Change();

    [GeneratedRegex(@":=|INTO\s+@|CALL\s", Options)]
    private static partial Regex MayAssign();

    [GeneratedRegex(@"^\s*SET\s+(TRANSACTION|DEFAULT)\b|@@(GLOBAL|PERSIST)", Options)]
    private static partial Regex Mode();

    [GeneratedRegex(@"\b(SET|USE)\b[\s\S]*", Options)]
    private static partial Regex InnerSet();

    [GeneratedRegex("""'(\\.|[^'\\])*'|"(\\.|[^"\\])*"|`[^`]*`|/\*[\s\S]*?\*/|(--\s|\#).*""", Options)]
    internal static partial Regex TextOrComment();

    [GeneratedRegex(@"\((?>[^()]+|(?<open>\()|(?<-open>\)))*\)", Options)]
    private static partial Regex Nested();

    [GeneratedRegex(
        @"^(?<name>USE)\b|^SET\s+(?<name>ROLE)\b"
        + @"|(^SET|,)\s*((SESSION|LOCAL)\s+|@@((SESSION|LOCAL)\.)?)?(?<name>@[\w.$]+|\w+)\s*:?=", Options)]
    private static partial Regex Target();

    /// <summary>User variables that a query assigns, or that a procedure receives and may assign.</summary>
    [GeneratedRegex(
        """
        (?<!@)(?<name>@[\w.$]+)\s*:=
        |\bINTO(\s*,?\s*(?<name>@[\w.$]+))+
        |\bCALL\b([^@]*(?<!@)(?<name>@[\w.$]+))+
        """,
        Options)]
    private static partial Regex Assigned();

    [GeneratedRegex(@"\bCALL\s+([\w`$]+\.)?`?(?<name>[\w$]+)", Options)]
    private static partial Regex Call();

    [GeneratedRegex(@"(?<!@)@[\w.$]+", Options)]
    private static partial Regex Variable();

    /// <summary>Matches the parts of a SET that are neither a target nor a literal.</summary>
    [GeneratedRegex(@"[(?]|\bCURRENT_\w+|(?>@+[\w.$]+)(?!\s*:?=)", Options)]
    private static partial Regex Operand();
}
