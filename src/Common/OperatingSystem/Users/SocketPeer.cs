using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Ccr.Os;

/// <summary>Who is at the other end of a socket.</summary>
internal static class SocketPeer
{
    private const int SolSocket = 1;
    private const int SoPeerCred = 17; // struct ucred { pid_t pid; uid_t uid; gid_t gid; }, see unix(7)
    private const int SoPeerGroups = 59; // gid_t[]: the supplementary groups
    private const int GroupsUsual = 64;
    private const int GroupsMax = 65_536; // NGROUPS_MAX

    /// <summary>The effective user id of this process; 0 for root, an administrator, and the portable code.</summary>
    public static int OwnUserId =>
        Platform.IsWindows ? WindowsUser.Own.Id : Platform.IsLinux ? (int)Libc.geteuid() : 0;

    /// <summary>The user id of the peer of a Unix socket, as the kernel tells it; null for anything else.</summary>
    public static int? UserIdOf(Socket socket) => Credentials(socket) is { } peer ? peer.UserId : null;

    /// <summary>The process id of the peer of a Unix socket, as the kernel tells it; null for anything else.</summary>
    public static int? ProcessIdOf(Socket socket) => Credentials(socket)?.ProcessId;

    /// <summary>
    /// All groups of the peer of a Unix socket, the primary one first, as they were when it connected; none for
    /// anything else.
    /// </summary>
    public static IReadOnlyList<int> GroupIdsOf(Socket socket)
    {
        if (Credentials(socket) is not { } peer)
        {
            return [];
        }

        List<int> groups = [peer.GroupId];
        foreach (int most in (ReadOnlySpan<int>)[GroupsUsual, GroupsMax])
        {
            byte[] supplementary = new byte[most * sizeof(int)];
            try
            {
                int length = socket.GetRawSocketOption(SolSocket, SoPeerGroups, supplementary);
                groups.AddRange(MemoryMarshal.Cast<byte, int>(supplementary.AsSpan(0, length)));
                break;
            }
            catch (SocketException)
            {
                // More groups than there was room for (ERANGE); or none are told, which grants nothing.
            }
            catch (ObjectDisposedException)
            {
                break; // the connection is gone, and with it whoever wanted something
            }
        }

        return groups;
    }

    public static string Describe(Socket socket, int? userId)
    {
        try
        {
            if (socket.AddressFamily != AddressFamily.Unix)
            {
                return $"tcp:{socket.RemoteEndPoint}";
            }

            string path = socket.LocalEndPoint?.ToString() is { Length: > 0 } own ? own : $"{socket.RemoteEndPoint}";
            return userId is null
                ? $"unix:{path}"
                : $"unix:{path} (uid {userId}, pid {Credentials(socket)?.ProcessId})";
        }
        catch (SocketException)
        {
            return "a closed connection";
        }
    }

    private static (int ProcessId, int UserId, int GroupId)? Credentials(Socket socket)
    {
        if (socket.AddressFamily != AddressFamily.Unix || !Platform.IsLinux)
        {
            return null;
        }

        Span<byte> ucred = stackalloc byte[12];
        try
        {
            int length = socket.GetRawSocketOption(SolSocket, SoPeerCred, ucred);
            ReadOnlySpan<int> ids = MemoryMarshal.Cast<byte, int>(ucred);
            return length < 12 ? null : (ids[0], ids[1], ids[2]);
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException)
        {
            return null;
        }
    }
}
