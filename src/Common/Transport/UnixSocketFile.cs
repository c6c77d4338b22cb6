using System.Net.Sockets;

namespace Ccr.Transport;

/// <summary>The file of a listening Unix socket: its mode, and what to do when there is one already.</summary>
internal static class UnixSocketFile
{
    /// <summary>
    /// Binds, sets mode 0600, or 0660 with a group, and only then listens: nobody else can connect in between.
    /// </summary>
    public static Socket Listen(string path, int? group)
    {
        RemoveStale(path);
        Socket socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            socket.Bind(new UnixDomainSocketEndPoint(path));
            if (!Platform.IsWindows)
            {
                File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
                if (group is { } members)
                {
                    SocketGroup.LetIn(path, members);
                }
            }

            socket.Listen(TransportLimits.Backlog);
            return socket;
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw new IOException(
                $"Cannot listen on unix:{path}: {e.Message} ({e.SocketErrorCode}). The directory must exist and be "
                + "writable for this user.", e);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static void RemoveStale(string path)
    {
        if (!File.Exists(path))
        {
            return;
        }

        // The portable code knows only that a socket has no content.
        if (Platform.IsLinux ? FileStat.Under(path) is not { IsSocket: true }
            : Platform.IsPortable && new FileInfo(path).Length > 0)
        {
            throw new IOException(
                $"Cannot listen on unix:{path}: the file exists and is not a socket. Move it away.");
        }

        if (SomebodyAnswers(path))
        {
            throw new IOException(
                $"Cannot listen on unix:{path}: another process listens there. Stop it, or use another data "
                + "directory.");
        }

        File.Delete(path);
    }

    private static bool SomebodyAnswers(string path)
    {
        using Socket probe = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        probe.Blocking = false;
        try
        {
            probe.Connect(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (SocketException e)
        {
            // Only a refusal proves that nobody listens; a full backlog (WouldBlock) or missing rights do not.
            return e.SocketErrorCode != SocketError.ConnectionRefused;
        }
    }
}
