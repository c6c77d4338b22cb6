using System.Text;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar;

/// <summary>Finds the meaning of one statement. It leaves errors of syntax to the server.</summary>
internal static class SqlReader
{
    private static readonly SqlStatement Copy = new(SqlKind.Copy);

    /// <param name="words">The statement from its first token.</param>
    /// <param name="mayHaveCalls">See <see cref="SqlCalls.MayBeIn"/>.</param>
    public static SqlStatement Read(SqlCursor words, bool mayHaveCalls)
    {
        if (PostgreSqlSyntax.EndsTransaction(words))
        {
            return TransactionSql.ReadEnding(words);
        }

        SqlCursor start = words;
        Span<char> first = stackalloc char[nameof(SqlKind.Deallocate).Length];
        Ascii.ToUpper(start.Text.Length <= first.Length ? start.Text : "", first, out int length);
        words.Advance();
        SqlStatement statement = first[..length] switch
        {
            "COPY" => Copy,
            "SHOW" or "UNLISTEN" => SqlStatement.Inert,
            "LOCK" => new(SqlKind.Lock),
            "BEGIN" => TransactionSql.ReadBegin(words, "BEGIN"),
            "START" when words.Take("TRANSACTION") => TransactionSql.ReadBegin(words, "START TRANSACTION"),
            "SET" or "RESET" => SettingReader.Read(start),
            "DISCARD" when words.Take("ALL") => new(SqlKind.DiscardAll, "DISCARD ALL"),
            "SAVEPOINT" => new(SqlKind.Savepoint) { Name = LastNameOf(words) },
            "RELEASE" => new(SqlKind.Release) { Name = LastNameOf(words) },
            "ROLLBACK" when !words.Take("PREPARED") => new(SqlKind.RollbackTo) { Name = LastNameOf(words) },
            "PREPARE" => new(SqlKind.Prepare, start.Script.Text[start.Token.Start..start.End.Token.Start])
            {
                Name = PostgreSqlSyntax.TakeName(ref words),
            },
            "DEALLOCATE" => new(SqlKind.Deallocate) { Name = LastNameOf(words) },
            "DECLARE" => ReadDeclare(words),
            "FETCH" or "MOVE" => new(SqlKind.Fetch) { Name = LastNameOf(words) ?? "" },
            "CLOSE" => new(SqlKind.CloseCursor) { Name = LastNameOf(words) },
            _ => SqlStatement.Plain,
        };
        return mayHaveCalls && statement.Kind is SqlKind.Plain or SqlKind.Copy or SqlKind.Prepare
            && !PostgreSqlSyntax.IsDefinition(start)
                ? SqlCalls.Read(start, statement)
                : statement;
    }

    private static SqlStatement ReadDeclare(SqlCursor words)
    {
        SqlStatement statement = new(SqlKind.Declare) { Name = PostgreSqlSyntax.TakeName(ref words) };
        for (; !words.IsAtEnd && !words.Take("FOR"); words.Advance())
        {
            if (words.Take("WITH"))
            {
                return statement with { IsHeld = true };
            }
        }

        return statement;
    }

    /// <summary>Reads the name with which the statement ends. Null for ALL.</summary>
    private static string? LastNameOf(SqlCursor words)
    {
        string? name = "";
        while (!words.IsAtEnd)
        {
            name = words.Take("ALL") ? null : PostgreSqlSyntax.TakeName(ref words);
        }

        return name;
    }
}
