using Ccr.Protocol.Messages;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Store;

/// <summary>A file that was opened below the root.</summary>
/// <param name="File">The open file.</param>
/// <param name="Writable">False where this user may only read it.</param>
/// <param name="Stat">Which file it is.</param>
internal sealed record OpenedFile(SafeFileHandle File, bool Writable, FileStat Stat);

/// <summary>
/// The folder that the Server serves. Every path is walked part by part without following a symbolic link, so that
/// nothing outside can be reached, whatever somebody puts below the root meanwhile.
/// </summary>
internal sealed class RootFolder : IDisposable
{
    private const UnixFileMode FolderMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead | UnixFileMode.GroupExecute | UnixFileMode.OtherRead | UnixFileMode.OtherExecute;

    private readonly SafeFileHandle _root;

    internal RootFolder(string path)
    {
        _root = Folder.Open(path);
        FilePathText = path;
        Stat = FileStat.Of(_root);
    }

    /// <summary>Where it is.</summary>
    internal string FilePathText { get; }

    /// <summary>Which folder it is.</summary>
    internal FileStat Stat { get; }

    /// <inheritdoc/>
    public void Dispose() => _root.Dispose();

    /// <summary>Opens the file, for writing where this user may; null when it, or its folder, does not exist.</summary>
    internal OpenedFile? Open(FilePath path)
    {
        using SafeFileHandle? folder = OpenParent(path);
        return folder is null ? null : OpenIn(folder, path);
    }

    /// <summary>True when the path still names this open file.</summary>
    internal bool Names(FilePath path, SafeFileHandle file)
    {
        using SafeFileHandle? folder = OpenParent(path);
        FileStat mine = FileStat.Of(file);
        return folder is not null && FileStat.Of(folder, path.Name) is { } named
            && named.Inode == mine.Inode && named.Device == mine.Device;
    }

    /// <summary>Opens the folder of a file; null when it does not exist.</summary>
    internal SafeFileHandle? OpenParent(FilePath path)
    {
        SafeFileHandle? folder = Enter(_root, ".", path);
        for (int i = 0; folder is not null && i < path.Parts.Count - 1; i++)
        {
            SafeFileHandle outer = folder;
            folder = Enter(outer, path.Parts[i], path);
            outer.Dispose();
        }

        return folder;
    }

    /// <summary>Opens the folder of a file, makes what is missing of it, and forces what it made.</summary>
    /// <param name="path">The file.</param>
    /// <param name="forcesAll">True if a process may have ended before it had forced what it made.</param>
    internal SafeFileHandle MakeParent(FilePath path, bool forcesAll = false)
    {
        SafeFileHandle folder = Enter(_root, ".", path)!;
        for (int i = 0; i < path.Parts.Count - 1; i++)
        {
            SafeFileHandle outer = folder;
            using (outer)
            {
                if (forcesAll)
                {
                    Folder.ForceIfKnown(outer, path.Parts[i]);
                }

                folder = Enter(outer, path.Parts[i], path) ?? Make(outer, path.Parts[i], path);
            }
        }

        return folder;
    }

    /// <summary>The folders of a file that do not exist yet, the outer one first.</summary>
    internal IEnumerable<string> MissingFolders(FilePath path)
    {
        int there = 0;
        SafeFileHandle? folder = Enter(_root, ".", path);
        while (folder is not null && there < path.Parts.Count - 1)
        {
            using SafeFileHandle outer = folder;
            folder = Enter(outer, path.Parts[there], path);
            there += folder is null ? 0 : 1;
        }

        folder?.Dispose();
        return path.Folders().Skip(there);
    }

    /// <summary>Removes a folder that is empty; any other stays.</summary>
    internal void RemoveEmptyFolder(FilePath folder)
    {
        using SafeFileHandle? outer = OpenParent(folder);
        _ = outer is not null && Folder.RemoveEmpty(outer, folder.Name);
    }

    private static SafeFileHandle Make(SafeFileHandle outer, string part, FilePath path)
    {
        SystemError error = Folder.MakeFolder(outer, part, FolderMode);
        if (error.Problem is not (Problem.None or Problem.Taken))
        {
            throw error.As($"The directory '{part}' of '{path}' cannot be created");
        }

        Folder.ForceIfKnown(outer, part);
        return Enter(outer, part, path)
            ?? throw new IOException($"The directory '{part}' of '{path}' vanished while it was being created.");
    }

    private static SafeFileHandle? Enter(SafeFileHandle outer, string part, FilePath path) =>
        Folder.Enter(outer, part, out SystemError error) ?? error.Problem switch
        {
            Problem.Missing => null,
            Problem.NoFolder or Problem.Link => throw new StoreRefusedException(
                RefusalCode.NotPermitted,
                $"'{part}' in '{path}' is a symbolic link or not a directory: name the real directory below the root."),
            _ => throw error.As($"The directory '{part}' of '{path}' cannot be opened"),
        };

    private static OpenedFile? OpenIn(SafeFileHandle folder, FilePath path)
    {
        SafeFileHandle? file = Folder.OpenFile(folder, path.Name, FileAccess.ReadWrite, out SystemError error);
        bool writable = file is not null;
        if (error.Problem == Problem.Denied)
        {
            file = Folder.OpenFile(folder, path.Name, FileAccess.Read, out error);
        }

        if (file is null)
        {
            return error.Problem == Problem.Missing ? null : throw CannotOpen(path, error);
        }

        FileStat stat = FileStat.Of(file);
        if (!stat.IsRegular)
        {
            file.Dispose();
            throw NotAFile(path);
        }

        return new OpenedFile(file, writable, stat);
    }

    private static Exception CannotOpen(FilePath path, SystemError error) => error.Problem switch
    {
        Problem.Link => new StoreRefusedException(
            RefusalCode.NotPermitted, $"'{path}' is a symbolic link: name the file itself."),
        Problem.NoFile => NotAFile(path),
        Problem.Denied => new StoreRefusedException(
            RefusalCode.Resource,
            $"'{path}' exists, but the file Server may not read it: give its user read permission."),
        Problem.TooManyOpen => new StoreRefusedException(
            RefusalCode.RetryLater,
            $"'{path}' cannot be opened: too many files are open. Retry later, or raise 'ulimit -n'."),
        _ => error.As($"'{path}' cannot be opened"),
    };

    private static StoreRefusedException NotAFile(FilePath path) => new(
        RefusalCode.NotPermitted, $"'{path}' is a directory, a pipe or a device: only regular files can be updated.");
}
