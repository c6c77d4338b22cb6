using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

internal static partial class Folder
{
    /// <summary>A new file or folder inherits the rights of its folder; modes are not looked at.</summary>
    [SupportedOSPlatform("windows")]
    private static class OnWindows
    {
        private const uint Look = Win32.ReadData | Win32.Traverse | Win32.ReadAttributes;
        private const uint Change = Look | Win32.AddFile | Win32.AddFolder;
        private const int DispositionKind = 4, DispositionExKind = 21;

        /// <summary>For changes, where this user may: a folder can be forced through such a handle alone.</summary>
        internal static SafeFileHandle? Open(string path, out SystemError error)
        {
            SafeFileHandle? folder = Win32.Open(path, Change, Win32.OpenIt, Win32.FollowsLinks, out error);
            return folder is null && error.Problem == Problem.Denied
                ? Win32.Open(path, Look, Win32.OpenIt, Win32.FollowsLinks, out error)
                : folder;
        }

        internal static SafeFileHandle? Enter(SafeFileHandle folder, string name, out SystemError error)
        {
            SafeFileHandle? inner = NtNames.Open(folder, name, Change, NtNames.OpenIt, NtNames.Folder, out error);
            return inner is null && error.Problem == Problem.Denied
                ? NtNames.Open(folder, name, Look, NtNames.OpenIt, NtNames.Folder, out error)
                : inner;
        }

        internal static SafeFileHandle? OpenFile(
            SafeFileHandle folder, string name, FileAccess access, out SystemError error) =>
            NtNames.Open(
                folder, name, access == FileAccess.Read ? Win32.ReadAll : Win32.ReadAll | Win32.WriteAll,
                NtNames.OpenIt, NtNames.File, out error);

        internal static SafeFileHandle? MakeFile(
            SafeFileHandle folder, string name, UnixFileMode mode, bool mustBeNew, out SystemError error) =>
            NtNames.Open(
                folder, name, Win32.ReadAll | Win32.WriteAll, mustBeNew ? NtNames.MakeIt : NtNames.OpenOrMakeIt,
                NtNames.File, out error);

        internal static SystemError MakeFolder(SafeFileHandle folder, string name, UnixFileMode mode)
        {
            NtNames.Open(folder, name, Look, NtNames.MakeIt, NtNames.Folder, out SystemError error)?.Dispose();
            return error;
        }

        /// <summary>The name goes at once, also while somebody has it open.</summary>
        internal static SystemError Remove(SafeFileHandle folder, string name) =>
            Win32.WithRetries(() => Remove(folder, name, NtNames.File));

        internal static bool RemoveEmpty(SafeFileHandle folder, string name) =>
            Remove(folder, name, NtNames.Folder).Number == 0;

        internal static SystemError Rename(SafeFileHandle folder, string from, string to, bool mayReplace) =>
            Win32.WithRetries(() => Name(folder, from, folder, to, NtNames.Rename, mayReplace));

        internal static SystemError Link(SafeFileHandle folder, string from, SafeFileHandle other, string to) =>
            Name(folder, from, other, to, NtNames.Link, mayReplace: false);

        /// <summary>Its folder has to be forced afterwards, which takes the right to change that.</summary>
        internal static Problem WhyNotRemovable(SafeFileHandle folder, string name)
        {
            NtNames.Open(folder, ".", Change, NtNames.OpenIt, NtNames.Folder, out SystemError error)?.Dispose();
            if (error.Problem == Problem.None)
            {
                NtNames.Open(folder, name, Win32.Delete, NtNames.OpenIt, NtNames.File, out error)?.Dispose();
            }

            return error.Problem;
        }

        /// <summary>What the folder was told of its names, and the disk's own cache.</summary>
        internal static SystemError Force(SafeFileHandle folder) => Win32.Result(Win32.FlushFileBuffers(folder));

        private static unsafe SystemError Remove(SafeFileHandle folder, string name, uint kind)
        {
            using SafeFileHandle? gone = NtNames.Open(
                folder, name, Win32.Delete, NtNames.OpenIt, kind, out SystemError error);
            if (gone is null)
            {
                return error;
            }

            int atOnce = 3; // FILE_DISPOSITION_DELETE and _POSIX_SEMANTICS
            if (Win32.SetFileInformationByHandle(gone, DispositionExKind, &atOnce, sizeof(int)))
            {
                return default;
            }

            // Else the name would stay until the file is closed by all, which may be after the folder was forced.
            error = SystemError.Last;
            if (error.Problem != Problem.Unknown || (kind == NtNames.File && (error = NtNames.Name(
                gone, folder, $".ccr-{Guid.NewGuid():n}", NtNames.Rename, mayReplace: false)).Number != 0))
            {
                return error;
            }

            byte plainly = 1;
            return Win32.Result(Win32.SetFileInformationByHandle(gone, DispositionKind, &plainly, sizeof(byte)));
        }

        private static SystemError Name(
            SafeFileHandle folder, string from, SafeFileHandle other, string to, int kind, bool mayReplace)
        {
            using SafeFileHandle? file = NtNames.Open(
                folder, from, Win32.Delete, NtNames.OpenIt, NtNames.File, out SystemError error);
            return file is null ? error : NtNames.Name(file, other, to, kind, mayReplace);
        }
    }
}
