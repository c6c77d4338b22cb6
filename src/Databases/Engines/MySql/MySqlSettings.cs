using System.Buffers;
using System.Data.Common;
using System.Text;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.MySql;

namespace Ccr.Resources.Xa;

/// <summary>
/// The default database, the role and the variables of a MySQL or MariaDB session. A setting's name is the expression
/// that reads it.
/// </summary>
internal sealed class MySqlSettings : SettingsSql
{
    private const string Database = "DATABASE()", Role = "CURRENT_ROLE()";

    /// <summary>A routine's body is NULL for a user who may only call it.</summary>
    private const string Catalog = """
        SELECT routine_name, routine_definition, CONCAT(sql_mode) FROM information_schema.routines
        WHERE routine_schema NOT IN ('mysql', 'sys')
        UNION ALL SELECT NULL, action_statement, CONCAT(sql_mode) FROM information_schema.triggers
        WHERE trigger_schema = DATABASE() LIMIT 1000000
        """;

    private const string VariablesOfMariaDb = "SELECT variable_name FROM information_schema.user_variables LIMIT 1000";
    private const string VariablesOfMySql = """
        SELECT variable_name FROM performance_schema.user_variables_by_thread
        WHERE thread_id = PS_CURRENT_THREAD_ID() LIMIT 1000
        """;

    /// <summary>A text without these changes no setting.</summary>
    private static readonly SearchValues<string> Signs =
        SearchValues.Create(["SET", "USE", "CALL", ":=", "INTO"], StringComparison.OrdinalIgnoreCase);

    public static MySqlSettings Instance { get; } = new();

    /// <summary>The question is a statement, and so changes what the server tells about the previous one.</summary>
    public override async Task<SqlScanner?> AskScannerAsync(SettingsSession session, string sql)
    {
        SqlScript usual = new(sql, MySqlScanner.Of(session.Connection.ServerVersion, sqlMode: ""));
        if (SqlScript.CodeOf(usual.First).Any(static one => one.IsAny("ROW_COUNT", "FOUND_ROWS") && one.Next.Is("(")))
        {
            return null;
        }

        object?[] mode = await session.QueryAsync("SELECT @@session.sql_mode LIMIT 1").ConfigureAwait(false);
        return MySqlScanner.Of(session.Connection.ServerVersion, TextOf(mode[0]));
    }

    /// <inheritdoc/>
    public override bool Mentions(SqlScript sql, string name) =>
        sql.Statements().SelectMany(SqlScript.CodeOf).Any(token => MySqlAssignment.UserVariableAt(token) == name);

