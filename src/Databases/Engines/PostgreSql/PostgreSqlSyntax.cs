using System.Globalization;
using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Databases.Engines.PostgreSql;

/// <summary>The parts of PostgreSQL's grammar that both the library and the sidecar read.</summary>
internal static class PostgreSqlSyntax
{
    /// <summary>The server cuts longer names short.</summary>
    private const int NameBytes = 63;

    /// <summary>The server ignores the case of ASCII letters only.</summary>
    public static string Canonical(string name) => string.Create(name.Length, name, static (lower, text) =>
    {
        for (int at = 0; at < text.Length; at++)
        {
            lower[at] = char.IsAsciiLetterUpper(text[at]) ? char.ToLowerInvariant(text[at]) : text[at];
        }
    });

    /// <summary>
    /// True if the statement commits, rolls back or prepares the transaction. COMMIT PREPARED and ROLLBACK PREPARED
    /// are about another transaction.
    /// </summary>
    public static bool EndsTransaction(SqlCursor statement)
    {
        if (statement.Take("PREPARE"))
        {
            // Without a literal, this prepares a statement with the name "transaction".
            return statement.Take("TRANSACTION") && !statement.IsAny("AS", "(");
        }

        if (statement.Take("ROLLBACK"))
        {
            statement.Take("WORK", "TRANSACTION");
            return !statement.IsAny("TO", "PREPARED");
        }

        return statement.Take("COMMIT") ? !statement.Is("PREPARED") : statement.IsAny("END", "ABORT");
    }

    /// <summary>True if the statement only names the functions in it, and calls none.</summary>
    public static bool IsDefinition(SqlCursor statement)
    {
        if (!statement.Take("CREATE"))
        {
            return statement.IsAny("ALTER", "GRANT", "REVOKE", "COMMENT");
        }

        statement.Take("TEMP", "TEMPORARY", "UNLOGGED");
        return !statement.Is("TABLE");
    }

    /// <summary>Reads a name, which is in lower case unless it is quoted.</summary>
    public static string TakeName(ref SqlCursor words)
    {
        string name = words.Kind switch
        {
            TokenKind.QuotedName => words.Value!,
            TokenKind.Word => Canonical(words.Value!),
            _ => "",
        };
        words.Advance();
        return name[..Math.Min(name.Length, NameBytes)];
    }

    /// <summary>Reads SET or RESET up to its value. It also reads SET TRANSACTION, as the name "transaction".</summary>
    public static SettingChange TakeSet(ref SqlCursor words)
    {
        bool isReset = words.Is("RESET");
        words.Advance();
        string name = TakeSetting(ref words);
        bool isLocal = name == "local";
        while (name is "local" or "session")
        {
            name = TakeSetting(ref words); // a scope, or the first word of a name
        }

        words.Take("=", "TO");
        isReset |= words.Is("DEFAULT") || (name == "timezone" && words.Is("LOCAL"))
            || (name == "client_encoding" && words.IsAtEnd);
        return SettingChange.Of(name, isLocal, isReset);
    }

    /// <summary>Reads the arguments of set_config. The cursor is at the function's name.</summary>
    public static SettingChange ReadSetConfig(SqlCursor call)
    {
        SqlOperand[] arguments = new SqlOperand[3];
        call.Advance();
        for (int index = 0; index < arguments.Length && call.Take("(", ","); index++)
        {
            arguments[index] = ReadArgument(call);
            call.SkipTo(",", ")");
        }

        return new(arguments[0], arguments[1], arguments[2]);
    }

    /// <summary>Reads a constant or a parameter, with the parentheses and the casts that drivers add.</summary>
    public static SqlOperand ReadArgument(SqlCursor words)
    {
        int depth = 0;
        words.Take("CAST");
        while (words.Take("("))
        {
            depth++;
        }

        SqlOperand operand = TakeOperand(ref words);
        while (depth > 0 || !words.IsAny(",", ")"))
        {
            if (words.Take(")"))
            {
                depth--;
            }
            else if (!words.Take("::", "AS") || (words.Take("pg_catalog") && !words.Take("."))
                || !words.Take("TEXT", "VARCHAR", "NAME", "BOOL", "BOOLEAN"))
            {
                return default;
            }
        }

        return operand;
    }

    private static SqlOperand TakeOperand(ref SqlCursor words)
    {
        bool isNamed = words.Take("@", ":"); // Npgsql replaces these parameters before the server sees them
        SqlOperand operand = words.Kind switch
        {
            TokenKind.Word when isNamed => new(ParameterName: words.Value),
            TokenKind.Word when words.IsAny("TRUE", "FALSE") => new(words.Value),
            TokenKind.Word when words.Is("NULL") => new(IsNull: true),
            TokenKind.Literal => new(words.Value),
            TokenKind.Variable when int.TryParse(words.Text[1..], CultureInfo.InvariantCulture, out int number) =>
                new(Parameter: number),
            _ => default,
        };
        words.Advance();
        return operand;
    }

    /// <summary>Reads a name with dots, or the keywords that stand for a setting.</summary>
    private static string TakeSetting(ref SqlCursor words)
    {
        List<string> parts = [words.IsName ? TakeName(ref words) : ""];
        while (words.Take("."))
        {
            parts.Add(words.IsName ? TakeName(ref words) : "");
        }

        return Canonical(string.Join('.', parts)) switch
        {
            "time" when words.Take("ZONE") => "timezone",
            "xml" when words.Take("OPTION") => "xmloption",
            "names" => "client_encoding",
            "schema" => "search_path",
            "authorization" => "session_authorization",
            string other => other,
        };
    }
}
