using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Ccr.Common.OperatingSystem;

/// <summary>
/// Decodes the files and the input of users. Text is UTF-8, unless a byte order mark names another encoding. The mark
/// is not part of the text, and no byte is ever replaced.
/// </summary>
/// <remarks><see cref="StreamReader"/> cannot do this: after most marks, it replaces invalid bytes.</remarks>
internal static class StrictText
{
    private static readonly Encoding Utf8 = new UTF8Encoding(true, throwOnInvalidBytes: true);

    /// <summary>UTF-32 comes before UTF-16, whose mark is the start of its own.</summary>
    private static readonly Encoding[] Marked =
    [
        Utf8,
        new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UTF32Encoding(bigEndian: true, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
        new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
    ];

    /// <summary>Returns false for bytes that are not text.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out string? text)
    {
        Encoding encoding = EncodingOf(bytes, out int markLength);
        try
        {
            text = encoding.GetString(bytes[markLength..]);
            return true;
        }
        catch (DecoderFallbackException)
        {
            text = null;
            return false;
        }
    }

    /// <summary>Decodes data, which may contain any character.</summary>
    /// <param name="bytes">The whole text.</param>
    /// <param name="source">The subject of an error's sentence, such as a file's name in quotes.</param>
    /// <exception cref="InvalidDataException">The bytes are not text.</exception>
    public static string Decode(ReadOnlySpan<byte> bytes, string source) => TryDecode(bytes, out string? text)
        ? text
        : throw new InvalidDataException(
            $"{source} is not valid {EncodingOf(bytes, out _).WebName.ToUpperInvariant()} text. Save it as UTF-8.");

    /// <summary>Decodes settings, a script or a key. These never contain a NUL.</summary>
    /// <inheritdoc cref="Decode" path="/param|/exception"/>
    public static string DecodeWithoutNul(ReadOnlySpan<byte> bytes, string source)
    {
        string text = Decode(bytes, source);
        if (text.Contains('\0', StringComparison.Ordinal))
        {
            throw new InvalidDataException(
                $"{source} contains a NUL character, as UTF-16 without a byte order mark does. Save it as UTF-8.");
        }

        return text;
    }

    private static Encoding EncodingOf(ReadOnlySpan<byte> bytes, out int markLength)
    {
        foreach (Encoding encoding in Marked)
        {
            if (bytes.StartsWith(encoding.Preamble))
            {
                markLength = encoding.Preamble.Length;
                return encoding;
            }
        }

        markLength = 0;
        return Utf8;
    }
}
