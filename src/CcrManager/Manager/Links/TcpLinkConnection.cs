using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.CcrManager.Links;

/// <summary>A link whose associations share one TCP connection (asn1/CCR-Link.asn1).</summary>
internal sealed class TcpLinkConnection(FramedConnection socket) : ILinkConnection
{
    private long _reportedPosition;

    public TlsPeer? Peer => socket.Peer;

    public string Description => socket.Description;

    public long OctetsSent => socket.OctetsSent;

    public void Send(LinkMessage message) => socket.Send(message);

    public FramedConnection SendFromLane(LinkMessage message, long logPosition)
    {
        if (logPosition > Volatile.Read(ref _reportedPosition))
        {
            socket.Send(new Reached(logPosition));
            Volatile.Write(ref _reportedPosition, logPosition); // afterwards, so that no lane overtakes Reached
        }

        socket.Send(message);
        return socket;
    }

    public void Flush() => socket.Flush();

    public void PauseUntil(Task? room) => socket.PauseUntil(room);

    public void Close(string reason) => socket.Close(reason);
}
