using System.Collections.Concurrent;
using Ccr.AtomicActions.Contract;
using Ccr.Osi;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager.Links;

/// <summary>How to call a node or a partner.</summary>
/// <param name="Name">The name that the peer's certificate must have.</param>
/// <param name="Address">"HOST:PORT".</param>
/// <param name="Target">The peer's title and selectors.</param>
internal sealed record OsiRoute(NodeName Name, string Address, OsiTarget Target);

/// <summary>The OSI associations that carry the branches of one link, by their numbers in the core.</summary>
/// <param name="network">The node's OSI stack.</param>
/// <param name="link">The link.</param>
/// <param name="partner">Null if the peer is a node.</param>
/// <param name="route">Null if the peer opens the associations.</param>
internal sealed class AssociationGroup(OsiNetwork network, Link link, Partner? partner, OsiRoute? route)
{
    private readonly ConcurrentDictionary<long, BranchAssociation> _members = new();
    private readonly Lock _lock = new();
    private long _lastNumber;
    private bool _isClosed;

    public OsiNetwork Network => network;

    public Link Link => link;

    public Partner? Partner => partner;

    /// <summary>A number for an association that the peer has opened. It is used only within this node.</summary>
    public long NextNumber() => Interlocked.Increment(ref _lastNumber);

    /// <inheritdoc cref="ILinkConnection.SendFromLane"/>
    public FramedConnection? Send(AssociationMessage message, long logPosition)
    {
        if (message is Associate associate)
        {
            Open(associate);
            return null;
        }

        return _members.TryGetValue(message.Association, out BranchAssociation? member)
            ? member.Send(message, logPosition)
            : null;
    }

    /// <summary>Makes an association the user of its connection. Returns the reason if that is not possible.</summary>
    public Refusal? Add(BranchAssociation member)
    {
        lock (_lock)
        {
            if (_isClosed)
            {
                return new Refusal(RefusalCode.AssociationLost, $"The link with {link.Peer?.Node} has ended.");
            }

            if (_members.Count >= network.Options.OsiAssociationsMax)
            {
                return new Refusal(RefusalCode.Limit, $"{network.Options.OsiAssociationsMax} associations with "
                    + $"{link.Peer?.Node} are open, which is the limit: try again later, or raise OsiAssociationsMax.");
            }

            member.Connection.User = _members[member.Number] = member;
            return null;
        }
    }

    public void Remove(BranchAssociation member) => _members.TryRemove(member.Number, out _);

    public void Close(string reason)
    {
        lock (_lock)
        {
            _isClosed = true;
        }

        foreach (BranchAssociation member in _members.Values)
        {
            member.Connection.Close(reason);
        }
    }

    private void Open(Associate associate)
    {
        OsiConnection connection = network.NewInitiator(route!, associate.Initialize);
        OutgoingAssociation member = new(this, connection, associate.Association);
        if (Add(member) is { } refusal)
        {
            member.Lane.Post(new LinkReceived(link.Id, new Rejected(member.Number, refusal)));
        }
        else
        {
            network.Dial(connection, route!);
        }
    }
}
