namespace Ccr.Databases.Contracts.Scanning;

/// <summary>Tells writes from reads, by the keywords that all engines share.</summary>
internal static class SqlVerbs
{
    private static readonly string[] Writing =
        ["INSERT", "UPDATE", "DELETE", "MERGE", "REPLACE", "TRUNCATE", "CREATE", "ALTER", "DROP", "GRANT", "REVOKE"];

    private static readonly string[] Harmless =
    [
        "SELECT", "WITH", "VALUES", "TABLE", "SHOW", "DESCRIBE", "EXPLAIN", "PRAGMA", "SET", "RESET", "USE", "DECLARE",
        "FETCH", "CLOSE", "LISTEN", "BEGIN", "START", "SAVEPOINT", "RELEASE", "COMMIT", "ROLLBACK", "END", "ABORT",
    ];

    /// <summary>True for SQL that writes, false for a query or a setting, and null if the text does not tell.</summary>
    public static bool? Writes(SqlScript sql) => ActionsOf(sql) switch
    {
        var actions when actions.HasFlag(SqlActions.Writes) => true,
        var actions when actions.HasFlag(SqlActions.MayWrite) => null,
        _ => false,
    };

    /// <summary>The same for a session whose settings are unknown. Null also if its scanners disagree.</summary>
    public static bool? Writes(string sql, SqlScanner[] scanners)
    {
        if (scanners is [var only])
        {
            return Writes(new SqlScript(sql, only));
        }

        bool?[] answers = [.. scanners.Select(scanner => Writes(WithoutUnclosed(new(sql, scanner)))).Distinct()];
        return answers is [var answer] ? answer : null;
    }

    public static SqlActions ActionsOf(SqlScript sql)
    {
        SqlActions actions = SqlActions.None;
        for (SqlCursor statement = sql.First; !statement.IsAtEndOfText; statement.NextStatement())
        {
            actions |= ActionsOf(VerbOf(statement));
        }

        return actions;
    }

    /// <summary>Skips what may precede a statement's verb: parentheses, and MariaDB's SET STATEMENT ... FOR.</summary>
    public static SqlCursor VerbOf(SqlCursor statement)
    {
        SqlCursor prefix = statement;
        if (prefix.Take("SET") && prefix.Take("STATEMENT") && prefix.SkipTo("FOR"))
        {
            statement = prefix.Next;
        }

        while (statement.Is("("))
        {
            statement.Advance();
        }

        return statement;
    }

    /// <summary>The server does not execute a statement with an unclosed quote, which is always the last one.</summary>
    private static SqlScript WithoutUnclosed(SqlScript sql)
    {
        SqlCursor last = sql.Statements().LastOrDefault(sql.First);
        return last.End.Previous.Kind == TokenKind.Unclosed ? sql with { Text = sql.Text[..last.Token.Start] } : sql;
    }

    private static SqlActions ActionsOf(SqlCursor verb)
    {
        if (verb.IsAny(Writing))
        {
            return SqlActions.Writes | SqlActions.MayWrite;
        }

        SqlActions actions = verb.IsAny(Harmless) ? SqlActions.None : SqlActions.MayWrite;
        if (verb.IsAny("BEGIN", "START"))
        {
            actions |= SqlActions.BeginsTransaction;
        }
        else if (verb.IsAny("COMMIT", "ROLLBACK", "END", "ABORT"))
        {
            actions |= SqlActions.EndsTransaction;
        }

        bool hidesCalls = verb.IsAny("SET", "VALUES", "EXPLAIN", "DECLARE");
        for (SqlCursor token = verb; !token.IsAtEnd; token.Advance())
        {
            if (IsKeywordOfWrite(token))
            {
                actions |= SqlActions.MayWrite;
            }
            else if (hidesCalls && token.IsName && token.Next.Is("("))
            {
                actions |= SqlActions.Calls;
            }
            else if (token.Is("WRITE") && token.Follows("READ"))
            {
                actions |= SqlActions.AllowsWrites;
            }
        }

        return actions;
    }

    /// <summary>False for a name, a locking clause, a function such as REPLACE, and INTO @variable.</summary>
    private static bool IsKeywordOfWrite(SqlCursor token) =>
        token.Kind == TokenKind.Word && (token.IsAny(Writing) || token.IsAny("INTO", "EXEC", "EXECUTE"))
        && !token.Follows(".", "@", ":", "?", "FOR", "KEY", "SHOW")
        && !(token.IsAny("INSERT", "REPLACE", "TRUNCATE", "MERGE") && token.Next.Is("("))
        && !(token.Is("INTO") && token.Next.Kind == TokenKind.Variable);
}
