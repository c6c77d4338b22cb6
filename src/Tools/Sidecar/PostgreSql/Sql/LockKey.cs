using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Sidecar.PostgreSql.Sql;

/// <summary>The key of the advisory lock that a query asks for, if its SQL can be evaluated by itself.</summary>
/// <param name="Arguments">The SQL of the call's one or two arguments.</param>
/// <param name="IsShared">The lock is a shared one.</param>
internal sealed record LockKey(IReadOnlyList<string> Arguments, bool IsShared)
{
    /// <summary>Null unless it is a SELECT without FROM, with one call that has all its parameters.</summary>
    public static LockKey? Of(SqlCursor words)
    {
        LockKey? key = null;
        for (bool isQuery = words.Take("SELECT"); isQuery && !words.IsAtEnd; words.Advance())
        {
            bool isCall = words.IsName && words.Next.Is("(") && Mentions(words, "advisory_");
            if (words.Kind == TokenKind.Variable || words.IsAny("FROM", "WHERE", "CASE")
                || (isCall && (key is not null || Mentions(words, "unlock"))))
            {
                return null;
            }

            if (isCall)
            {
                bool isShared = Mentions(words, "shared");
                words.Advance();
                key = new(TakeArguments(ref words), isShared);
            }
        }

        return key is { Arguments.Count: 1 or 2 } ? key : null;
    }

    /// <summary>A query that has a row if a session's lock would make this call wait.</summary>
    public string FindIn(int processId) =>
        $"SELECT 1 FROM pg_catalog.pg_locks WHERE locktype = 'advisory' AND pid = {processId} "
        + $"AND objsubid = {Arguments.Count} AND {(IsShared ? "mode = 'ExclusiveLock'" : "granted")} AND "
        + (Arguments is [var first, var second]
            ? $"classid::int4 = ({first})::int4 AND objid::int4 = ({second})::int4"
            : $"((classid::int8 << 32) | objid::int8) = ({Arguments[0]})::int8");

    private static bool Mentions(SqlCursor name, string part) =>
        name.Text.Contains(part, StringComparison.OrdinalIgnoreCase);

    /// <summary>Moves from the opening parenthesis to the closing one.</summary>
    private static List<string> TakeArguments(ref SqlCursor words)
    {
        List<string> arguments = [];
        while (words.Take("(", ",") && !words.IsAny(",", ")") && words.Token.Start is int start
            && words.SkipTo(",", ")"))
        {
            arguments.Add(words.Script.Text[start..words.Previous.End]);
        }

        return words.Is(")") ? arguments : [];
    }
}
