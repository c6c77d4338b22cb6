using System.Text;

namespace Ccr.Protocol;

/// <summary>Words of shell lines that are printed for copying.</summary>
internal static class ShellWord
{
    private const string Plain = "%+,-./:=@_";

    /// <summary>
    /// The text as one word of a shell: as it is where no shell sees anything in it, else in quotes. What would move a
    /// terminal's cursor is written by its number.
    /// </summary>
    public static string Quoted(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (OperatingSystem.IsWindows())
        {
            // What cmd and PowerShell have in common.
            return text.Length > 0 && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '\\' or ':' or '.' or '-')
                ? text
                : $"\"{Printable.Of(text).Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
        }

        if (text.Length > 0
            && text.All(c => char.IsAsciiLetterOrDigit(c) || Plain.Contains(c, StringComparison.Ordinal)))
        {
            return text;
        }

        return text.Any(char.IsControl)
            ? $"$'{Numbered(text)}'"
            : $"'{text.Replace("'", "'\\''", StringComparison.Ordinal)}'";
    }

    private static string Numbered(string text)
    {
        StringBuilder word = new();
        foreach (char c in text)
        {
            if (char.IsControl(c))
            {
                foreach (byte octet in Encoding.UTF8.GetBytes([c]))
                {
                    word.Append('\\').Append(Convert.ToString(octet, 8).PadLeft(3, '0'));
                }
            }
            else
            {
                word.Append(c is '\'' or '\\' ? "\\" : "").Append(c);
            }
        }

        return word.ToString();
    }
}
