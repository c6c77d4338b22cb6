using System.Net;
using System.Net.Sockets;

namespace Ccr.Os;

/// <summary>Whose a TCP socket of this machine is, as the kernel tells.</summary>
/// <param name="UserId">Who made it; 0 also where no process holds it any more.</param>
/// <param name="State">As in TCP_INFO.</param>
/// <param name="IsHeld">A process holds it.</param>
/// <param name="Groups">Those of that process, where the system tells them.</param>
internal readonly record struct SocketOwner(int UserId, int State, bool IsHeld, IReadOnlyList<int>? Groups = null)
{
    /// <summary>TCP_ESTABLISHED.</summary>
    internal const int Established = 1;

    /// <summary>TCP_CLOSE_WAIT: the other end has ended its direction.</summary>
    internal const int CloseWait = 8;

    private const int FinWait1 = 4;
    private const int FinWait2 = 5;

    /// <summary>Finds the socket that is bound to the first address and connected with the second.</summary>
    internal delegate SocketOwner? Ask(IPEndPoint bound, IPEndPoint connected);

    /// <summary>It is, or was a moment ago, connected, and its user is known.</summary>
    internal bool IsConnected => IsHeld && State is Established or FinWait1 or FinWait2 or CloseWait;

    /// <summary>The groups of its process, or else of its user's account.</summary>
    internal IReadOnlyList<int> GroupIds() => Groups ?? Accounts.GroupIdsOf(UserId);

    /// <summary>
    /// The way in which this kernel tells, tried on a listening socket of our own; null: it does not tell.
    /// </summary>
    internal static Ask? WayFor(Socket listening)
    {
        if (!Platform.IsLinux)
        {
            return Platform.IsWindows ? TcpTable.Find : null;
        }

        IPEndPoint here = (IPEndPoint)listening.LocalEndPoint!;
        IPEndPoint nobody = new(
            here.AddressFamily == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any, 0);
        return Array.Find<Ask>(
            [SocketDiagnosis.Find, SocketList.Find],
            ask => ask(here, nobody) is { IsHeld: true } own && own.UserId == SocketPeer.OwnUserId);
    }
}
