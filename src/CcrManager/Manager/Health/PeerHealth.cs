using Ccr.CcrManager.Links;
using Ccr.Client;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Health;

/// <summary>Reports the peers that this node cannot reach. It uses the results of the dialer's own attempts.</summary>
internal sealed class PeerHealth(LinkTable links, LinkDialer dialer, CcrManagerOptions options) : IHealthSource
{
    public string Subject => "the peers";

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        if (options.Peers.Count + options.Partners.Count + links.Book.Known.Count > 0)
        {
            Check(findings);
        }

        return Task.CompletedTask;
    }

    /// <summary>The nodes that should be running.</summary>
    public IEnumerable<NodeName> Expected()
    {
        NodeName[] known = [.. links.Book.Known.Select(one => one.Identity.Node)];
        return known.Union(options.PeerAddresses().Keys).Except(links.Book.Retired)
            .Where(node => !MayGoAway(node, known));
    }

    private void Check(HealthFindings findings)
    {
        HashSet<NodeName> linked =
            [.. links.All.Where(one => one is { Phase: LinkPhase.Up, OpenedHere: true }).Select(one => one.Peer!.Node)];
        NodeName[] wanted = dialer.Wanted();
        NodeName[] known = [.. links.Book.Known.Select(one => one.Identity.Node)];
        foreach (NodeName node in known.Union(options.PeerAddresses().Keys).Except(links.Book.Retired))
        {
            if (linked.Contains(node))
            {
                findings.Read(ReadingNames.PeerUp, node.Value, 1);
            }
            else if ((wanted.Contains(node) || !MayGoAway(node, known)) && dialer.FailureOf(node) is { } why)
            {
                findings.Read(ReadingNames.PeerUp, node.Value, 0);
                findings.Add(ProblemTable.PeerUnreachable.Of(
                    node.Value, $"The node {node} cannot be reached. {why}", findings.Ccrctl("status")));
            }
        }

        foreach (Partner partner in links.Osi.Partners)
        {
            if (partner is { RecentFailure: { } why, Identity.Node.Value: var name })
            {
                findings.Add(ProblemTable.PeerUnreachable.Of(
                    name, $"The last call to the partner {name} failed. {why}", findings.Ccrctl("status")));
            }
        }
    }

    /// <summary>
    /// True for a peer whose absence is no problem. Replicas come and go, and replace their application's former
    /// directory slots. The callers of a service come and go too, so an application expects only the peers in its
    /// settings.
    /// </summary>
    private bool MayGoAway(NodeName node, NodeName[] known) => SlotNames.IsShared(node)
        || (options.Network is not null && !options.PeerAddresses().ContainsKey(node))
        || known.Any(other => SlotNames.IsShared(other) && SlotNames.AreOfOneApplication(node, other));
}
