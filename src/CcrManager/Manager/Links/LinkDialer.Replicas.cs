using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Links;

/// <content>Links to the slots of shared stores, whose addresses change with each owner (ADR 0022).</content>
internal sealed partial class LinkDialer
{
    /// <summary>
    /// The failures after which a replica is no longer dialed. A replica that has gone rarely comes back at its
    /// address, and announces itself if it does.
    /// </summary>
    private const int ReplicaFailuresMax = 3;

    /// <summary>Configured peers such as depot-1, and the replica such as depot-r2 that responded there.</summary>
    private readonly Dictionary<NodeName, NodeName> _answeredBy = [];

    /// <summary>
    /// True if this manager's slot can be given an owner on request, so its peers can always find it.
    /// </summary>
    public bool IsOfSharedStore { get; init; }

    /// <summary>True when a replica has responded at the address of this configured peer.</summary>
    public bool IsAnsweredByReplica(NodeName configured)
    {
        lock (_lock)
        {
            return _answeredBy.ContainsKey(configured);
        }
    }

    /// <summary>The slots of shared stores that a lane has lately wanted, and that were not reached.</summary>
    public NodeName[] Wanted()
    {
        lock (_lock)
        {
            return [.. _targets.Values.Where(IsWanted).Select(target => target.Node)];
        }
    }

    /// <summary>
    /// Records that another replica has responded for a slot. The slot is wanted again if a lane still needs it.
    /// </summary>
    public void Answered(ManagerIdentity finished)
    {
        lock (_lock)
        {
            if (_targets.GetValueOrDefault(finished.Node) is { } target && target.Finished != finished)
            {
                (target.Finished, target.WantedUntil) = (finished, 0);
            }
        }
    }

    /// <summary>Opens a link to a slot's owner at the address from a roster, unless a link is up.</summary>
    /// <param name="node">The slot.</param>
    /// <param name="address">The address of the slot's owner.</param>
    /// <param name="introducer">
    /// The sender of the roster, or null if the owner itself has responded at that address.
    /// </param>
    public void Suggest(NodeName node, string address, Announcement? introducer)
    {
        lock (_lock)
        {
            if (_table.To(node, ownOnly: true) is null)
            {
                Target target = TargetOf(node);
                if (address != target.Listed || _time.GetTimestamp() >= target.NotBefore)
                {
                    (target.Listed, target.ListedBy) = (address, introducer);
                    Dial(target);
                }
            }
        }
    }

    /// <summary>Opens a link now. Returns null when one is up, and otherwise the reason.</summary>
    public async Task<string?> ConnectAsync(NodeName node, string address)
    {
        Target target;
        Task dialing;
        lock (_lock)
        {
            target = TargetOf(node);
            (target.Listed, target.ListedBy) = (address, null);
            Dial(target);
            dialing = target.Dialing;
        }

        await dialing.ConfigureAwait(false);
        return _table.To(node, ownOnly: true) is not null ? null
            : node == _table.Self.Node ? "That is this program's own name. Give each application its own with UseName."
            : target.Failure;
    }

    /// <summary>
    /// Returns the node whose store has supplied an address, or null. In a cluster, a member's saved address does not
    /// count as known, because it may have been copied with the slot.
    /// </summary>
    private Announcement? IntroducerOf(Target target, string address)
    {
        bool isMember = _table.Replicas?.Cluster?.IsMember(target.Node) == true;
        bool isKnown = address == _configured.GetValueOrDefault(target.Node)
            || (!isMember && address == _table.Book.Find(target.Node)?.Address);
        return isKnown ? null : address == target.Listed ? target.ListedBy : isMember ? _table.SelfAnnouncement : null;
    }

    private bool IsWanted(Target target) => SlotNames.IsShared(target.Node) && _time.GetTimestamp() < target.WantedUntil
        && _table.To(target.Node, ownOnly: true) is null;

    /// <summary>False for a node that is tried only when a lane wants it, or a roster lists it.</summary>
    private bool IsKeptLinked(Target target) => _answeredBy.TryGetValue(target.Node, out NodeName replica)
        ? _table.To(replica, ownOnly: true) is null
        : !IsOfSharedStore || !SlotNames.IsShared(target.Node) || _configured.ContainsKey(target.Node)
            || target.Failures < ReplicaFailuresMax || IsWanted(target);

    /// <summary>
    /// Links to the replica that has responded at a configured peer's address. Released programs name "depot-1" in
    /// Peers, and any replica of depot may listen there now.
    /// </summary>
    private void FollowAnswer(Link link, string address)
    {
        if (link.AnsweredBy is { } replica && _configured.GetValueOrDefault(link.Expected) == address)
        {
            lock (_lock)
            {
                _answeredBy[link.Expected] = replica;
                TargetOf(replica).NotBefore = 0;
            }

            _first.From(link.Expected);
            Suggest(replica, address, null);
        }
    }

    /// <summary>False for a replica that no lane waits for, because it is normal that replicas go away.</summary>
    private bool IsWorthWarning(Target target) =>
        target.Askers.Count > 0 || !(SlotNames.IsShared(target.Node) || _answeredBy.ContainsKey(target.Node));
}
