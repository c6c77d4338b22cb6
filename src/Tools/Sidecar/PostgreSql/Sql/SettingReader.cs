using System.Data;

namespace Ccr.Sidecar;

/// <summary>Reads SET and RESET.</summary>
internal static class SettingReader
{
    private static readonly SqlStatement SetTransaction = new(SqlKind.SetTransaction, "SET");

    /// <summary>The words begin after SET.</summary>
    public static SqlStatement ReadSet(SqlWords words)
    {
        string name = TakeSetting(ref words);
        bool isLocal = name == "local";
        name = isLocal ? TakeSetting(ref words) : name;
        while (name == "session")
        {
            name = TakeSetting(ref words); // a scope, or the first word of a name
        }

        switch (name)
        {
            case "constraints":
                return new(SqlKind.Lock);
            case "transaction":
                return words.Take("SNAPSHOT") ? SqlStatement.Plain : TransactionSql.ReadModes(words, SetTransaction);
            case "characteristics" when words.Take("AS") && words.Take("TRANSACTION"):
                return Changing(
                    isLocal, isReset: false, "default_transaction_isolation", "default_transaction_read_only");
        }

        _ = words.Take("=") || words.Take("TO");
        ReadOnlySpan<char> value = words.Rest.IndexOf(';') is >= 0 and int end ? words.Rest[..end] : words.Rest;
        bool isReset = words.Take("DEFAULT") || (name == "timezone" && words.Take("LOCAL"))
            || (name == SettingSql.ClientEncoding && words.IsAtEnd);
        return name switch
        {
            SettingSql.Transaction when !isLocal && (isReset || !words.IsAtEnd) =>
                Joining(isReset ? "" : TokenOf(words)),
            "transaction_isolation" => SetTransaction with { Level = LevelOf(value) },
            "transaction_read_only" => SetTransaction with { IsReadOnly = IsOn(value) },
            _ => Changing(isLocal, isReset, name),
        };
    }

    /// <summary>The words begin after RESET.</summary>
    public static SqlStatement ReadReset(SqlWords words) => TakeSetting(ref words) switch
    {
        "all" => new(SqlKind.ResetAll),
        SettingSql.Transaction => Joining(""),
        string name => Changing(isLocal: false, isReset: true, name == "session" ? TakeSetting(ref words) : name),
    };

    public static IsolationLevel LevelOf(ReadOnlySpan<char> value) =>
        value.Contains("serializable", StringComparison.OrdinalIgnoreCase) ? IsolationLevel.Serializable
        : value.Contains("repeatable", StringComparison.OrdinalIgnoreCase) ? IsolationLevel.RepeatableRead
        : IsolationLevel.ReadCommitted;

    public static bool IsOn(ReadOnlySpan<char> value) =>
        value.TrimStart("'\"") is ['t' or 'T' or 'y' or 'Y' or '1', ..] or ['o' or 'O', 'n' or 'N', ..];

    /// <summary>Any other value stands for a token that is not open.</summary>
    private static string TokenOf(SqlWords words) =>
        words.Token is not "'" ? words.TakeName()
        : words.Rest[1..].IndexOf('\'') is >= 0 and int end ? words.Rest.Slice(1, end).ToString()
        : "'";

    private static SqlStatement Joining(string token) => new(SqlKind.Join, "SET") { Name = token };

    private static SqlStatement Changing(bool isLocal, bool isReset, params string[] names)
    {
        SqlEffects effects = new() { Changes = [.. names.Select(name => SettingChange.Of(name, isLocal, isReset))] };
        return SettingSql.Follows(names[0]) ? new(SqlKind.Set) { Effects = effects } : SqlStatement.Inert;
    }

    /// <summary>Reads a name with dots, or the keywords that stand for a setting.</summary>
    private static string TakeSetting(ref SqlWords words)
    {
        List<string> parts = [words.TakeName()];
        while (words.Take("."))
        {
            parts.Add(words.TakeName());
        }

        return SettingSql.Canonical(string.Join('.', parts)) switch
        {
            "time" when words.Take("ZONE") => "timezone",
            "xml" when words.Take("OPTION") => "xmloption",
            "names" => SettingSql.ClientEncoding,
            "schema" => "search_path",
            "authorization" => SettingSql.User,
            string other => other,
        };
    }
}
