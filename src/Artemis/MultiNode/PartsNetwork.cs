using System.Net;
using System.Net.Sockets;
using Ccr.Protocol.Messages;

namespace Ccr.Artemis;

/// <summary>
/// The addresses and packets of the private network between the parts of a group (jacket/parts_network.h). A host is
/// the last number of an address there.
/// </summary>
internal static class PartsNetwork
{
    internal const int HomeHost = GroupSettings.HomeHost;

    private const int HeadBytes = 20; // of IPv4

    private static ReadOnlySpan<byte> Prefix => [198, 18, 0];

    /// <summary>Returns the address of a host, such as "198.18.0.2".</summary>
    public static string AddressOf(int host) => new IPAddress([.. Prefix, (byte)host]).ToString();

    /// <summary>Returns the host of an address, or null if no part can have that address.</summary>
    public static int? HostOf(string address) =>
        IPAddress.TryParse(address, out IPAddress? ip) && ip.AddressFamily == AddressFamily.InterNetwork
        && HostAt(ip.GetAddressBytes()) is > HomeHost and <= PartState.HostMax and var host
            ? host
            : null;

    /// <summary>The host that a packet is from; 0: none of this network.</summary>
    internal static int SenderOf(ReadOnlySpan<byte> packet) => packet.Length < HeadBytes ? 0 : HostAt(packet[12..]);

    /// <summary>The host that it is for.</summary>
    internal static int ReceiverOf(ReadOnlySpan<byte> packet) => packet.Length < HeadBytes ? 0 : HostAt(packet[16..]);

    /// <summary>True for a FIN or a reset of TCP.</summary>
    internal static bool EndsConnection(ReadOnlySpan<byte> packet)
    {
        const int Tcp = 6, FlagsAt = 13, FinOrReset = 0b101;
        int at = packet.Length < HeadBytes ? packet.Length : ((packet[0] & 0xF) * 4) + FlagsAt;
        return at < packet.Length && packet[9] == Tcp && (packet[at] & FinOrReset) != 0;
    }

    /// <summary>True for a line of /proc/net/tcp or tcp6 whose end another host has not acknowledged yet.</summary>
    internal static bool IsClosing(string line) =>
        line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, _, var peer, "04" or "09" or "0B", ..]
        && peer.Contains("0012C6:", StringComparison.Ordinal);

    private static int HostAt(ReadOnlySpan<byte> address) => address.StartsWith(Prefix) ? address[Prefix.Length] : 0;
}
