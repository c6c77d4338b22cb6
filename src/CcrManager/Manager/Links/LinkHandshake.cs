using Ccr.CcrManager.Operator;
using Ccr.CcrManager.Replicas;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Links;

/// <summary>
/// The first frames of a link: hello and welcome, or a rejection with a reason. A peer is accepted as a node only after
/// two checks. Its identity is compared with the highest ever seen (SEM-6). Then the peer confirms that its log
/// continues from there.
/// </summary>
internal sealed class LinkHandshake(
    LinkTable table, OwnLog log, StartupPeers first, Action<NodeName> isAlive, int lanes, TimeProvider time,
    ILogger logger)
{
    private readonly RareWords _refused = new(line => ManagerLog.LinkRejected(logger, line), time);
    private readonly RareWords _refusedByPeer = new(line => ManagerLog.LinkRejectedByPeer(logger, line), time);

    /// <summary>Sends the hello on a link that this node has opened.</summary>
    public void Open(Link link)
    {
        Announcement self = table.SelfAnnouncement;
        link.Connection!.Send(new LinkHello(
            ManagerLimits.ProtocolVersion, log.Self, lanes, self.Address, self.LocationAddress)
        {
            Known = table.Book.Find(link.Expected)?.Identity,
            Release = StatusReporter.Release,
            ReportsCompletion = true,
            ReportsWaits = true,
            ReportsOpen = true,
            ReportsVisible = link.Connection is TcpLinkConnection,
            DecidesCalls = link.Connection is TcpLinkConnection,
            Introducer = link.Introducer,
        });
        link.Connection.Flush();
    }

    /// <summary>Handles a frame of a link whose handshake is not complete.</summary>
    public void Take(Link link, LinkMessage message)
    {
        switch (message)
        {
            case LinkHello hello when !link.OpenedHere:
                (link.PeerRelease, link.ReportsCompletion) = (hello.Release, hello.ReportsCompletion);
                (link.ReportsVisible, link.ReportsWaits) = (hello.ReportsVisible, hello.ReportsWaits);
                (link.ReportsOpen, link.DecidesCalls) = (hello.ReportsOpen, hello.DecidesCalls);
                TakeHello(link, LinkHelloFacts.Of(hello));
                break;
            case LinkWelcome welcome when link.OpenedHere:
                (link.PeerRelease, link.ReportsCompletion) = (welcome.Release, welcome.ReportsCompletion);
                (link.ReportsVisible, link.ReportsWaits) = (welcome.ReportsVisible, welcome.ReportsWaits);
                (link.ReportsOpen, link.DecidesCalls) = (welcome.ReportsOpen, welcome.DecidesCalls);
                TakeWelcome(link, LinkHelloFacts.Of(welcome));
                break;
            case Reached when link.Asked is { } peer:
                Accept(link, peer);
                break;
            case LinkRefused refused when link.OpenedHere || link.Asked is not null:
                IsRefused(link, refused.Refusal);
                break;
            default:
                Refuse(link, new Refusal(
                    RefusalCode.ProtocolError,
                    $"The first message on a link was {Failpoints.KindOf(message)}, but "
                    + $"{(link.OpenedHere ? "welcome" : "hello")} was expected."));
                break;
        }
    }

    /// <summary>Handles the peer's rejection, which comes at once or after this node's welcome.</summary>
    public void IsRefused(Link link, Refusal why)
    {
        _refusedByPeer.Say($"Refused by the other side: {link}. {why.Text}");
        link.Greeted.TrySetResult(why);
        link.Connection!.Close(why.Text);
    }

    /// <summary>Rejects a link with a reason, and closes it.</summary>
    public void Refuse(Link link, Refusal why)
    {
        _refused.Say($"Refused: {link}. {why.Text}");
        link.Connection!.Send(new LinkRefused(why));
        link.Connection.Flush();
        link.Greeted.TrySetResult(why);
        link.Connection.Close(why.Text);
    }

    private void TakeHello(Link link, LinkHelloFacts peer)
    {
        if (!VerifyPeer(link, peer))
        {
            return;
        }

        // A release whose identity has no start cannot confirm its log, so only its epoch is checked.
        ManagerIdentity? known = table.Book.Find(peer.Identity.Node)?.Identity;
        if (known?.Log == peer.Identity.Log && peer.Identity.Start is not null && !IsSameStart(known, peer.Identity))
        {
            link.Asked = peer;
            Welcome(link, known);
            return;
        }

        if (Judge(link, peer) is { } news)
        {
            Welcome(link, null);
            SetUp(link, peer, news);
        }
    }

    /// <summary>Accepts a peer that has confirmed that its log continues from the last position seen.</summary>
    private void Accept(Link link, LinkHelloFacts peer)
    {
        if (Judge(link, peer) is { } news)
        {
            SetUp(link, peer, news);
        }
    }

    private void TakeWelcome(Link link, LinkHelloFacts peer)
    {
        if (peer.Identity.Node != link.Expected && ReplicaLinks.IsReplica(peer.Identity)
            && SlotNames.AreOfOneApplication(peer.Identity.Node, link.Expected))
        {
            link.AnsweredBy = peer.Identity.Node;
            Refusal moved = new(RefusalCode.StaleIdentity, $"{peer.Identity.Node} listens there now.");
            link.Greeted.TrySetResult(moved);
            link.Connection!.Close(moved.Text);
            return;
        }

        if (peer.Identity.Node != link.Expected)
        {
            Refuse(link, new Refusal(
                RefusalCode.StaleIdentity,
                $"Expected node {link.Expected} at this address, but {peer.Identity.Node} answered: the address is out "
                + "of date."));
            return;
        }

        if (VerifyPeer(link, peer) && Judge(link, peer) is { } news)
        {
            if (peer.Known is not null)
            {
                link.Connection!.Send(new Reached(log.Position));
            }

            SetUp(link, peer, news);
            link.Greeted.TrySetResult(null);
        }
    }

    private void Welcome(Link link, ManagerIdentity? known)
    {
        Announcement self = table.SelfAnnouncement;
        link.Connection!.Send(new LinkWelcome(
            ManagerLimits.ProtocolVersion, log.Self, lanes, self.Address, self.LocationAddress)
        {
            Known = known,
            Release = StatusReporter.Release,
            ReportsCompletion = true,
            ReportsWaits = true,
            ReportsOpen = true,
            ReportsVisible = link.Connection is TcpLinkConnection,
            DecidesCalls = link.Connection is TcpLinkConnection,
        });
    }

    private void SetUp(Link link, LinkHelloFacts peer, PeerNews news)
    {
        table.SetUp(link, peer, news);
        isAlive(peer.Identity.Node);
    }

    /// <summary>True if a node was seen in this same start, and at no later log position than it has now.</summary>
    internal static bool IsSameStart(ManagerIdentity known, ManagerIdentity now) =>
        known == now && known.Start?.Mark == now.Start?.Mark && known.Start?.Position <= now.Start?.Position;

    /// <summary>
    /// True if the peer's identity is verified, and the peer has seen no more of this node's log than exists. Otherwise
    /// the link is rejected.
    /// </summary>
    private bool VerifyPeer(Link link, LinkHelloFacts peer)
    {
        if (WhyNotVerified(link, peer) is { } refusal)
        {
            Refuse(link, refusal);
            return false;
        }

        first.From(peer.Identity.Node);
        return true;
    }

    private Refusal? WhyNotVerified(Link link, LinkHelloFacts peer)
    {
        if (peer.Version != ManagerLimits.ProtocolVersion)
        {
            return new Refusal(
                RefusalCode.ProtocolError,
                $"{peer.Identity.Node} speaks version {peer.Version} of CCR-Link, and {table.Self.Node} version "
                + $"{ManagerLimits.ProtocolVersion}: run the same release on both.");
        }

        if (table.Osi.IsPartner(peer.Identity.Node))
        {
            return new Refusal(
                RefusalCode.NotPermitted,
                $"{peer.Identity.Node} is the name of a partner of {table.Self.Node}, so no node can have it.");
        }

        return link.Connection!.Peer is { } proved && !proved.SpeaksFor(peer.Identity.Node)
            ? new Refusal(
                RefusalCode.NotPermitted,
                $"A node that calls itself {peer.Identity.Node} presented the certificate of {proved.Node}.")
            : table.Replicas?.FindRejection(link, peer) ?? log.Judge(peer.Known, peer.Identity.Node.Value);
    }

    /// <summary>Records the peer, and returns what is new about it. Returns null if the peer was rejected.</summary>
    private PeerNews? Judge(Link link, LinkHelloFacts peer)
    {
        PeerVerdict verdict = table.ReplacedLogs?.FindRejection(peer.Identity) is { } rejection
            ? new PeerVerdict(PeerNews.Known, rejection)
            : table.Book.Note(peer.Announcement, firstHand: true);
        if (verdict.Refusal is { } refusal)
        {
            Refuse(link, refusal);
            return null;
        }

        return verdict.News;
    }
}
