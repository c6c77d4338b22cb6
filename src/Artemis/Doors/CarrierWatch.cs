using System.Net;
using System.Net.NetworkInformation;

namespace Ccr.Artemis;

/// <summary>
/// A door on all addresses names no interface for its clients. So each interface with an address counts, once it has
/// been seen with a carrier.
/// </summary>
internal sealed class CarrierWatch
{
    private readonly HashSet<string> _hadCarrier = [];

    internal IEnumerable<string> LostLinks(GroupSettings settings)
    {
        if (settings.Address is not null || !settings.Doors.Any(door => door.LeadsIn && IsWildcard(door.Host)))
        {
            yield break;
        }

        foreach (NetworkInterface link in NetworkInterface.GetAllNetworkInterfaces())
        {
            if (link.OperationalStatus is OperationalStatus.Up or OperationalStatus.Unknown)
            {
                _hadCarrier.Add(link.Name);
            }
            else if (_hadCarrier.Contains(link.Name) && !IsEmptyBridge(link.Name)
                && link.GetIPProperties().UnicastAddresses.FirstOrDefault(one => !one.Address.IsIPv6LinkLocal)
                    is { Address: var address })
            {
                yield return $"Clients cannot reach {address}: the interface {link.Name} has lost its carrier. If none "
                    + "uses it, give the door an address.";
            }
        }
    }

    private static bool IsWildcard(string host) => IPAddress.Parse(host).GetAddressBytes().All(one => one == 0);

    /// <summary>Docker's bridge loses its carrier when the last container ends.</summary>
    private static bool IsEmptyBridge(string name)
    {
        try
        {
            return Directory.GetFileSystemEntries($"/sys/class/net/{name}/brif").Length == 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
