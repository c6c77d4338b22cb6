using System.Text;

namespace Ccr.Ccrctl.FileSteps;

/// <summary>Text as editors save it: with a byte-order mark or without, with line ends of Linux or Windows.</summary>
/// <param name="Mark">The byte-order mark, or nothing.</param>
/// <param name="Text">The text behind it.</param>
internal sealed record SavedText(string Mark, string Text)
{
    private const string ByteOrderMark = "\uFEFF";

    /// <summary>The last line's end; a text without one gets that of Linux.</summary>
    public string LineEnd => Text.EndsWith("\r\n", StringComparison.Ordinal) ? "\r\n" : "\n";

    /// <summary>The text alone: no line end behind it, and all others alike.</summary>
    public string Plain => Text.Replace("\r\n", "\n", StringComparison.Ordinal).TrimEnd('\n');

    /// <summary>Null for text in UTF-16, which no file Server's tools read.</summary>
    public static SavedText? Of(ReadOnlySpan<byte> octets)
    {
        if (octets.StartsWith((ReadOnlySpan<byte>)[0xFF, 0xFE]) || octets.StartsWith((ReadOnlySpan<byte>)[0xFE, 0xFF])
            || octets.StartsWith((ReadOnlySpan<byte>)[0]) || (octets.Length > 1 && octets[1] == 0))
        {
            return null;
        }

        string text = Encoding.UTF8.GetString(octets);
        return text.StartsWith(ByteOrderMark, StringComparison.Ordinal)
            ? new SavedText(ByteOrderMark, text[1..])
            : new SavedText("", text);
    }
}
