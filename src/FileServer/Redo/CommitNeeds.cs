using System.Collections.Concurrent;
using Ccr.Protocol.Messages;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>
/// Finds out before Ready whether the file system will let Commit do what Prepare does not do itself: a refusal does no
/// harm then, and leaves an action half done later.
/// </summary>
internal sealed class CommitNeeds(NewName names)
{
    private readonly ConcurrentDictionary<ulong, bool> _tried = new();

    /// <summary>Locks a new file, names it and forces its folder, once for each file system.</summary>
    /// <param name="folder">Where the file will be.</param>
    /// <param name="file">The new file.</param>
    /// <param name="fresh">The name that it has until Commit.</param>
    internal void TryNewFile(SafeFileHandle folder, SafeFileHandle file, string fresh)
    {
        ulong device = FileStat.Of(file).Device;
        if (_tried.ContainsKey(device))
        {
            return;
        }

        string other = fresh + "-";
        Folder.Remove(folder, other);
        _ = OsLock.TryTake(file);
        _ = names.Give(folder, fresh, other, file) && names.Give(folder, other, fresh, file);
        Folder.ForceIfKnown(folder, "of a new file");
        _tried.TryAdd(device, true);
    }

    /// <summary>Refuses to promise that a file will be removed where this user may not, or nobody can.</summary>
    internal static void CheckRemovable(SafeFileHandle? folder, FilePath path)
    {
        if (folder is null || FileStat.Of(folder, path.Name) is not { } file)
        {
            return;
        }

        FileStat around = FileStat.Of(folder);
        int user = SocketPeer.OwnUserId;
        Problem problem = Folder.WhyNotRemovable(folder, path.Name);
        bool isOwn = user == 0 || user == (int)file.Owner || user == (int)around.Owner;
        if (file.IsMountRoot)
        {
            throw new StoreRefusedException(
                RefusalCode.Resource, $"'{path}' cannot be deleted: it is mounted there. Unmount it, or write to it.");
        }

        if (problem == Problem.InUse)
        {
            throw new StoreRefusedException(
                RefusalCode.Resource, $"'{path}' cannot be deleted: another program has it open. Close it there.");
        }

        if (problem != Problem.None || around.IsAppendOnly || (around.IsSticky && !isOwn))
        {
            throw new StoreRefusedException(
                RefusalCode.Resource,
                $"'{path}' cannot be deleted: the file Server has no write permission for its directory. Grant that to "
                + "its user.");
        }
    }
}
