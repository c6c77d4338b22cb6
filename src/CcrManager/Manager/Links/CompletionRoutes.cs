using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Links;

/// <summary>Finds the peers that can report whether a transaction has ended at its root.</summary>
internal sealed class CompletionRoutes(LinkTable links, LinkDialer dialer, ILogHome store)
{
    public NodeName Self => links.Self.Node;

    /// <summary>
    /// True if the root's slot has been freed since the transaction began. A slot with an unfinished commit is never
    /// freed.
    /// </summary>
    public bool IsSettled(AtomicActionId action) => action.Suffix.TryGetCounter(out uint epoch, out _)
        && (store.HasSettled(action.Owner.Node, epoch)
            || links.Replicas?.Cluster?.HasSettled(action.Owner.Node, epoch) == true);

    /// <summary>
    /// Returns the links on which to send the query. Null if the route leads to a partner, or to an earlier release.
    /// </summary>
    /// <param name="root">Where the transaction began.</param>
    /// <param name="superior">
    /// The next node on the route to the root. Nothing records it once the branch has ended.
    /// </param>
    /// <param name="isOwn">True if the query is this node's own, so the transaction had a branch here.</param>
    public Link[]? Towards(NodeName root, NodeName? superior, bool isOwn)
    {
        if (root.IsNone || links.Osi.IsPartner(root))
        {
            return null;
        }

        Link? direct = links.To(root, ownOnly: false);
        if ((direct ?? (superior is { } node ? links.To(node, ownOnly: false) : null)) is { } next)
        {
            return next.ReportsCompletion ? [next] : null;
        }

        if (superior is { } partner && links.Osi.IsPartner(partner))
        {
            return null;
        }

        Link[] all = [.. links.All.Where(link => link.Phase == LinkPhase.Up).DistinctBy(link => link.Peer!.Node)];
        Link[] siblings = Array.FindAll(all, link => SlotNames.AreOfOneApplication(link.Peer!.Node, root));
        Link[] candidates = siblings.Length > 0 ? siblings : all;
        Link[] able = Array.FindAll(candidates, link => link.ReportsCompletion);
        bool isKnown = links.Book.Find(root) is not null;
        if (isKnown && links.Replicas?.Cluster is not null)
        {
            dialer.Send(root, new Ping(0)); // makes the dialer look up the root's slot
        }

        bool isEarlierRelease = able.Length == 0 && (siblings.Length > 0 || (all.Length > 0 && isOwn && !isKnown));
        return isEarlierRelease ? null : able;
    }
}
