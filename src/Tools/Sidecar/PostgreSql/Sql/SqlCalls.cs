using System.Buffers;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Ccr.Sidecar;

/// <summary>Finds set_config, the functions of advisory locks, and EXECUTE within one statement.</summary>
internal static partial class SqlCalls
{
    private const int ChangesMax = 100, OperandChars = 200;
    private const RegexOptions Options =
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    private static readonly SearchValues<string> Signs =
        SearchValues.Create(["set_config", "advisory_", "execute"], StringComparison.OrdinalIgnoreCase);

    /// <summary>False if no statement of the text needs <see cref="Read"/>.</summary>
    public static bool MayBeIn(string sql) => sql.AsSpan().ContainsAny(Signs);

    /// <summary>Adds the calls in the rest of a statement to its meaning.</summary>
    public static SqlStatement Read(SqlWords words, SqlStatement statement)
    {
        (SqlEffects effects, bool isBlock) = (SqlEffects.None, words.Take("DO"));
        while (!words.IsAtEnd && effects.Changes.Count <= ChangesMax)
        {
            ReadOnlySpan<char> text = words.Rest;
            if (words.Take("EXECUTE"))
            {
                statement = statement.Kind != SqlKind.Plain ? statement
                    : new(SqlKind.Execute) { Name = words.TakeName() };
                continue;
            }

            words.Advance();
            text = text[..^words.Rest.Length];
            if (isBlock || (words.Token is "(" && text is not ['\'' or '$', ..]))
            {
                effects = AddLocks(effects, text);
            }

            if (words.Token is "(" && SetConfig().IsMatch(text))
            {
                effects = effects with { Changes = [.. effects.Changes, ReadArguments(words)] };
            }
        }

        // Calls beyond the limit count as one whose arguments are computed.
        return effects.IsEmpty ? statement : statement with
        {
            Effects = words.IsAtEnd ? effects : effects with { Changes = [new(default, default, default)] },
        };
    }

    private static SqlEffects AddLocks(SqlEffects effects, ReadOnlySpan<char> text)
    {
        foreach (ValueMatch match in LockFunction().EnumerateMatches(text))
        {
            string name = text.Slice(match.Index, match.Length).ToString().ToUpperInvariant();
            effects = name.Contains("XACT", StringComparison.Ordinal) ? effects with { LocksForTransaction = true }
                : name.EndsWith("ALL", StringComparison.Ordinal) ? effects with { UnlocksAll = true }
                : name.Contains("UNLOCK", StringComparison.Ordinal) ? effects with { Unlocks = effects.Unlocks + 1 }
                : effects with { Locks = effects.Locks + 1 };
        }

        return effects;
    }

    /// <summary>The words begin at the opening parenthesis.</summary>
    private static SettingChange ReadArguments(SqlWords words)
    {
        SqlOperand[] arguments = new SqlOperand[3];
        for (int index = 0; index < arguments.Length && (words.Take("(") || words.Take(",")); index++)
        {
            ReadOnlySpan<char> text = words.Rest;
            for (int depth = 0; !words.IsAtEnd && (depth > 0 || words.Token is not ("," or ")")); words.Advance())
            {
                depth += words.Token is "(" or "[" ? 1 : words.Token is ")" or "]" ? -1 : 0;
            }

            text = text[..^words.Rest.Length];
            arguments[index] = text.Length <= OperandChars ? OperandOf(text.ToString()) : default;
        }

        return new(arguments[0], arguments[1], arguments[2]);
    }

    private static SqlOperand OperandOf(string text)
    {
        GroupCollection parts = Operand().Match(text).Groups;
        return new(
            parts["text"].Success ? parts["text"].Value : null, parts["null"].Success,
            parts["number"].Success ? int.Parse(parts["number"].ValueSpan, CultureInfo.InvariantCulture) : 0);
    }

    [GeneratedRegex(@"\bpg_(try_)?advisory_(xact_lock|lock|unlock)(_shared|_all)?\b", Options)]
    private static partial Regex LockFunction();

    [GeneratedRegex(@"^""?set_config\b", Options)]
    private static partial Regex SetConfig();

    /// <summary>A constant or a parameter, with the parentheses and the casts that drivers add.</summary>
    [GeneratedRegex(
        """
        ^(CAST)?[(\s]*('(?<text>[^'\\]*)'|(?<text>TRUE|FALSE)|(?<null>NULL)|\$(?<number>[0-9]{1,5}))
        [)\s]*((::|AS\s)\s*(pg_catalog\.)?(TEXT|VARCHAR|NAME|BOOL|BOOLEAN)[)\s]*)*\z
        """,
        Options | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Operand();
}
