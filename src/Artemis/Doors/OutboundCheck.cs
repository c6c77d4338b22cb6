using System.Net;
using System.Net.Sockets;

namespace Ccr.Artemis;

/// <summary>
/// Checks in the background that the hosts of outbound doors have an address and a route. It does not connect to them,
/// because servers such as MySQL block a client after repeated empty connections.
/// </summary>
internal sealed class OutboundCheck(TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, (long At, Task<string?> Lookup, string? Failure)> _hosts = [];

    /// <summary>The results so far. It never waits for DNS.</summary>
    internal IEnumerable<string> Failures(IEnumerable<Door> doors) =>
        doors.Where(door => !door.LeadsIn).DistinctBy(door => door.Host).Select(FailureOf).OfType<string>();

    private static async Task<string?> TryAsync(Door door)
    {
        try
        {
            IPAddress[] addresses = await Dns.GetHostAddressesAsync(door.Host).ConfigureAwait(false);
            return addresses.Any(address => HasRoute(address, door.Port)) ? null : "has no route";
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return $"cannot be resolved ({e.Message})";
        }
    }

    /// <summary>Connecting a UDP socket looks up the route, and sends nothing.</summary>
    private static bool HasRoute(IPAddress address, int port)
    {
        try
        {
            using Socket socket = new(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(address, port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private string? FailureOf(Door door)
    {
        (long at, Task<string?>? lookup, string? failure) = _hosts.GetValueOrDefault(door.Host);
        bool isOld = lookup is not null && time.GetElapsedTime(at) >= Interval;
        failure = lookup is { IsCompletedSuccessfully: true, Result: var result } ? result
            : failure ?? (isOld ? $"was not resolved within {Interval.TotalSeconds:F0} s" : null);
        _hosts[door.Host] = lookup is null || (isOld && lookup.IsCompleted)
            ? (time.GetTimestamp(), TryAsync(door), failure)
            : (at, lookup, failure);
        return failure is null ? null : $"The host '{door.Host}' of an outbound door {failure}.";
    }
}
