using System.Buffers.Binary;

namespace Ccr.Artemis;

/// <summary>
/// What the kernel of a part that has left would answer (RFC 9293, 3.10.7.1). Without it a connection that is closed
/// afterwards would wait for minutes, and keep the group from its checkpoints.
/// </summary>
internal static class TcpReset
{
    private const int HeadOctets = 20; // of IPv4, and of TCP
    private const byte Tcp = 6;
    private const byte Reset = 0x04;
    private const byte Acknowledges = 0x10;

    /// <summary>Null for all but a segment of a connection: who calls may do so until a part is there.</summary>
    internal static byte[]? For(ReadOnlySpan<byte> packet)
    {
        int at = packet.Length < HeadOctets ? 0 : (packet[0] & 0xF) * 4;
        if (at < HeadOctets || packet.Length < at + HeadOctets || packet[9] != Tcp
            || (packet[at + 13] & (Reset | Acknowledges)) != Acknowledges)
        {
            return null;
        }

        ReadOnlySpan<byte> segment = packet[at..];
        byte[] answer =
        [
            0x45, 0, 0, 2 * HeadOctets, 0, 0, 0x40, 0, 64, Tcp, 0, 0, .. packet[16..20], .. packet[12..16],
            .. segment[2..4], .. segment[..2], .. segment[8..12], 0, 0, 0, 0, 0x50, Reset, 0, 0, 0, 0, 0, 0,
        ];
        BinaryPrimitives.WriteUInt16BigEndian(answer.AsSpan(10), Checksum(answer.AsSpan(0, HeadOctets), 0));
        BinaryPrimitives.WriteUInt16BigEndian(answer.AsSpan(36), Checksum(answer.AsSpan(12), Tcp + HeadOctets));
        return answer;
    }

    private static ushort Checksum(ReadOnlySpan<byte> octets, int sum)
    {
        for (; !octets.IsEmpty; octets = octets[2..])
        {
            sum += BinaryPrimitives.ReadUInt16BigEndian(octets);
            sum = (sum & 0xFFFF) + (sum >> 16);
        }

        return (ushort)~sum;
    }
}
