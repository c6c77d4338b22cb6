using System.Globalization;
using System.Text;

namespace Ccr.Resources.Xa;

/// <summary>
/// Texts and names of others as SQL writes them: in statements, and in lines that people copy. Whoever may prepare a
/// transaction chooses its name, and nothing in it may end the quotes or hide on a terminal.
/// </summary>
internal static class SqlText
{
    /// <summary>
    /// A text for PostgreSQL, whatever <c>standard_conforming_strings</c> says: <c>'it''s'</c>, and <c>E'..'</c> where
    /// it has a backslash or what cannot be seen.
    /// </summary>
    public static string Literal(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        StringBuilder quoted = new("'", text.Length + 8);
        bool isEscaped = false;
        foreach (Rune letter in text.EnumerateRunes())
        {
            if (letter.Value == '\'')
            {
                quoted.Append("''");
            }
            else if (letter.Value == '\\')
            {
                quoted.Append(@"\\");
                isEscaped = true;
            }
            else if (IsSeen(letter))
            {
                quoted.Append(letter);
            }
            else
            {
                quoted.Append(CultureInfo.InvariantCulture, $@"\U{letter.Value:x8}");
                isEscaped = true;
            }
        }

        return (isEscaped ? "E" : "") + quoted.Append('\'');
    }

    /// <summary>A role's or a database's name for PostgreSQL: as it is where that is enough, else in quotes.</summary>
    public static string Name(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (text.Length > 0 && text[0] is '_' or (>= 'a' and <= 'z')
            && text.All(c => c is '_' or (>= 'a' and <= 'z') or (>= '0' and <= '9')))
        {
            return text;
        }

        return text.EnumerateRunes().All(IsSeen)
            ? $"\"{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\""
            : string.Concat("U&\"", string.Concat(text.EnumerateRunes().Select(InName)), "\"");
    }

    private static string InName(Rune letter) => letter.Value switch
    {
        '"' => "\"\"",
        '\\' => @"\\",
        _ => IsSeen(letter)
            ? letter.ToString()
            : string.Create(CultureInfo.InvariantCulture, $@"\+{letter.Value:x6}"),
    };

    /// <summary>False for control characters, and for those that change the direction or the order of others.</summary>
    private static bool IsSeen(Rune letter) => letter.Value == ' ' || Rune.GetUnicodeCategory(letter) is not (
        UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator
        or UnicodeCategory.ParagraphSeparator or UnicodeCategory.SpaceSeparator or UnicodeCategory.PrivateUse
        or UnicodeCategory.OtherNotAssigned or UnicodeCategory.Surrogate);
}
