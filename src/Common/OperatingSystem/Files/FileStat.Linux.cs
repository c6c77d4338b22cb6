using System.Buffers.Binary;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

internal readonly partial record struct FileStat
{
    /// <summary>By statx, whose structure is the same on every processor.</summary>
    private static class OnLinux
    {
        internal static FileStat? Of(SafeFileHandle file, out SystemError error) =>
            Read(file, "", Libc.AtEmptyPath, out error);

        internal static FileStat? Of(SafeFileHandle folder, string name, out SystemError error) =>
            Read(folder, name, Libc.AtNoFollow, out error);

        internal static FileStat? At(string path, bool followsLink) =>
            Read(Libc.AtFdCwd, path, followsLink ? 0 : Libc.AtNoFollow, out _);

        private static FileStat? Read(SafeFileHandle folder, string name, int flags, out SystemError error)
        {
            Span<byte> s = stackalloc byte[Libc.StatxOctets];
            bool isTold = Libc.statx(folder, name, flags, Libc.StatxBasic | Libc.StatxBirth, ref s[0]) == 0;
            error = isTold ? default : SystemError.Last;
            return !isTold ? null : new FileStat(
                Device: BinaryPrimitives.ReadUInt64LittleEndian(s[136..]),
                Inode: BinaryPrimitives.ReadUInt64LittleEndian(s[32..]),
                Size: BinaryPrimitives.ReadInt64LittleEndian(s[40..]),
                Blocks: BinaryPrimitives.ReadInt64LittleEndian(s[48..]),
                Mode: BinaryPrimitives.ReadUInt16LittleEndian(s[28..]),
                Links: BinaryPrimitives.ReadUInt32LittleEndian(s[16..]),
                Owner: BinaryPrimitives.ReadUInt32LittleEndian(s[20..]),
                Group: BinaryPrimitives.ReadUInt32LittleEndian(s[24..]),
                Attributes: BinaryPrimitives.ReadUInt64LittleEndian(s[8..]),
                ModifiedNs: TimeNs(s[112..]),
                ChangedNs: TimeNs(s[96..]),
                BornNs: TimeNs(s[80..]));
        }

        /// <summary>What the file system does not keep is zero.</summary>
        private static long TimeNs(ReadOnlySpan<byte> s) => (BinaryPrimitives.ReadInt64LittleEndian(s) * 1_000_000_000)
            + BinaryPrimitives.ReadUInt32LittleEndian(s[8..]);
    }
}
