using System.Net;
using System.Net.Sockets;

namespace Ccr.Transport;

/// <summary>
/// Who may connect to a port of the loopback where nobody shows a certificate: the service's own user, root, and whom
/// the setting Access names (SEM-23). Whose a connection is, the kernel tells.
/// </summary>
internal sealed class LoopbackAccess
{
    private const int LevelTcp = 6, TcpInfo = 11; // its first octet is the state

    private readonly SocketOwner.Ask _ask;
    private readonly SocketAccess? _access;
    private readonly Rights _needed;

    private LoopbackAccess(SocketOwner.Ask ask, FrameListenerOptions options, Rights? needed)
    {
        _ask = ask;
        _access = options.Access;
        _needed = needed ?? (options.ApplicationsToo ? Rights.Begin : Rights.Serve);
    }

    /// <summary>The check for a listening socket. Null, and logged, if the system cannot identify users.</summary>
    internal static LoopbackAccess? Of(Socket listening, FrameListenerOptions options, Rights? needed = null)
    {
        if (SocketOwner.WayFor(listening) is { } ask)
        {
            return new LoopbackAccess(ask, options, needed);
        }

        if (!Platform.IsPortable) // there it is no fault, and the manager logs it once for all its ports
        {
            options.Log?.Invoke(
                $"tcp:{listening.LocalEndPoint} cannot identify the users that connect (neither sock_diag nor "
                + "/proc/net/tcp can be read): any user of this machine can connect as another node. If the machine "
                + "has other users, create certificates with 'ccrctl node init NAME'.");
        }

        return null;
    }

    /// <summary>Why whoever has connected is turned away, a sentence; null: it may come in.</summary>
    /// <param name="accepted">The connection.</param>
    /// <param name="found">Whose it is, where that is known.</param>
    internal string? Objection(Socket accepted, out SocketOwner? found)
    {
        found = OwnerOf(accepted);
        if (found is not { } owner)
        {
            return "The system cannot identify its user: the connection closed immediately, "
                + "or " + (Platform.IsWindows
                ? "belongs to another user. Nodes of different users need certificates ('ccrctl node init NAME')."
                : "comes from another container.");
        }

        int user = owner.UserId;
        return _access is not null ? _access.ObjectionAtPort(owner, _needed)
            : user == SocketPeer.OwnUserId || user == AccessRules.Root ? null
            : AccessRules.MessageAtPort(Accounts.NameOfUser(user), _needed);
    }

    private SocketOwner? OwnerOf(Socket accepted)
    {
        try
        {
            // Only while our end is still connected is the other end the one that was found, and not a later one that
            // happens to have the same port.
            return accepted.LocalEndPoint is IPEndPoint here && accepted.RemoteEndPoint is IPEndPoint there
                && _ask(there, here) is { IsConnected: true } owner && IsConnected(accepted) ? owner : null;
        }
        catch (SocketException)
        {
            return null; // it is gone
        }
    }

    private static bool IsConnected(Socket socket)
    {
        if (Platform.IsWindows)
        {
            return !socket.Poll(0, SelectMode.SelectError); // a reset; that also drops what was not read
        }

        Span<byte> state = stackalloc byte[1];
        return socket.GetRawSocketOption(LevelTcp, TcpInfo, state) == 1
            && state[0] is SocketOwner.Established or SocketOwner.CloseWait;
    }
}
