using System.Net;
using System.Net.Sockets;

namespace Ccr.Artemis;

/// <summary>Whom a door calls, and in whose name.</summary>
internal sealed class DoorWays
{
    // For a caller of the other family: addresses that are nobody's (RFC 7600, RFC 6666), and so are not trusted.
    private static readonly IPAddress Nobody4 = IPAddress.Parse("192.0.0.8");
    private static readonly IPAddress Nobody6 = IPAddress.Parse("100::1");

    private readonly Dictionary<string, (IPAddress[] Known, Task<IPAddress[]>? Asked)> _hosts = [];

    /// <summary>To the program, which sees the caller's address.</summary>
    internal static IEnumerable<(PlainSocket, IPEndPoint)> Inside(Porter porter, IPAddress caller, int port)
    {
        bool isFour = caller.AddressFamily == AddressFamily.InterNetwork;
        IPAddress plain = new(caller.GetAddressBytes()); // without an interface, which that network does not have
        foreach (IPAddress from in new[] { plain.IsIPv6LinkLocal ? Nobody6 : plain, isFour ? Nobody6 : Nobody4 })
        {
            bool six = from.AddressFamily == AddressFamily.InterNetworkV6;
            if (six && !Socket.OSSupportsIPv6)
            {
                continue;
            }

            PlainSocket socket = porter.SocketFor(from.AddressFamily);
            if (socket.Bind(new IPEndPoint(from, 0)) < 0)
            {
                socket.Dispose();
                continue;
            }

            yield return (socket, new IPEndPoint(six ? IPAddress.IPv6Loopback : IPAddress.Loopback, port));
        }
    }

    /// <summary>Asks for the addresses of a machine that the program will call, and waits for them.</summary>
    /// <exception cref="IOException">It has none.</exception>
    internal void Learn(string host)
    {
        try
        {
            _hosts[host] = (Dns.GetHostAddresses(host), null);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            throw new IOException($"A door leads to '{host}', whose address is not known here: {e.Message}", e);
        }
    }

    /// <summary>To the addresses last told. Nobody waits for a name server: it is asked for the next call.</summary>
    internal IEnumerable<(PlainSocket, IPEndPoint)> Outside(Door door)
    {
        (IPAddress[] known, Task<IPAddress[]>? asked) = _hosts[door.Host];
        known = asked is { IsCompletedSuccessfully: true, Result: var told } ? told : known;
        _hosts[door.Host] = (known, asked is { IsCompleted: false } ? asked : Dns.GetHostAddressesAsync(door.Host));
        return known.Select(one => (PlainSocket.Tcp(one.AddressFamily), new IPEndPoint(one, door.Port)));
    }
}
