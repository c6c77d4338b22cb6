using System.Buffers.Binary;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;

namespace Ccr.Resources.Databases;

/// <summary>
/// An operator's request, or its response, as a value of a slot's state. Version 1 is the byte 1, the epoch (4 bytes),
/// the expiry in Unix seconds (8 bytes), and a message of CCR-Session.asn1. Numbers are big-endian.
/// </summary>
/// <param name="Epoch">The only epoch of the slot that may execute the request.</param>
/// <param name="Expires">The request is rejected after this time, because its sender has stopped waiting.</param>
/// <param name="Message">
/// The request or the response. A request's reference is random, and the response repeats it.
/// </param>
internal sealed record StoredOrder(uint Epoch, long Expires, SessionMessage Message)
{
    public const string RequestName = "order", ResponseName = "response";

    private const int Version = 1, HeadBytes = 13;

    public long Reference => ((IReferenceMessage)Message).Reference;

    /// <summary>Parses a stored value. Returns null for an unknown format, such as a later version.</summary>
    public static StoredOrder? Read(ReadOnlySpan<byte> value) =>
        value is [Version, ..] && value.Length > HeadBytes
        && SessionMessage.Decode(value[HeadBytes..], out _) is IReferenceMessage and SessionMessage message
            ? new StoredOrder(
                BinaryPrimitives.ReadUInt32BigEndian(value[1..]), BinaryPrimitives.ReadInt64BigEndian(value[5..]),
                message)
            : null;

    public byte[] ToBytes()
    {
        BerWriter writer = new();
        Message.Write(writer);
        byte[] value = [Version, .. new byte[HeadBytes - 1], .. writer.Written];
        BinaryPrimitives.WriteUInt32BigEndian(value.AsSpan(1), Epoch);
        BinaryPrimitives.WriteInt64BigEndian(value.AsSpan(5), Expires);
        return value;
    }
}
