using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.CcrManager.Links;

/// <summary>What carries a link: one TCP connection, or OSI associations. Any thread may call it.</summary>
internal interface ILinkConnection
{
    /// <inheritdoc cref="FramedConnection.Peer"/>
    TlsPeer? Peer { get; }

    string Description { get; }

    long OctetsSent { get; }

    /// <summary>Buffers a message from manager to manager until <see cref="Flush"/>.</summary>
    void Send(LinkMessage message);

    /// <summary>Buffers a lane's message. Returns the socket to flush, or null if the message is lost.</summary>
    /// <param name="logPosition">How far the log is flushed, or 0. The peer learns it first (SEM-6).</param>
    FramedConnection? SendFromLane(LinkMessage message, long logPosition);

    void Flush();

    /// <inheritdoc cref="FramedConnection.PauseUntil"/>
    void PauseUntil(Task? room);

    /// <summary>Ends the link with all its associations.</summary>
    void Close(string reason);
}
