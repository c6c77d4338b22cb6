using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

internal static partial class Folder
{
    private static class OnLinux
    {
        internal static SafeFileHandle? Open(string path, out SystemError error) =>
            Libc.Open(Libc.AtFdCwd, path, Libc.OpenReadOnly | Libc.OpenDirectory, 0, out error);

        internal static SafeFileHandle? Enter(SafeFileHandle folder, string name, out SystemError error) =>
            Libc.Open(folder, name, Libc.OpenReadOnly | Libc.OpenDirectory | Libc.OpenNoFollow, 0, out error);

        internal static SafeFileHandle? OpenFile(
            SafeFileHandle folder, string name, FileAccess access, out SystemError error)
        {
            int flags = access == FileAccess.Read ? Libc.OpenReadOnly : Libc.OpenReadWrite;
            return Libc.OpenWithoutWaiting(folder, name, flags | Libc.OpenNoFollow | Libc.OpenNoTerminal, out error);
        }

        internal static SafeFileHandle? MakeFile(
            SafeFileHandle folder, string name, UnixFileMode mode, bool mustBeNew, out SystemError error)
        {
            int flags = Libc.OpenReadWrite | Libc.OpenCreate | Libc.OpenNoFollow | (mustBeNew ? Libc.OpenExclusive : 0);
            return Libc.Open(folder, name, flags, (uint)mode, out error);
        }

        internal static SystemError MakeFolder(SafeFileHandle folder, string name, UnixFileMode mode) =>
            Result(Libc.mkdirat(folder, name, (uint)mode));

        internal static SystemError Remove(SafeFileHandle folder, string name) =>
            Result(Libc.unlinkat(folder, name, 0));

        internal static bool RemoveEmpty(SafeFileHandle folder, string name) =>
            Libc.unlinkat(folder, name, Libc.AtRemoveDirectory) == 0;

        internal static SystemError Rename(SafeFileHandle folder, string from, string to, bool mayReplace) =>
            Result(Libc.renameat2(folder, from, folder, to, mayReplace ? 0 : Libc.RenameNoReplace));

        internal static SystemError Link(SafeFileHandle folder, string from, SafeFileHandle other, string to) =>
            Result(Libc.linkat(folder, from, other, to, 0));

        internal static bool MayChange(SafeFileHandle folder) =>
            Libc.faccessat(folder, ".", Libc.MayWrite | Libc.MayExecute, Libc.AtEffectiveUser) == 0;

        internal static SystemError Force(SafeFileHandle folder)
        {
            while (Libc.fsync(folder) != 0)
            {
                if (!Libc.WasInterrupted)
                {
                    return SystemError.Last;
                }
            }

            return default;
        }

        private static SystemError Result(int returned) => returned == 0 ? default : SystemError.Last;
    }
}
