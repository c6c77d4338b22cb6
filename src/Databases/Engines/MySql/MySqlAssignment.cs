using Ccr.Databases.Contracts.Scanning;

namespace Ccr.Databases.Engines.MySql;

/// <summary>One assignment of a SET statement.</summary>
/// <param name="Name">In upper case: @NAME for a user variable, and @@NAME for any other.</param>
/// <param name="IsGlobal">True if it changes the server's value, and not the session's.</param>
/// <param name="Value">The first token of the value.</param>
internal readonly record struct MySqlAssignment(string Name, bool IsGlobal, SqlCursor Value)
{
    private static readonly string[] GlobalScopes = ["GLOBAL", "PERSIST", "PERSIST_ONLY"];

    /// <param name="set">The word SET.</param>
    public static IEnumerable<MySqlAssignment> AllOf(SqlCursor set)
    {
        bool isGlobal = false; // a keyword applies to the following names too
        for (SqlCursor words = set; words.Take("SET", ","); words.SkipTo(","))
        {
            if (words.Take(GlobalScopes))
            {
                isGlobal = true;
            }
            else if (words.Take("SESSION", "LOCAL"))
            {
                isGlobal = false;
            }

            SqlCursor value = words.Next;
            if (!value.Take("=", ":="))
            {
                continue;
            }

            if (words.IsName)
            {
                yield return new($"@@{words.Value}".ToUpperInvariant(), isGlobal, value);
            }
            else if (UserVariableAt(words) is { } variable)
            {
                yield return new(variable, IsGlobal: false, value);
            }
            else if (words.Kind == TokenKind.Variable)
            {
                string[] parts = words.Value!.ToUpperInvariant()[2..].Split('.');
                yield return new($"@@{parts[^1].Trim('`')}", GlobalScopes.Contains(parts[0]), value);
            }
        }
    }

    /// <summary>The mode that a SET statement gives the session. Null if it sets none, or computes it.</summary>
    public static string? ModeSetBy(SqlCursor set) => AllOf(set)
        .Where(static one => one is { Name: "@@SQL_MODE", IsGlobal: false })
        .Select(static one => ConstantAt(one.Value)).LastOrDefault();

    /// <summary>Returns null for a token that is no user variable.</summary>
    public static string? UserVariableAt(SqlCursor token)
    {
        if (token.Kind != TokenKind.Variable || token.Text is ['@', '@', ..])
        {
            return null;
        }

        string? name = token.Text is ['@', '\'' or '"' or '`', ..]
            ? token.Script.Scanner.Unquote(token.Text[1..])
            : token.Text[1..].ToString();
        return UserVariable(name!);
    }

    /// <summary>Returns a user variable in upper case, with quotes only if it needs them.</summary>
    public static string UserVariable(string name)
    {
        bool isPlain = name.All(static one => char.IsLetterOrDigit(one) || one is '_' or '.' or '$');
        return $"@{(isPlain ? name : Quoted(name))}".ToUpperInvariant();
    }

    public static string Quoted(string name) => $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    private static string? ConstantAt(SqlCursor value) =>
        (value.IsName || value.Kind == TokenKind.Literal) && !value.Is("DEFAULT")
        && (value.Next.IsAtEnd || value.Next.Is(","))
            ? value.Value
            : null;
}
