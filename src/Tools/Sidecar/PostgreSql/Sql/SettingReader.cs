using System.Data;
using Ccr.Resources.Xa;

namespace Ccr.Sidecar;

/// <summary>Reads SET and RESET.</summary>
internal static class SettingReader
{
    private static readonly SqlStatement SetTransaction = new(SqlKind.SetTransaction, "SET");

    private static readonly SqlStatement ReadOnlySession = SqlStatement.Reject(
        SqlStatement.EndsTransaction, "A whole connection cannot be read-only in a transaction. Use BEGIN READ ONLY.");

    /// <summary>The scanner is after SET.</summary>
    public static SqlStatement ReadSet(PostgreSqlScanner words, IsolationLevel level)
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
                return SqlStatement.Inert;
            case "transaction":
                return words.Take("SNAPSHOT")
                    ? SqlStatement.Plain
                    : TransactionSql.ReadModes(words, SetTransaction, level);
            case "characteristics" when words.Take("AS") && words.Take("TRANSACTION"):
                SqlStatement modes = TransactionSql.ReadModes(
                    words, Changing("default_transaction_isolation", isLocal, isReset: false), level);
                return modes.IsReadOnly ? ReadOnlySession : modes;
        }

        _ = words.Take("=") || words.Take("TO");
        ReadOnlySpan<char> value = words.Rest.IndexOf(';') is >= 0 and int end ? words.Rest[..end] : words.Rest;
        bool isReset = words.Take("DEFAULT") || (name == "timezone" && words.Take("LOCAL")) || words.IsAtEnd;
        return Judge(name, value, level) ?? Changing(name, isLocal, isReset);
    }

    /// <summary>The scanner is after RESET.</summary>
    public static SqlStatement ReadReset(PostgreSqlScanner words)
    {
        string name = TakeSetting(ref words);
        return name == "all"
            ? new(SqlKind.ResetAll)
            : Changing(name == "session" ? TakeSetting(ref words) : name, isLocal: false, isReset: true);
    }

    /// <summary>
    /// Returns the meaning of a value for a mode of transactions, or null. It rejects what the server would accept, and
    /// ignore for the running transaction.
    /// </summary>
    public static SqlStatement? Judge(string name, ReadOnlySpan<char> value, IsolationLevel level)
    {
        IsolationLevel asked =
            value.Contains("serializable", StringComparison.OrdinalIgnoreCase) ? IsolationLevel.Serializable
            : value.Contains("repeatable", StringComparison.OrdinalIgnoreCase) ? IsolationLevel.RepeatableRead
            : IsolationLevel.ReadCommitted;
        bool isOn = value.TrimStart("'\"") is ['t' or 'T' or 'y' or 'Y' or '1', ..] or ['o' or 'O', 'n' or 'N', ..];
        return name switch
        {
            "default_transaction_isolation" => TransactionSql.IfStronger(asked, level),
            "default_transaction_read_only" when isOn => ReadOnlySession,
            "transaction_isolation" => TransactionSql.IfStronger(asked, level) ?? SetTransaction,
            "transaction_read_only" => SetTransaction with { IsReadOnly = isOn },
            _ => null,
        };
    }

    private static SqlStatement Changing(string name, bool isLocal, bool isReset) => SettingSql.Follows(name)
        ? new(SqlKind.Set) { Effects = new() { Changes = [SettingChange.Of(name, isLocal, isReset)] } }
        : SqlStatement.Inert;

    /// <summary>Reads a name with dots, or the keywords that stand for a setting.</summary>
    private static string TakeSetting(ref PostgreSqlScanner words)
    {
        List<string> parts = [SqlReader.TakeName(ref words)];
        while (words.Take("."))
        {
            parts.Add(SqlReader.TakeName(ref words));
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
