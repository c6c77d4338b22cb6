using System.Collections.Concurrent;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Operator;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Replicas;

/// <summary>
/// Lets a slot of a shared store come back with a new log, without "ccrctl node reset" (SEM-6). The old log is
/// forgotten only when it has no link, and no transaction here has a branch with that node. A new log would otherwise
/// confirm a commit that it knows nothing about.
/// </summary>
internal sealed class ReplacedLogs(LinkTable links, LaneSet lanes)
{
    private readonly ConcurrentDictionary<NodeName, bool> _inUse = [];

    /// <summary>Returns why a peer is rejected for now, or null if the peer table decides.</summary>
    public Refusal? FindRejection(ManagerIdentity peer)
    {
        NodeName node = peer.Node;
        if (!ReplicaLinks.IsReplica(peer) || links.Book.Find(node)?.Identity is not { } known
            || known.Log == peer.Log || !ReplicaLinks.IsReplica(known))
        {
            return null;
        }

        long linksMade = links.LinksMadeWith(node);
        if (links.To(node, ownOnly: false) is not null)
        {
            return new Refusal(
                RefusalCode.StaleIdentity,
                $"{links.Self.Node} has a link to another {node}, with a different log. Two applications have the same "
                + "name and different log stores. Give each its own name with UseName. If a new version has moved the "
                + "log store, stop the replicas of the old one.");
        }

        LaneQuery.Ask(lanes, (_, core) => core.Describe(null, held: false).Any(one => Involves(one, node)), results =>
        {
            if (!(_inUse[node] = results.Contains(true)))
            {
                links.Forget(known, linksMade);
            }
        });
        return _inUse.GetValueOrDefault(node)
            ? null
            : new Refusal(RefusalCode.RetryLater, $"{node} has a new log, and the old one is being checked.");
    }

    /// <summary>
    /// True if a transaction may involve the node. A quarantined transaction always counts, because its nodes are
    /// unknown.
    /// </summary>
    public static bool Involves(ActionStatus action, NodeName node) =>
        action.Superior == node || action.State == WirePhrases.HeldState
        || action.Branches.Any(one => one.To == WirePhrases.NodeLabel + node.Value);
}
