using System.Collections.Concurrent;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Links;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Replicas;

/// <summary>What a caller knows about the load balancers of all services, from the leases in their rosters.</summary>
internal sealed class ServiceRoutes(Func<string, ServiceDiscovery?> discoveryOf, TimeProvider time, Action changed)
{
    private const long Never = long.MinValue / 2;

    private readonly ConcurrentDictionary<NodeName, long> _leases = [];

    private readonly ConcurrentDictionary<string, (RoutedReplicas Routed, GatewayRejections Rejections)> _services =
        new(StringComparer.Ordinal);

    /// <summary>True when a lease has expired since the last <see cref="Select"/>.</summary>
    public bool IsOutdated => _services.Any(service => service.Value.Routed.IsOutdated);

    /// <summary>Records the lease in a link's new roster.</summary>
    public void Take(Link link)
    {
        if (link.Roster!.RoutedMs is > 0 and int routedMs)
        {
            _leases[link.Peer!.Node] = time.NowMs() + Math.Min(routedMs, RoutedReplicas.LeaseMs);
        }
    }

    /// <summary>Returns the replicas of each service.</summary>
    /// <param name="offers">The links to the replicas that offer each service.</param>
    public Dictionary<string, ReplicasChanged> Select(ILookup<string, Link> offers)
    {
        Dictionary<string, ReplicasChanged> found = new(StringComparer.Ordinal);
        foreach (string service in offers.Select(links => links.Key).Union(_services.Keys))
        {
            Link[] links = [.. offers[service].DistinctBy(link => link.Peer!.Node).OrderBy(link => link.Peer!.Node)];
            NodeName[] nodes = [.. links.Select(link => link.Peer!.Node)];
            (RoutedReplicas routed, GatewayRejections rejections) = Of(service);
            rejections.Update(nodes, nodes.Select(LeaseOf).Append(Never).Max() - RoutedReplicas.LeaseMs);
            NodeName[] chosen = routed.Select([.. links.Select(link => (link.Peer!.Node,
                NeedsLease(link, links.Length) ? LeaseOf(link.Peer.Node) : RoutedReplicas.Forever))]);
            if (nodes.Length > 0)
            {
                found.Add(service, new ReplicasChanged(service, nodes) { Routed = chosen });
            }
        }

        return found;
    }

    /// <inheritdoc cref="RoutedReplicas.Probe"/>
    public void Probe(string service) => Of(service).Routed.Probe();

    /// <inheritdoc cref="GatewayRejections.IsRunningAsync"/>
    public Task<bool> IsRunningAsync(string service) => Of(service).Rejections.IsRunningAsync();

    /// <summary>A replica of an earlier release announces no lease. A service's only process needs none.</summary>
    private static bool NeedsLease(Link link, int offers) =>
        link.Roster!.RoutedMs is not null && ReplicaLinks.IsReplica(link.Peer!)
        && (offers > 1 || link.Roster.Slots.Any(slot => slot.Identity.Node != link.Peer!.Node));

    private long LeaseOf(NodeName node) => _leases.GetValueOrDefault(node, Never);

    private (RoutedReplicas Routed, GatewayRejections Rejections) Of(string service) => _services.GetOrAdd(
        service, name => (new(discoveryOf(name), time, changed), new(discoveryOf(name), time)));
}
