using System.Net.Sockets;
using Ccr.Protocol.Names;

namespace Ccr.Transport;

/// <summary>A connected socket as carrier.</summary>
internal sealed class SocketCarrier : Carrier
{
    private readonly Socket _socket;
    private readonly SocketOwner? _userAtPort;
    private NodeName? _called;

    /// <param name="socket">A connected socket.</param>
    /// <param name="userAtPort">Over TCP: whose the other end is, where that was asked.</param>
    /// <param name="called">The node that was called, and has to speak first; null: nobody is expected to.</param>
    internal SocketCarrier(Socket socket, SocketOwner? userAtPort = null, NodeName? called = null)
    {
        _socket = socket;
        _userAtPort = userAtPort;
        _called = called;
        socket.Blocking = false; // so that a flush never waits; asynchronous receives and sends are not touched by it
        PeerUserId = userAtPort?.UserId ?? SocketPeer.UserIdOf(socket);
        PeerProcessId = SocketPeer.ProcessIdOf(socket);
        Description = SocketPeer.Describe(socket, PeerUserId);
    }

    /// <inheritdoc/>
    internal override int? PeerUserId { get; }

    /// <inheritdoc/>
    internal override int? PeerProcessId { get; }

    /// <inheritdoc/>
    internal override IReadOnlyList<int> PeerGroupIds() => _userAtPort?.GroupIds() ?? SocketPeer.GroupIdsOf(_socket);

    /// <inheritdoc/>
    internal override string Description { get; }

    /// <inheritdoc/>
    internal override SocketError TrySend(ReadOnlySpan<byte> octets, out int sent)
    {
        try
        {
            sent = _socket.Send(octets, SocketFlags.None, out SocketError error);
            return error;
        }
        catch (ObjectDisposedException)
        {
            sent = 0;
            return SocketError.OperationAborted;
        }
    }

    /// <inheritdoc/>
    internal override ValueTask<int> SendAsync(ReadOnlyMemory<byte> octets) =>
        _socket.SendAsync(octets, SocketFlags.None);

    /// <inheritdoc/>
    internal override ValueTask<int> ReceiveAsync(Memory<byte> room) =>
        _called is null ? _socket.ReceiveAsync(room, SocketFlags.None) : ReceiveFirstAsync(room);

    /// <inheritdoc/>
    internal override void Close() => Close(_socket);

    /// <summary>Without certificates a node that turns somebody away says why in its own log alone.</summary>
    private async ValueTask<int> ReceiveFirstAsync(Memory<byte> room)
    {
        int received;
        try
        {
            received = await _socket.ReceiveAsync(room, SocketFlags.None).ConfigureAwait(false);
        }
        catch (SocketException reset) when (reset.SocketErrorCode == SocketError.ConnectionReset)
        {
            received = 0; // what we had said was not even read
        }

        if (received == 0)
        {
            throw new SocketException(
                (int)SocketError.ConnectionRefused,
                $"{_called} closed the connection without a response; it may require a certificate, or it may not "
                + $"admit the user {Accounts.NameOfUser(SocketPeer.OwnUserId)}: if so, its log names the setting "
                + "to change");
        }

        _called = null;
        return received;
    }

    /// <summary>What the kernel has taken still reaches a peer that reads.</summary>
    internal static void Close(Socket socket)
    {
        try
        {
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (SocketException)
        {
            // The peer was faster: the socket is no longer connected, and that is all we wanted.
        }
        catch (ObjectDisposedException)
        {
            // The same.
        }

        socket.Dispose();
    }
}
