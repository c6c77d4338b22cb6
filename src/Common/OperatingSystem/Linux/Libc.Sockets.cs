using System.Runtime.InteropServices;

namespace Ccr.Os;

/// <summary>Sockets that never wait, for one thread that serves them all. The layouts are those of x86-64.</summary>
internal static partial class Libc
{
    [LibraryImport("libc", SetLastError = true)]
    internal static partial int socket(int family, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int bind(SafeHandle socket, ReadOnlySpan<byte> address, int octets);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int connect(SafeHandle socket, ReadOnlySpan<byte> address, int octets);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int listen(SafeHandle socket, int backlog);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int accept4(SafeHandle socket, Span<byte> address, ref int octets, int flags);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int getsockname(SafeHandle socket, Span<byte> address, ref int octets);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int setsockopt(SafeHandle socket, int level, int name, ReadOnlySpan<int> value, int octets);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial nint recv(SafeHandle socket, Span<byte> to, nint octets, int flags);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial nint recvmsg(SafeHandle socket, ref SocketMessage message, int flags);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial nint send(SafeHandle socket, ReadOnlySpan<byte> from, nint octets, int flags);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int shutdown(SafeHandle socket, int how);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int epoll_create1(int flags);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int epoll_ctl(SafeHandle epoll, int operation, SafeHandle watched, in PollEvent wanted);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int epoll_wait(SafeHandle epoll, Span<PollEvent> events, int most, int timeoutMs);

    [LibraryImport("libc")]
    internal static partial int setsid();

    /// <summary>struct epoll_event. Other processors do not pack it, so only ARTEMIS may use it.</summary>
    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    internal readonly record struct PollEvent(uint Events, long Token);

    /// <summary>struct msghdr.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal record struct SocketMessage(
        nint Name, nint NameOctets, nint Parts, nint PartsCount, nint Control, nint ControlOctets, nint Flags);
}
