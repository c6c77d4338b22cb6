using System.Data;
using Ccr.Databases.Contracts.Scanning;
using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar;

/// <summary>Reads SET and RESET.</summary>
internal static class SettingReader
{
    private static readonly SqlStatement SetTransaction = new(SqlKind.SetTransaction, "SET");

    /// <summary>The words begin at SET or RESET.</summary>
    public static SqlStatement Read(SqlCursor words)
    {
        bool isSet = words.Is("SET");
        SettingChange change = PostgreSqlSyntax.TakeSet(ref words);
        (bool isLocal, bool isReset) = (change.IsLocal == true, change.IsReset);
        return change.Name switch
        {
            "all" when !isSet => new(SqlKind.ResetAll),
            "constraints" when isSet => new(SqlKind.SetConstraints),
            "transaction" when isSet && words.Is("SNAPSHOT") => SqlStatement.Plain,
            "transaction" when isSet => TransactionSql.ReadModes(words, SetTransaction),
            "transaction_isolation" when isSet => SetTransaction with { Level = LevelOf(words.Value) },
            "transaction_read_only" when isSet => SetTransaction with { IsReadOnly = IsOn(words.Value) },
            "characteristics" when words.Take("AS") && words.Take("TRANSACTION") =>
                Changing(isLocal, isReset: false, "default_transaction_isolation", "default_transaction_read_only"),
            SettingSql.Transaction when !isLocal && (isReset || !words.IsAtEnd) =>
                Joining(isReset ? "" : TokenOf(words)),
            _ => Changing(isLocal, isReset, change.Name!),
        };
    }

    public static IsolationLevel LevelOf(ReadOnlySpan<char> value) =>
        value.Contains("serializable", StringComparison.OrdinalIgnoreCase) ? IsolationLevel.Serializable
        : value.Contains("repeatable", StringComparison.OrdinalIgnoreCase) ? IsolationLevel.RepeatableRead
        : IsolationLevel.ReadCommitted;

    public static bool IsOn(ReadOnlySpan<char> value) =>
        value.TrimStart("'\"") is ['t' or 'T' or 'y' or 'Y' or '1', ..] or ['o' or 'O', 'n' or 'N', ..];

    /// <summary>Any other value stands for a token that is not open.</summary>
    private static string TokenOf(SqlCursor words) => words.Kind switch
    {
        TokenKind.Word => PostgreSqlSyntax.TakeName(ref words),
        TokenKind.Literal or TokenKind.QuotedName => words.Value ?? "'",
        _ => "'",
    };

    private static SqlStatement Joining(string token) => new(SqlKind.Join, "SET") { Name = token };

    private static SqlStatement Changing(bool isLocal, bool isReset, params string[] names)
    {
        SqlEffects effects = new() { Changes = [.. names.Select(name => SettingChange.Of(name, isLocal, isReset))] };
        return SettingSql.Follows(names[0]) ? new(SqlKind.Set) { Effects = effects } : SqlStatement.Inert;
    }
}
