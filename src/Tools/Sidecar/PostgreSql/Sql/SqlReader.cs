using System.Text;
using Ccr.Resources.Xa;

namespace Ccr.Sidecar;

/// <summary>Finds the meaning of one statement. It leaves errors of syntax to the server.</summary>
internal static class SqlReader
{
    /// <summary>PostgreSQL cuts longer names short.</summary>
    private const int NameBytes = 63;

    private static readonly SqlStatement Copy = new(SqlKind.Copy);

    /// <param name="words">A scanner at the statement's first token.</param>
    /// <param name="mayHaveCalls">See <see cref="SqlCalls.MayBeIn"/>.</param>
    public static SqlStatement Read(PostgreSqlScanner words, bool mayHaveCalls)
    {
        PostgreSqlScanner start = words;
        if (words.TakeEnding())
        {
            return TransactionSql.ReadEnding(start);
        }

        Span<char> first = stackalloc char[nameof(SqlKind.Deallocate).Length];
        Ascii.ToUpper(start.Token.Length <= first.Length ? start.Token : "", first, out int length);
        words = start;
        words.Advance();
        SqlStatement statement = first[..length] switch
        {
            "COPY" => Copy,
            "SHOW" or "UNLISTEN" => SqlStatement.Inert,
            "LOCK" => new(SqlKind.Lock),
            "BEGIN" => TransactionSql.ReadBegin(words, "BEGIN"),
            "START" when words.Take("TRANSACTION") => TransactionSql.ReadBegin(words, "START TRANSACTION"),
            "SET" => SettingReader.ReadSet(words),
            "RESET" => SettingReader.ReadReset(words),
            "DISCARD" when words.Take("ALL") => new(SqlKind.DiscardAll, "DISCARD ALL"),
            "SAVEPOINT" => new(SqlKind.Savepoint) { Name = LastName(words) },
            "RELEASE" => new(SqlKind.Release) { Name = LastName(words) },
            "ROLLBACK" when !words.Take("PREPARED") => new(SqlKind.RollbackTo) { Name = LastName(words) },
            "PREPARE" => new(SqlKind.Prepare, TextOf(start)) { Name = TakeName(ref words) },
            "DEALLOCATE" => new(SqlKind.Deallocate) { Name = LastName(words) },
            "DECLARE" => ReadDeclare(words),
            "FETCH" or "MOVE" => new(SqlKind.Fetch) { Name = LastName(words) ?? "" },
            "CLOSE" => new(SqlKind.CloseCursor) { Name = LastName(words) },
            _ => SqlStatement.Plain,
        };
        return mayHaveCalls && statement.Kind is SqlKind.Plain or SqlKind.Copy or SqlKind.Prepare
            && !IsDefinition(start)
                ? SqlCalls.Read(start, statement)
                : statement;
    }

    /// <summary>Reads a name, which is in lower case unless it is quoted.</summary>
    public static string TakeName(ref PostgreSqlScanner words)
    {
        StringBuilder name = new();
        if (words.Token is not "\"" && !words.IsAtEnd)
        {
            name.Append(SettingSql.Canonical(words.Token.ToString()));
            words.Advance();
        }
        else
        {
            // The scanner reads a doubled quote as the border between two names.
            for (bool goesOn = !words.IsAtEnd; goesOn; words.Advance())
            {
                ReadOnlySpan<char> text = words.Rest[1..];
                int end = text.IndexOf('"') is >= 0 and int at ? at : text.Length;
                goesOn = text[end..] is ['"', '"', ..];
                name.Append(text[..(goesOn ? end + 1 : end)]);
            }
        }

        return name.ToString(0, Math.Min(name.Length, NameBytes));
    }

    private static string TextOf(PostgreSqlScanner words)
    {
        ReadOnlySpan<char> text = words.Rest;
        while (!words.IsAtEnd)
        {
            words.Advance();
        }

        return text[..^words.Rest.Length].ToString();
    }

    /// <summary>The name with which a statement ends. Null for ALL.</summary>
    private static string? LastName(PostgreSqlScanner words)
    {
        string? name = "";
        while (!words.IsAtEnd)
        {
            name = words.Take("ALL") ? null : TakeName(ref words);
        }

        return name;
    }

    private static SqlStatement ReadDeclare(PostgreSqlScanner words)
    {
        SqlStatement statement = new(SqlKind.Declare) { Name = TakeName(ref words) };
        for (; !words.IsAtEnd && !words.Take("FOR"); words.Advance())
        {
            if (words.Take("WITH"))
            {
                return statement with { IsHeld = true };
            }
        }

        return statement;
    }

    /// <summary>Such a statement only names the functions in it.</summary>
    private static bool IsDefinition(PostgreSqlScanner words)
    {
        if (!words.Take("CREATE"))
        {
            return words.Take("ALTER") || words.Take("GRANT") || words.Take("REVOKE") || words.Take("COMMENT");
        }

        _ = words.Take("TEMP") || words.Take("TEMPORARY") || words.Take("UNLOGGED");
        return !words.Take("TABLE");
    }
}
