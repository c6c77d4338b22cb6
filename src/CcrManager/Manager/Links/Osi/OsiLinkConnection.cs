using Ccr.Osi;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager.Links;

/// <summary>
/// An OSI link between two nodes. Its control association carries the hellos and the other messages between the
/// managers in P-DATA. The branches have associations of their own, which end when the control association ends.
/// </summary>
internal sealed class OsiLinkConnection(
    OsiNetwork network, Link link, OsiConnection control, NodeName node, OsiRoute? route) : ILinkConnection, IOsiUser
{
    private readonly TaskCompletionSource _settled = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public AssociationGroup Branches { get; } = new(network, link, partner: null, route);

    /// <summary>The node that the peer's title names.</summary>
    public NodeName Node => node;

    /// <summary>Completes when the link is up, or has ended.</summary>
    public Task Settled => _settled.Task;

    public TlsPeer? Peer => control.Socket?.Peer;

    public string Description => $"OSI, {control.Socket?.Description}";

    /// <summary>Always 0, because <see cref="OsiNetwork.BytesSent"/> counts the bytes of all associations.</summary>
    public long OctetsSent => 0;

    public void Send(LinkMessage message)
    {
        using (control.Enter())
        {
            control.Association.Send(message);
        }
    }

    public FramedConnection? SendFromLane(LinkMessage message, long logPosition) =>
        Branches.Send((AssociationMessage)message, logPosition);

    public void Flush() => control.Flush();

    public void PauseUntil(Task? room) => control.Socket!.PauseUntil(room);

    public void Close(string reason) => control.Close(reason);

    public void OnEvent(OsiEvent received, int bytes)
    {
        link.HeardAt = network.Time.GetTimestamp();
        switch (received)
        {
            case var _ when control.Socket!.IsClosed:
                break;
            case AssociateAccepted:
                network.Handshake.Open(link);
                break;
            case MessageReceived { Message: LinkHello hello } when hello.Identity.Node != node:
                network.Handshake.Refuse(link, new Refusal(
                    RefusalCode.NotPermitted,
                    $"A node that calls itself {hello.Identity.Node} has the title of {node}."));
                break;
            case MessageReceived { Message: not AssociationMessage and var message }:
                network.Receiver.Receive(link, message, bytes);
                break;
            default:
                network.Handshake.Refuse(link, new Refusal(
                    RefusalCode.ProtocolError, "The control association cannot carry branches."));
                break;
        }

        if (link.Phase == LinkPhase.Up)
        {
            _settled.TrySetResult();
        }
    }

    public void OnClosed(OsiEnd end)
    {
        Branches.Close(end.Why.Text);
        network.Table.SetDown(link, end.Why.Text);
        _settled.TrySetResult();
    }

    public override string ToString() => node.Value;
}
