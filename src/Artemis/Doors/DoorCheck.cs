using System.Net;
using System.Net.Sockets;

namespace Ccr.Artemis;

/// <summary>Checks on the backup that a failover could open the group's doors. It changes nothing.</summary>
internal static class DoorCheck
{
    private const int IpLevel = 0;
    private const int FreeBind = 15; // IP_FREEBIND, which also applies to IPv6 sockets

    internal static IEnumerable<string?> Objections(GroupSettings settings) => settings.Doors
        .Where(door => door.LeadsIn).Select(door => new IPEndPoint(IPAddress.Parse(door.Host), door.Port))
        .Select(endpoint => WhyNotBound(endpoint, isAddedLater: endpoint.Address.ToString() == settings.Address))
        .Prepend(settings.Address is { } address ? ServiceAddress.Parse(address).Objection() : null);

    private static string? WhyNotBound(IPEndPoint endpoint, bool isAddedLater)
    {
        try
        {
            using Socket socket = new(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.SetRawSocketOption(IpLevel, FreeBind, BitConverter.GetBytes(isAddedLater ? 1 : 0));
            socket.Bind(endpoint);
            return null;
        }
        catch (SocketException failed)
        {
            return failed.SocketErrorCode switch
            {
                // Two nodes on one machine: the primary's door has the port.
                SocketError.AddressAlreadyInUse when IPAddress.IsLoopback(endpoint.Address) => null,
                SocketError.AccessDenied => $"The door {endpoint} needs the capability CAP_NET_BIND_SERVICE.",
                _ => $"The door {endpoint} could not listen: {failed.Message}.",
            };
        }
    }
}
