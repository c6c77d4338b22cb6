using System.Runtime.InteropServices;

namespace Ccr.Os;

/// <summary>The accounts of users and groups, and the kernel's own sockets.</summary>
internal static partial class Libc
{
    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int getpwnam_r(
        string name, Span<byte> entry, Span<byte> room, nint size, out nint found);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int getgrnam_r(
        string name, Span<byte> entry, Span<byte> room, nint size, out nint found);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int getgrouplist(string name, uint primary, [In, Out] int[] groups, ref int count);

    [LibraryImport("libc")]
    internal static partial int getpwuid_r(uint id, Span<byte> entry, Span<byte> room, nint size, out nint found);

    [LibraryImport("libc")]
    internal static partial int getgrgid_r(uint id, Span<byte> entry, Span<byte> room, nint size, out nint found);

    [LibraryImport("libc")]
    internal static partial nint send(int socket, ReadOnlySpan<byte> octets, nint length, int flags);

    [LibraryImport("libc")]
    internal static partial nint recv(int socket, Span<byte> room, nint length, int flags);

    [LibraryImport("libc")]
    internal static partial int close(int file);
}
