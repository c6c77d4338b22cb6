using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager;

/// <summary>
/// Forwards to a log that is set later. The lanes and the rest of the manager refer to each other, and the lanes are
/// created first.
/// </summary>
internal sealed class LaneLogProxy : ILaneLog
{
    public ILaneLog? Log { get; set; }

    public void Hand(int lane, IReadOnlyList<(LogContent Content, bool Forced)> records, bool writes) =>
        Log!.Hand(lane, records, writes);
}

/// <summary>Forwards to a router that is set after the lanes were created.</summary>
internal sealed class LaneRouterProxy : ILaneRouter
{
    public ILaneRouter? World { get; set; }

    public FramedConnection? Send(LinkId link, LinkMessage message) => World!.Send(link, message);

    public FramedConnection? ConnectionOf(SessionId session) => World!.ConnectionOf(session);

    public void SendToNode(NodeName node, LinkMessage message) => World!.SendToNode(node, message);

    public void Connect(int lane, ConnectTo wanted) => World!.Connect(lane, wanted);

    public void Locate(int lane, LocateServer wanted) => World!.Locate(lane, wanted);
}
