using System.Buffers;
using Ccr.Common.OperatingSystem;

namespace Ccr.Ccrctl.Frames;

/// <summary>Hexadecimal digits as people paste them: with spaces, line breaks, colons, or 0x in front.</summary>
internal static class Hex
{
    private static readonly SearchValues<char> Separators = SearchValues.Create(" \t\r\n:,-\u00A0");
    private static readonly SearchValues<char> Digits = SearchValues.Create("0123456789abcdefABCDEF");

    /// <summary>Reads them; null when there is anything else.</summary>
    /// <param name="text">The digits.</param>
    /// <param name="exitCode">For an odd number of digits.</param>
    public static byte[]? Read(string text, int exitCode = ExitCodes.Usage)
    {
        ArrayBufferWriter<char> digits = new();
        foreach (Range range in text.AsSpan().SplitAny(Separators))
        {
            ReadOnlySpan<char> part = text.AsSpan(range);
            part = part.StartsWith("0x", StringComparison.OrdinalIgnoreCase) ? part[2..] : part;
            if (part.ContainsAnyExcept(Digits))
            {
                return null;
            }

            digits.Write(part);
        }

        return digits.WrittenCount == 0 ? null
            : digits.WrittenCount % 2 == 0 ? Convert.FromHexString(digits.WrittenSpan)
            : throw new CommandFailedException(
                exitCode, $"These are {digits.WrittenCount} hexadecimal digits, an odd number: a byte has two.");
    }

    /// <summary>What a file holds: hexadecimal text, or the octets themselves.</summary>
    public static byte[] Content(byte[] file) =>
        StrictText.TryDecode(file, out string? text) ? Read(text, ExitCodes.Refused) ?? file : file;
}
