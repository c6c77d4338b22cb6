using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>
/// The system calls for which some releases of musl have no function. They are made by number. glibc's function takes
/// over on another processor, and where it emulates a call that the kernel lacks.
/// </summary>
internal static partial class Libc
{
    private const int NotImplemented = 38; // ENOSYS

    private static readonly CallNumbers? s_numbers = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => new(RenameAt2: 316, Statx: 332, TgKill: 234, GetDents64: 217),
        Architecture.Arm64 => new(RenameAt2: 276, Statx: 291, TgKill: 131, GetDents64: 61),
        _ => null,
    };

    /// <summary>True if the C library of this process is glibc.</summary>
    internal static bool IsGlibc { get; } =
        NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "gnu_get_libc_version", out _);

    internal static int renameat2(
        SafeFileHandle fromFolder, string from, SafeFileHandle toFolder, string to, uint flags) =>
        flags == 0 ? renameat(fromFolder, from, toFolder, to)
        : s_numbers is null ? Glibc.renameat2(fromFolder, from, toFolder, to, flags)
        : (int)syscall(s_numbers.RenameAt2, fromFolder, from, toFolder, to, flags);

    internal static int statx(SafeFileHandle folder, string name, int flags, uint mask, ref byte result)
    {
        if (s_numbers is not null)
        {
            int returned = (int)syscall(s_numbers.Statx, folder, name, flags, mask, ref result);
            if (returned == 0 || LastError != NotImplemented || !IsGlibc)
            {
                return returned;
            }
        }

        return Glibc.statx(folder, name, flags, mask, ref result);
    }

    internal static int tgkill(int pid, int thread, int signal) =>
        s_numbers is null ? Glibc.tgkill(pid, thread, signal) : (int)syscall(s_numbers.TgKill, pid, thread, signal);

    /// <summary>The call has the same number on all processors.</summary>
    internal static int pidfd_open(int pid) => (int)syscall(434, pid, 0, 0);

    internal static nint getdents64(SafeFileHandle folder, byte[] entries, nint length) => s_numbers is null
        ? Glibc.getdents64(folder, entries, length)
        : syscall(s_numbers.GetDents64, folder, entries, length);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    private static partial int renameat(SafeFileHandle fromFolder, string from, SafeFileHandle toFolder, string to);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    private static partial nint syscall(
        nint number, SafeFileHandle fromFolder, string from, SafeFileHandle toFolder, string to, nuint flags);

    [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
    private static partial nint syscall(
        nint number, SafeFileHandle folder, string name, nint flags, nuint mask, ref byte result);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint syscall(nint number, nint pid, nint thread, nint signal);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint syscall(nint number, SafeFileHandle folder, byte[] entries, nint length);

    private sealed record CallNumbers(int RenameAt2, int Statx, int TgKill, int GetDents64);

    /// <summary>A class of its own, so that <see cref="Bind"/> does not look for these functions.</summary>
    private static partial class Glibc
    {
        [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
        internal static partial int renameat2(
            SafeFileHandle fromFolder, string from, SafeFileHandle toFolder, string to, uint flags);

        [LibraryImport("libc", SetLastError = true, StringMarshallingCustomType = typeof(FileNames))]
        internal static partial int statx(SafeFileHandle folder, string name, int flags, uint mask, ref byte result);

        [LibraryImport("libc", SetLastError = true)]
        internal static partial int tgkill(int pid, int thread, int signal);

        [LibraryImport("libc", SetLastError = true)]
        internal static partial nint getdents64(SafeFileHandle folder, byte[] entries, nint length);
    }
}
