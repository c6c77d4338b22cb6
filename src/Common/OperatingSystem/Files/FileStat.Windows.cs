using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

internal readonly partial record struct FileStat
{
    [SupportedOSPlatform("windows")]
    private static class OnWindows
    {
        private const int BasicKind = 0, StandardKind = 1, IdKind = 18;
        private const int FolderAttribute = 0x10;
        private const long UnixEpoch = 116_444_736_000_000_000; // in 100 ns since 1601

        internal static FileStat? Of(SafeFileHandle folder, string name, out SystemError error)
        {
            using SafeFileHandle? file = NtNames.Open(folder, name, Win32.ReadAttributes, NtNames.OpenIt, 0, out error);
            return file is null ? null : Of(file, out error);
        }

        internal static FileStat? At(string path, bool followsLink)
        {
            using SafeFileHandle? file = Win32.Open(
                path, Win32.ReadAttributes, Win32.OpenIt, followsLink ? Win32.FollowsLinks : Win32.LinkItself, out _);
            return file is null ? null : Of(file, out _);
        }

        /// <summary>Rights are not among what it tells: on Windows a folder's own say who may do what.</summary>
        internal static unsafe FileStat? Of(SafeFileHandle file, out SystemError error)
        {
            BasicFacts basic = default;
            StandardFacts standard = default;
            IdFacts id = default;
            bool isTold = Win32.GetFileInformationByHandleEx(file, BasicKind, &basic, sizeof(BasicFacts))
                && Win32.GetFileInformationByHandleEx(file, StandardKind, &standard, sizeof(StandardFacts))
                && Win32.GetFileInformationByHandleEx(file, IdKind, &id, sizeof(IdFacts));
            error = Win32.Result(isTold);
            return !isTold ? null : new FileStat(
                Device: id.Volume,
                Inode: id.Low ^ id.High, // the upper half is in use on ReFS alone
                Size: standard.Size,
                Blocks: standard.Reserved / BlockOctets,
                Mode: (ushort)((basic.Attributes & FolderAttribute) != 0 ? Folder : Regular),
                Links: standard.Links,
                Owner: 0,
                Group: 0,
                Attributes: 0,
                ModifiedNs: (basic.Written - UnixEpoch) * 100,
                ChangedNs: (basic.Changed - UnixEpoch) * 100,
                BornNs: (basic.Born - UnixEpoch) * 100);
        }

        [StructLayout(LayoutKind.Sequential)]
        private struct StandardFacts
        {
            internal long Reserved;
            internal long Size;
            internal uint Links;
            internal byte IsBeingDeleted;
            internal byte IsFolder;
        }

        [StructLayout(LayoutKind.Sequential)]
        private struct IdFacts
        {
            internal ulong Volume;
            internal ulong Low;
            internal ulong High;
        }
    }
}
