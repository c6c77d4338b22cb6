using System.Text;

namespace Ccr.Sidecar;

/// <summary>Finds the meaning of one statement. It leaves errors of syntax to the server.</summary>
internal static class SqlReader
{
    private static readonly SqlStatement Copy = new(SqlKind.Copy);

    /// <param name="words">The statement from its first token.</param>
    /// <param name="mayHaveCalls">See <see cref="SqlCalls.MayBeIn"/>.</param>
    public static SqlStatement Read(SqlWords words, bool mayHaveCalls)
    {
        SqlWords start = words;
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
            "SAVEPOINT" => new(SqlKind.Savepoint) { Name = words.TakeLastName() },
            "RELEASE" => new(SqlKind.Release) { Name = words.TakeLastName() },
            "ROLLBACK" when !words.Take("PREPARED") => new(SqlKind.RollbackTo) { Name = words.TakeLastName() },
            "PREPARE" => new(SqlKind.Prepare, start.Text) { Name = words.TakeName() },
            "DEALLOCATE" => new(SqlKind.Deallocate) { Name = words.TakeLastName() },
            "DECLARE" => ReadDeclare(words),
            "FETCH" or "MOVE" => new(SqlKind.Fetch) { Name = words.TakeLastName() ?? "" },
            "CLOSE" => new(SqlKind.CloseCursor) { Name = words.TakeLastName() },
            _ => SqlStatement.Plain,
        };
        return mayHaveCalls && statement.Kind is SqlKind.Plain or SqlKind.Copy or SqlKind.Prepare
            && !IsDefinition(start)
                ? SqlCalls.Read(start, statement)
                : statement;
    }

    private static SqlStatement ReadDeclare(SqlWords words)
    {
        SqlStatement statement = new(SqlKind.Declare) { Name = words.TakeName() };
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
    private static bool IsDefinition(SqlWords words)
    {
        if (!words.Take("CREATE"))
        {
            return words.Take("ALTER") || words.Take("GRANT") || words.Take("REVOKE") || words.Take("COMMENT");
        }

        _ = words.Take("TEMP") || words.Take("TEMPORARY") || words.Take("UNLOGGED");
        return !words.Take("TABLE");
    }
}
