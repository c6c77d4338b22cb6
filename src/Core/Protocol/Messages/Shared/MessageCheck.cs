using Ccr.Protocol.Ber;

namespace Ccr.Protocol.Messages;

/// <summary>The Decode method of a family of messages.</summary>
internal delegate IBerMessage? MessageDecoder(ReadOnlySpan<byte> frame, out BerStatus status);

/// <summary>
/// Checks a message before it is sent. A receiver closes the connection after a frame that it cannot decode, which ends
/// every transaction on that connection. The check runs the receiver's decoder, so both sides have the same limits.
/// </summary>
internal static class MessageCheck
{
    /// <summary>Returns null if the receiver can decode the message, or else a refusal that names the limit.</summary>
    public static Refusal? Of(IBerMessage message, MessageDecoder decode)
    {
        BerWriter writer = new();
        message.Write(writer);
        string? limit = decode(writer.Written, out BerStatus status) is null ? status.Limit ?? status.ToString()
            : writer.Written.Length > Limits.FrameOctetsMax
                ? $"A message can have at most {Limits.FrameOctetsMax} bytes, not {writer.Written.Length}."
                : null;
        return limit is null ? null : new Refusal(RefusalCode.Limit, $"{message.GetType().Name} was not sent. {limit}");
    }

    /// <inheritdoc cref="Of(IBerMessage, MessageDecoder)"/>
    public static Refusal? Of(SessionMessage message) => Of(message, SessionMessage.Decode);
}
