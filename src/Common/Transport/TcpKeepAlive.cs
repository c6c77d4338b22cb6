using System.Buffers.Binary;
using System.Net.Sockets;

namespace Ccr.Transport;

/// <summary>
/// Lets the kernel notice that the machine at the other end of a TCP connection has vanished: one that lost its power,
/// or a firewall that forgot the connection, says nothing, and who only waits for an answer would wait for ever.
/// </summary>
internal static class TcpKeepAlive
{
    private const int LevelTcp = 6; // IPPROTO_TCP
    private const int UserTimeout = 18; // TCP_USER_TIMEOUT, of Linux
    private const SocketOptionName RetransmitSeconds = (SocketOptionName)5; // TCP_MAXRT, of Windows

    /// <summary>For connections over TCP; those of a Unix socket end with their process.</summary>
    internal static void Watch(Socket socket)
    {
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        Set(socket, SocketOptionName.TcpKeepAliveTime, TransportLimits.KeepAliveAfterSeconds);
        Set(socket, SocketOptionName.TcpKeepAliveInterval, TransportLimits.KeepAliveEverySeconds);
        Set(socket, SocketOptionName.TcpKeepAliveRetryCount, TransportLimits.KeepAliveQuestions);
        if (Platform.IsLinux)
        {
            Span<byte> limitMs = stackalloc byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(limitMs, TransportLimits.UnacknowledgedMsMax);
            socket.SetRawSocketOption(LevelTcp, UserTimeout, limitMs);
        }
        else if (Platform.IsWindows)
        {
            Set(socket, RetransmitSeconds, TransportLimits.UnacknowledgedMsMax / 1_000);
        }
    }

    private static void Set(Socket socket, SocketOptionName option, int value)
    {
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Tcp, option, value);
        }
        catch (SocketException unknown) when (Platform.IsWindows
            && unknown.SocketErrorCode is SocketError.ProtocolOption or SocketError.InvalidArgument)
        {
            // An older Windows keeps to its own number.
        }
    }
}
