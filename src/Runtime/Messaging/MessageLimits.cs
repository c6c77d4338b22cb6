using System.Text;

namespace Ccr.Messaging;

/// <summary>What the inbox and the outbox accept. A value is checked before anything is written.</summary>
internal static class MessageLimits
{
    public const int NameBytes = 200, OptionBytes = 255, HeadersBytes = 16 * 1024, BodyBytes = 1024 * 1024;

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>Checks an ID, a key, a destination or a consumer's name.</summary>
    public static void CheckName(string? text, string what, string parameter)
    {
        if (string.IsNullOrEmpty(text))
        {
            throw new ArgumentException($"The {what} is empty.", parameter);
        }

        CheckSize(BytesOf(text, what, parameter), NameBytes, what, parameter);
        if (text.Contains('\0', StringComparison.Ordinal))
        {
            throw new ArgumentException($"The {what} has the character U+0000, which cannot be stored.", parameter);
        }
    }

    public static void CheckSize(long bytes, int limit, string what, string parameter)
    {
        if (bytes > limit)
        {
            throw new ArgumentException($"The {what} has {bytes} bytes, and the limit is {limit}.", parameter);
        }
    }

    /// <summary>
    /// Counts the UTF-8 bytes of a text. Invalid Unicode is rejected, because two invalid texts could be stored as the
    /// same bytes.
    /// </summary>
    public static int BytesOf(string text, string what, string parameter)
    {
        try
        {
            return Strict.GetByteCount(text);
        }
        catch (EncoderFallbackException e)
        {
            throw new ArgumentException($"The {what} is not valid Unicode.", parameter, e);
        }
    }
}