    /// <summary>Lists all user variables, for a routine whose body is hidden.</summary>
    public override async Task<string[]?> FindComputedAsync(
        SettingsSession session, SettingsCatalog catalog, HashSet<string> words)
    {
        bool isMariaDb = session.Connection.ServerVersion.Contains("MariaDB", StringComparison.OrdinalIgnoreCase);
        try
        {
            object?[] names =
                await session.QueryAsync(isMariaDb ? VariablesOfMariaDb : VariablesOfMySql).ConfigureAwait(false);
            return [.. names.Select(name => MySqlAssignment.UserVariable($"{name}")).Where(CanRead)];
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
                (Database, string database) => $"USE {MySqlAssignment.Quoted(database)}",
                (Database, _) => throw new InvalidOperationException(
                    "Another connection of this transaction has executed USE, and this one has no database to go back "
                    + "to. Name a database in the connection string."),
                (Role, null or "NONE") => "SET ROLE NONE",
                (Role, string role) when role is ['`', ..] => $"SET ROLE {role}", // already quoted
                (Role, string role) => $"SET ROLE {MySqlAssignment.Quoted(role)}",
                _ => $"SET {Expression(name)} = @ccr_0",
            };
            await session.QueryAsync(statement, [wanted[name]]).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    protected override void FindChanges(SqlScript sql, DbParameterCollection? parameters, ref SettingEffects? effects)
    {
        if (!sql.Text.AsSpan().ContainsAny(Signs))
        {
            return;
        }

        bool isRoutine = parameters is null;
        bool isBody = isRoutine || ((sql.MayHave("DECLARE") || sql.MayHave("ATOMIC"))
            && sql.Tokens().Any(static token => token.IsAny("DECLARE", "ATOMIC") && !token.Follows(".")));
        for (SqlCursor statement = sql.First; !statement.IsAtEndOfText; statement.NextStatement())
        {
            List<string> changed = isBody ? NamesSetInBody(statement, isRoutine) : NamesSetBy(statement);
            FindAssigned(statement, parameters, changed, ref effects);
            string[] names = changed is [] ? [] : [.. changed.Distinct().Where(CanRead)];
            bool isSet = !isBody && IsSetOfSession(statement);
            if (names is [_, ..] || isSet)
            {
                (effects ??= new()).Names.UnionWith(names);
                effects.Lasting.Add(isSet
                    ? ChangeOf(names is [] ? [statement.Rest.Trim()] : names, statement, parameters)
                    : new(names));
            }
        }
    }

    /// <inheritdoc/>
    protected override async Task<SettingsCatalog> ReadCatalogAsync(SettingsSession session)
    {
        List<(string? Name, SettingEffects Effects)> routines = [];
        HashSet<string> read = [];
        foreach (object?[] row in (await session.QueryAsync(Catalog).ConfigureAwait(false)).Chunk(3))
        {
            SqlScript body = new(TextOf(row[1]), MySqlScanner.Of(session.Connection.ServerVersion, TextOf(row[2])));
            SettingEffects effects = EffectsOfRoutine(body);
            if (body.Text.Length == 0)
            {
                effects.AddCall(SettingEffects.Computed, []);
            }

            routines.Add((row[0] as string, effects));
            read.UnionWith(
                body.TokensOfBody().Select(MySqlAssignment.UserVariableAt).OfType<string>().Except(effects.Names));
        }

        return new SettingsCatalog([], read, routines.Where(routine => routine.Name is not null)
            .ToLookup(routine => routine.Name!, routine => routine.Effects, StringComparer.OrdinalIgnoreCase));
    }

    private static List<string> NamesSetBy(SqlCursor statement)
    {
        if (statement.Is("USE"))
        {
            return [Database];
        }

        if (!statement.Is("SET") || statement.Next.IsAny("PASSWORD", "STATEMENT"))
        {
            return [];
        }

        return statement.Next.Is("ROLE") ? [Role] : [.. MySqlAssignment.AllOf(statement).Where(Follows).Select(NameOf)];

        static string NameOf(MySqlAssignment one) => one.Name;
    }

    /// <summary>In a body, a name without @ is a local variable, and SET may follow BEGIN or THEN.</summary>
    private static List<string> NamesSetInBody(SqlCursor words, bool isRoutine)
    {
        List<string> names = [];
        while (words.SkipTo("SET", "USE"))
        {
            if (words.Is("USE") || words.Next.Is("ROLE"))
            {
                bool isChange = !isRoutine && !words.Next.IsAny("INDEX", "KEY");
                names.AddRange(isChange ? NamesSetBy(words) : []);
                words.Advance();
            }
            else if (words.Follows("CHARACTER", "CHAR"))
            {
                words.Advance();
            }
            else
            {
                names.AddRange(NamesSetBy(words).Where(IsUserVariable));
                break;
            }
        }

        return names;
    }

    /// <summary>
    /// Finds the procedure that a statement calls, and the user variables that a query assigns, or that a procedure
    /// receives and may assign.
    /// </summary>
    private static void FindAssigned(
        SqlCursor words, DbParameterCollection? parameters, List<string> names, ref SettingEffects? effects)
    {
        bool isInCall = false, isInTargets = false;
        for (; !words.IsAtEnd; words.Advance())
        {
            if (words.Kind == TokenKind.Variable && (isInCall || isInTargets || words.Next.Is(":="))
                && MySqlAssignment.UserVariableAt(words) is { } name && ParameterOf(parameters, name[1..]) is null)
            {
                names.Add(name);
            }

            // In a body, the targets of INTO may be local variables too.
            isInTargets = words.Is("INTO") || (isInTargets && (words.Is(",") || words.Follows("INTO", ",")));
            if (words.Is("CALL") && words.Next.IsName)
            {
                SqlCursor procedure = words.Next.Next.Is(".") ? words.Next.Next.Next : words.Next;
                (effects ??= new()).AddCall(procedure.Value!, []);
                isInCall = true;
            }
        }
    }

    /// <summary>True for USE, and for a SET whose whole effect stays in the session.</summary>
    private static bool IsSetOfSession(SqlCursor statement) => statement.Is("USE") || (statement.Is("SET")
        && !statement.Next.IsAny("GLOBAL", "PERSIST", "PASSWORD", "STATEMENT", "TRANSACTION", "DEFAULT")
        && MySqlAssignment.AllOf(statement).All(Follows));

    /// <summary>EF Core's providers send SET AUTOCOMMIT with their writes.</summary>
    private static bool Follows(MySqlAssignment one) => !one.IsGlobal && one.Name != "@@AUTOCOMMIT";

    /// <summary>A SET can be repeated if its values are literals or named parameters.</summary>
    private static LastingChange ChangeOf(string[] names, SqlCursor words, DbParameterCollection? parameters)
    {
        (string text, int copied) = (words.Script.Text, words.Previous.End);
        StringBuilder repeat = new();
        List<object?> values = [];
        for (; !words.IsAtEnd; words.Advance())
        {
            if (words.IsAny("(", "?") || words.Text.StartsWith("CURRENT_", StringComparison.OrdinalIgnoreCase))
            {
                return new(names);
            }

            if (words.Kind == TokenKind.Variable && !words.Next.IsAny("=", ":="))
            {
                if (ParameterOf(parameters, words.Value![1..]) is not { } parameter)
                {
                    return new(names);
                }

                repeat.Append(text.AsSpan(copied..words.Token.Start)).Append("@ccr_").Append(values.Count);
                values.Add(parameter.Value);
                copied = words.Token.End;
            }
        }

        return new(names, repeat.Append(text.AsSpan(copied..words.Token.Start)).ToString(), [.. values]);
    }

    /// <summary>A connection with a binary character set gives bytes.</summary>
    private static string TextOf(object? value) => value is byte[] bytes ? Encoding.UTF8.GetString(bytes) : $"{value}";

    /// <summary>False for a name that would end the comment of its <see cref="Expression"/>.</summary>
    private static bool CanRead(string name) => !name.Contains("*/", StringComparison.Ordinal);

    private static bool IsUserVariable(string name) => name is ['@', not '@', ..];

    /// <summary>Without AllowUserVariables, the driver accepts a user variable only in a versioned comment.</summary>
    private static string Expression(string name) => IsUserVariable(name) ? $"/*! {name} */" : name;
}
