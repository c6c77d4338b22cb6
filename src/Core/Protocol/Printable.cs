using System.Globalization;
using System.Text;

namespace Ccr.Protocol;

/// <summary>
/// Text of others as it may stand in a line for people: what would move the cursor, change colours, begin a new line or
/// turn the direction of reading is written as its number.
/// </summary>
internal static class Printable
{
    /// <summary>The text, with each such character as <c>\u001B</c>; the same text where it has none.</summary>
    public static string Of(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int first = FirstUnprintable(text);
        if (first < 0)
        {
            return text;
        }

        StringBuilder shown = new(text, 0, first, text.Length + 16);
        for (int i = first; i < text.Length; i++)
        {
            if (IsPrintable(text, i))
            {
                shown.Append(text[i]);
            }
            else
            {
                shown.Append(CultureInfo.InvariantCulture, $"\\u{(int)text[i]:X4}");
            }
        }

        return shown.ToString();
    }

    /// <summary>The same for text of several lines: line breaks and tabs stay what they are.</summary>
    public static string Lines(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return FirstUnprintable(text) < 0
            ? text
            : string.Join('\n', text.ReplaceLineEndings("\n").Split('\n').Select(
                line => string.Join('\t', line.Split('\t').Select(Of))));
    }

    /// <summary>A message without its full stop, which only some have, for use inside a sentence.</summary>
    public static string Clause(string message)
    {
        ArgumentNullException.ThrowIfNull(message);
        return message.TrimEnd('.');
    }

    private static int FirstUnprintable(string text)
    {
        for (int i = 0; i < text.Length; i++)
        {
            if (!IsPrintable(text, i))
            {
                return i;
            }
        }

        return -1;
    }

    private static bool IsPrintable(string text, int at) => text[at] switch
    {
        >= ' ' and <= '~' => true,
        '\u061C' or '\u200E' or '\u200F' or '\uFEFF' => false,
        >= '\u2028' and <= '\u202E' => false, // line and paragraph separators, and turns of direction
        >= '\u2066' and <= '\u2069' => false,
        char c when char.IsHighSurrogate(c) => at + 1 < text.Length && char.IsLowSurrogate(text[at + 1]),
        char c when char.IsLowSurrogate(c) => at > 0 && char.IsHighSurrogate(text[at - 1]),
        char c => !char.IsControl(c),
    };
}
