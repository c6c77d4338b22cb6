using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

internal static partial class Disk
{
    private static class OnLinux
    {
        private const uint OwnerAlone = 0x180; // 0600
        private const long TemporaryFileSystem = 0x01021994;
        private const long MemoryFileSystem = 0x858458F6;

        internal static SafeFileHandle? Open(string path, out SystemError error) =>
            Libc.Open(Libc.AtFdCwd, path, Libc.OpenReadWrite | Libc.OpenCreate, OwnerAlone, out error);

        /// <summary>fdatasync: the length is among the data, times are not.</summary>
        internal static SystemError Force(SafeFileHandle file)
        {
            while (Libc.fdatasync(file) != 0)
            {
                if (!Libc.WasInterrupted)
                {
                    return SystemError.Last;
                }
            }

            return default;
        }

        internal static SystemError Reserve(SafeFileHandle file, long offset, long octets) =>
            Libc.fallocate(file, Libc.FallocateKeepSize, offset, octets) == 0 ? default : SystemError.Last;

        internal static SystemError Rename(string from, string to)
        {
            while (Libc.rename(from, to) != 0)
            {
                if (!Libc.WasInterrupted)
                {
                    return SystemError.Last;
                }
            }

            return default;
        }

        internal static string? WhyVolatile(string path)
        {
            Span<byte> facts = stackalloc byte[512]; // struct statfs, which begins with the kind
            return Libc.statfs(path, ref facts[0]) == 0
                && BitConverter.ToInt64(facts) is TemporaryFileSystem or MemoryFileSystem
                ? "is in memory (tmpfs or ramfs): its contents do not survive a reboot"
                : null;
        }
    }
}
