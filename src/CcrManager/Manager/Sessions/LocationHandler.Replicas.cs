using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Replicas;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Sessions;

/// <content>Services that replicas offer in their rosters. They go before the Location Server (ADR 0022).</content>
internal sealed partial class LocationHandler
{
    private readonly Dictionary<string, NodeName> _found = new(StringComparer.Ordinal);
    private Dictionary<string, ReplicasChanged> _offers = new(StringComparer.Ordinal);

    /// <summary>Searches for replicas. Set before the first lookup.</summary>
    public ReplicaLinks? Replicas { get; set; }

    /// <summary>Notifies the lanes of the changed offers. The caller has to wake the lanes.</summary>
    public void SetReplicas(Dictionary<string, ReplicasChanged> offers)
    {
        lock (_lock)
        {
            foreach (string server in _offers.Keys.Union(offers.Keys))
            {
                ReplicasChanged now = offers.GetValueOrDefault(server) ?? new(server, []);
                if (_offers.GetValueOrDefault(server) is not { } before || !now.Nodes.SequenceEqual(before.Nodes)
                    || !now.Routed.SequenceEqual(before.Routed))
                {
                    Lanes!.EnqueueAll(now);
                    _found.Remove(server);
                }
            }

            _offers = offers;
            foreach (LookUp lookUp in _waiting.Values.Where(one => offers.ContainsKey(one.Server)).ToList())
            {
                if (IsRouted(lookUp.Server))
                {
                    _waiting.Remove((lookUp.Server, lookUp.Fresh));
                    _byReference.Remove(lookUp.Reference);
                }
                else
                {
                    Search(lookUp.Server);
                }
            }
        }
    }

    /// <summary>
    /// True if a replica offers the service, if the service is at this node, or if it was last found at a linked node.
    /// </summary>
    public bool IsReachable(string server, Func<NodeName, bool> isLinked)
    {
        lock (_lock)
        {
            return _offers.ContainsKey(server) || registry.IsConnected(server)
                || (_found.TryGetValue(server, out NodeName node) && isLinked(node));
        }
    }

    private bool IsRouted(string server) => _offers.GetValueOrDefault(server) is { Routed.Count: > 0 };

    /// <summary>Looks for a first replica, or for one that the load balancer routes to.</summary>
    private void Search(string server)
    {
        if (_offers.ContainsKey(server))
        {
            Replicas!.Routes.Probe(server);
        }
        else
        {
            Replicas?.Search(server);
        }
    }

    /// <summary>
    /// True while a search may still find a replica. The search ends a little before the transaction's own timeout,
    /// whose error would not give the reason.
    /// </summary>
    private bool IsSearching(LookUp lookUp) =>
        (_offers.ContainsKey(lookUp.Server) || Replicas?.DiscoveryOf(lookUp.Server) is { IsSearching: true })
        && time.GetElapsedTime(lookUp.RequestedAt).TotalMilliseconds < options.BeginTimeoutMs * 0.9;

    private void EndUnlessSearching(LookUp lookUp, ServerLocated answer)
    {
        ServiceDiscovery? discovery = Replicas?.DiscoveryOf(lookUp.Server);
        if (answer.Refusal is null && _offers.ContainsKey(lookUp.Server))
        {
            // The Location Server does not know which replicas the load balancer routes to.
            answer = new ServerLocated(lookUp.Server, default, new Refusal(
                RefusalCode.NodeUnreachable, $"No replica of the service {lookUp.Server} takes transactions now."));
        }

        if (answer.Refusal is not { } refusal)
        {
            if (discovery is not null)
            {
                _found[lookUp.Server] = answer.Node;
            }

            End(lookUp, answer);
        }
        else if (IsSearching(lookUp))
        {
            lookUp.Rejected = answer;
        }
        else if (discovery is null || (options.Peers.Count > 0 && Replicas!.HasLocationServer))
        {
            string more = discovery?.Failure is { } failure ? $" {failure}" : "";
            End(lookUp, answer with { Refusal = new Refusal(refusal.Code, refusal.Text + more) });
        }
        else
        {
            string why = discovery.Failure ?? "None has offered it in time.";
            End(lookUp, answer with
            {
                Refusal = new Refusal(
                    RefusalCode.NodeUnreachable, $"No replica of the service {lookUp.Server} was found. {why}"),
            });
        }
    }

    /// <summary>Ends the lookups that only a search could have resolved. The caller holds the lock.</summary>
    private void EndSearches()
    {
        foreach (LookUp lookUp in _waiting.Values.ToList())
        {
            if (lookUp.Rejected is not null || Replicas is { HasLocationServer: false })
            {
                EndUnlessSearching(lookUp, lookUp.Rejected ?? new ServerLocated(lookUp.Server, default, new Refusal(
                    RefusalCode.NoSuchServer,
                    $"{self} knows no Server {lookUp.Server}. If it is a service, add it with AddService.")));
            }
        }
    }
}
