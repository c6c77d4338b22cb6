using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Locks;

/// <summary>Opens a file of the table and takes the operating system's locks on it, without waiting.</summary>
internal sealed class FileLocker(RootFolder root)
{
    private const int ReopenTriesMax = 16;

    /// <summary>Strengthens the locks of a file that one action of ours holds shared.</summary>
    internal OsLockResult TryUpgrade(LockedFile file)
    {
        if (file.File is not null)
        {
            RefuseReadOnly(file);
            return OsLock.TryUpgrade(file.File, FileStamp.Watch);
        }

        // It did not exist when it was read. Nothing of the operating system keeps it from appearing.
        using SafeFileHandle? appeared = root.Open(file.Path)?.File;
        return appeared is null ? OsLockResult.Taken : OsLockResult.Lost;
    }

    /// <summary>
    /// Opens and locks the file that the path names. A file that was replaced between the two is opened again: a
    /// lock on the old one would be worth nothing.
    /// </summary>
    internal OsLockResult TryOpen(LockedFile file, LockMode mode)
    {
        for (int i = 0; i < ReopenTriesMax; i++)
        {
            OpenedFile? opened;
            file.Stat = null;
            try
            {
                opened = root.Open(file.Path);
            }
            catch (IOException held) when (SystemError.Of(held).Problem == Problem.InUse)
            {
                return OsLockResult.Busy; // the way in which most programs of Windows lock
            }

            if (opened is null)
            {
                return OsLockResult.Taken;
            }

            file.File = opened.File;
            file.Writable = opened.Writable;
            file.Stat = opened.Stat;
            if (mode == LockMode.Exclusive)
            {
                RefuseReadOnly(file);
            }

            if (OsLock.TryTake(file.File, mode == LockMode.Shared) != OsLockResult.Taken)
            {
                Close(file);
                return OsLockResult.Busy;
            }

            if (root.Names(file.Path, file.File))
            {
                return OsLockResult.Taken;
            }

            Close(file);
        }

        return OsLockResult.Busy;
    }

    /// <summary>
    /// Goes over to the file that the path names, where another program has put one in the place of the locked one.
    /// </summary>
    /// <returns>False while another process has locked that one.</returns>
    internal bool TryFollow(LockedFile file)
    {
        if (!Names(file))
        {
            OpenedFile? there = root.Open(file.Path);
            Close(file);
            (file.File, file.Writable, file.IsForeign) = (there?.File, there?.Writable ?? false, there is not null);
        }

        if (file.IsForeign)
        {
            RefuseReadOnly(file);
            file.IsForeign = OsLock.TryTake(file.File!) != OsLockResult.Taken;
        }

        return !file.IsForeign;
    }

    /// <summary>True while the path names the open file.</summary>
    internal bool Names(LockedFile file) => file.File is not null && root.Names(file.Path, file.File);

    private static void RefuseReadOnly(LockedFile file)
    {
        if (!file.Writable)
        {
            throw new StoreRefusedException(
                RefusalCode.Resource,
                $"'{file.Path}' is read-only for the file Server: give its user write permission.");
        }
    }

    /// <summary>Lets go of the file.</summary>
    internal static void Close(LockedFile file)
    {
        if (file.File is { } open)
        {
            OsLock.Release(open);
            open.Dispose();
            file.File = null;
        }
    }
}
