using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Manager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Core.Protocol.Messages.Link;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager;

/// <summary>Routes the lanes' output to sessions, links and the Location Server.</summary>
internal sealed class LaneRouter(
    SessionTable sessions, LinkTable links, LinkDialer dialer, LocationHandler location, CallQueries calls)
    : ILaneRouter
{
    /// <inheritdoc/>
    public FramedConnection? Send(LinkId link, LinkMessage message) => links.Send(link, message);

    /// <inheritdoc/>
    public FramedConnection? ConnectionOf(SessionId session)
    {
        Session? found = sessions.Find(session);
        found?.Log?.Tell(found.Connection);
        return found?.Connection;
    }

    /// <inheritdoc/>
    public void SendToNode(NodeName node, LinkMessage message)
    {
        if (message is CallRequest request)
        {
            _ = calls.AskForLaneAsync(node, request.Question);
        }
        else
        {
            dialer.Send(node, message);
        }
    }

    /// <inheritdoc/>
    public void Connect(int lane, ConnectTo wanted) => dialer.Connect(lane, wanted);

    /// <inheritdoc/>
    public void Locate(int lane, LocateServer wanted)
    {
        if (links.Osi.PartnerWith(wanted.Server) is { } partner)
        {
            links.Osi.Lanes[lane].Post(new ServerLocated(wanted.Server, partner, null));
        }
        else
        {
            location.Ask(lane, wanted);
        }
    }
}
