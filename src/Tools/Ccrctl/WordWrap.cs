using System.Text;
using System.Text.RegularExpressions;

namespace Ccr.Ccrctl;

/// <summary>Breaks a sentence between words. Whatever a user may copy stays on one line.</summary>
internal static partial class WordWrap
{
    public static string Of(string line, int columns)
    {
        if (columns <= 0 || line.Length <= columns || Preformatted().IsMatch(line))
        {
            return line;
        }

        string indent = line[..^line.TrimStart(' ').Length];
        StringBuilder wrapped = new(indent);
        int used = indent.Length;
        foreach (string word in Word().Matches(line).Select(match => match.Value))
        {
            bool isFirst = wrapped.Length == indent.Length, fits = isFirst || used + 1 + word.Length <= columns;
            wrapped.Append(isFirst ? "" : fits ? " " : Environment.NewLine + indent).Append(word);
            used = (isFirst ? used : fits ? used + 1 : indent.Length) + word.Length;
        }

        return wrapped.ToString();
    }

    /// <summary>JSON, columns, and a line that begins with a command, SQL or a comment of SQL.</summary>
    [GeneratedRegex(@"^\s*([{\[$]|--|\./|sudo |[A-Z]{2,} [A-Z]{2,})|\S  +\S|[\t\n]")]
    private static partial Regex Preformatted();

    /// <summary>Text in quotes is one word. So is a command of ccrctl, up to the end of its sentence.</summary>
    [GeneratedRegex(@"\(?'[^']*'\S*|(ccrctl|\S*ccr ctl) [a-z-].*?([.,;](?= )|$)|\S+")]
    private static partial Regex Word();
}
