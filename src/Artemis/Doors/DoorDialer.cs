using System.Net;
using System.Net.Sockets;

namespace Ccr.Artemis;

/// <summary>Chooses the source and target addresses when the door connects to the program or to the outside.</summary>
internal sealed class DoorDialer
{
    // For a caller of the other family: addresses that are nobody's (RFC 7600, RFC 6666), and so are not trusted.
    private static readonly IPAddress Nobody4 = IPAddress.Parse("192.0.0.8");
    private static readonly IPAddress Nobody6 = IPAddress.Parse("100::1");

    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(2);

    private readonly Dictionary<string, (IPAddress[] Known, Task<IPAddress[]>? Asked)> _hosts = [];

    /// <summary>The ways to connect to the program, so that it sees the client's address.</summary>
    internal static IEnumerable<(NonBlockingSocket, IPEndPoint)> Inside(
        NamespaceAgent agent, IPAddress caller, int port)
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

            NonBlockingSocket socket = agent.SocketFor(from.AddressFamily);
            if (socket.Bind(new IPEndPoint(from, 0)) < 0)
            {
                socket.Dispose();
                continue;
            }

            yield return (socket, new IPEndPoint(six ? IPAddress.IPv6Loopback : IPAddress.Loopback, port));
        }
    }

    /// <summary>Resolves hosts as far as that is quick: a failover must not depend on DNS.</summary>
    internal void TryResolve(IEnumerable<string> hosts)
    {
        foreach (string host in hosts)
        {
            _ = Refresh(host);
        }

        _ = SpinWait.SpinUntil(() => _hosts.Values.All(one => one.Asked is not { IsCompleted: false }), LookupTimeout);
    }

    /// <summary>Resolves the host of an outbound door, and waits for the result.</summary>
    /// <exception cref="IOException">It has none.</exception>
    internal void Resolve(string host)
    {
        try
        {
            _hosts[host] = (Dns.GetHostAddresses(host), null);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            throw new IOException($"The host '{host}' of an outbound door cannot be resolved: {e.Message}", e);
        }
    }

    /// <summary>
    /// Uses the addresses resolved last. It never waits for DNS, but refreshes them for the next connection.
    /// </summary>
    internal IEnumerable<(NonBlockingSocket, IPEndPoint)> Outside(Door door) =>
        Refresh(door.Host).Select(one => (NonBlockingSocket.Tcp(one.AddressFamily), new IPEndPoint(one, door.Port)));

    /// <summary>An invalid host fails the task, where the library would throw at once.</summary>
    private static async Task<IPAddress[]> LookUpAsync(string host) =>
        await Dns.GetHostAddressesAsync(host).ConfigureAwait(false);

    private IPAddress[] Refresh(string host)
    {
        (IPAddress[] known, Task<IPAddress[]>? asked) = _hosts.GetValueOrDefault(host, ([], null));
        known = asked is { IsCompletedSuccessfully: true, Result: var told } ? told : known;
        _hosts[host] = (known, asked is { IsCompleted: false } ? asked : LookUpAsync(host));
        return known;
    }
}
