using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Ccr.Artemis;

/// <summary>Checks that inbound doors could open, and that clients could reach them. It changes nothing.</summary>
internal static class DoorCheck
{
    private const int IpLevel = 0;
    private const int FreeBind = 15; // IP_FREEBIND, which also applies to IPv6 sockets

    internal static IEnumerable<string?> Objections(GroupSettings settings) => settings.Doors
        .Where(door => door.LeadsIn).Select(door => new IPEndPoint(IPAddress.Parse(door.Host), door.Port))
        .Select(endpoint => WhyNotBound(endpoint, isAddedLater: endpoint.Address.ToString() == settings.Address))
        .Prepend(settings.Address is { } address ? ServiceAddress.Parse(address).Objection() : null);

    /// <summary>The interfaces for clients that have no carrier. A door on all addresses names no interface.</summary>
    internal static IEnumerable<string> LostLinks(GroupSettings settings) =>
        from text in settings.Doors.Where(door => door.LeadsIn).Select(door => door.Host).Append(settings.Address)
            .OfType<string>().Distinct()
        let address = IPAddress.Parse(text)
        where !IPAddress.IsLoopback(address) && !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any)
        let link = Array.Find(NetworkInterface.GetAllNetworkInterfaces(), one => Has(one, address))
            ?? ServiceAddress.Parse(text).FindInterface()
        where link is { OperationalStatus: not (OperationalStatus.Up or OperationalStatus.Unknown) }
        select $"Clients cannot reach {text}: the interface {link.Name} is down, or has no carrier.";

    private static bool Has(NetworkInterface link, IPAddress address) =>
        link.GetIPProperties().UnicastAddresses.Any(one => one.Address.Equals(address));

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
