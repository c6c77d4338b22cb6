using System.Security.Cryptography;
using System.Text;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>
/// Files that a branch creates. From Prepare on each lies in its folder under a name of the Server's own, so that
/// Commit finds the folder, the right to write there and the space.
/// </summary>
internal sealed class NewFiles(RootFolder root, NewName names)
{
    private const UnixFileMode Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite
        | UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.OtherRead;

    private const int VanishedMax = 10;
    private readonly CommitNeeds _needs = new(names);

    /// <summary>Makes the file and its folders, and sets its space aside. A moved file gets a hard link.</summary>
    internal void Reserve(BranchKey key, RedoEntry entry)
    {
        for (int vanished = 0; ; vanished++)
        {
            using SafeFileHandle folder = root.MakeParent(entry.Path);
            try
            {
                if (entry.From is { } from)
                {
                    Link(from, folder, NameOf(key, entry.Path), entry.Path);
                    return;
                }

                using SafeFileHandle file = Open(key, entry.Path, folder);
                _needs.TryNewFile(folder, file, NameOf(key, entry.Path));
                Disk.Reserve(file, 0, entry.Length, Path.Combine(root.FilePathText, entry.Path.Text));
                return;
            }
            catch (IOException failure) when (
                SystemError.Of(failure).Problem == Problem.Missing && vanished < VanishedMax)
            {
                // A branch that had made the folder was rolled back just now.
            }
        }
    }

    /// <summary>Opens the file under the name that it has until Commit; makes it where a crash took it.</summary>
    internal static SafeFileHandle Open(BranchKey key, FilePath path, SafeFileHandle folder) =>
        Folder.OpenOrMake(folder, NameOf(key, path), Mode, out SystemError error)
        ?? throw error.As($"'{path}' cannot be created");

    /// <summary>Opens the file under that name; null if there is none.</summary>
    internal static SafeFileHandle? Find(RootFolder root, BranchKey key, FilePath path)
    {
        using SafeFileHandle? folder = root.OpenParent(path);
        string name = NameOf(key, path);
        return folder is null || FileStat.Of(folder, name) is null ? null : Folder.OpenToRead(folder, name);
    }

    /// <summary>The file's path until Commit, for the operator.</summary>
    internal static string PathOf(BranchKey key, FilePath path) => path.Text[..^path.Name.Length] + NameOf(key, path);

    /// <summary>Gives the file its own name; false when another program was faster. Only a moved file stays.</summary>
    internal bool GiveName(BranchKey key, RedoEntry entry, SafeFileHandle folder, SafeFileHandle file)
    {
        bool given = names.Give(folder, NameOf(key, entry.Path), entry.Path.Name, file);
        if (!given && entry.From is null)
        {
            Folder.Remove(folder, NameOf(key, entry.Path));
        }

        return given;
    }

    /// <summary>Removes what <see cref="Reserve"/> made of a file.</summary>
    internal void Remove(BranchKey key, FilePath path)
    {
        try
        {
            using SafeFileHandle? folder = root.OpenParent(path);
            _ = folder is not null && Folder.Remove(folder, NameOf(key, path));
        }
        catch (StoreRefusedException)
        {
            // The folder has become something else, and took with it what was in it.
        }
    }

    /// <summary>Removes the folders that were made for the files, as far as nobody else uses them by now.</summary>
    internal void RemoveFolders(RedoImage image)
    {
        foreach (string folder in image.Folders.Reverse())
        {
            try
            {
                root.RemoveEmptyFolder(FilePath.Parse(folder));
            }
            catch (StoreRefusedException)
            {
                // Something else stands in its place.
            }
        }
    }

    /// <summary>Flushes the removals of a rollback. Nobody would repeat them once its image is gone.</summary>
    internal void ForceRemovals(RedoImage image)
    {
        IEnumerable<FilePath> removed = image.Entries.Where(entry => entry.IsNew)
            .Select(entry => entry.Path).Concat(image.Folders.Select(FilePath.Parse));
        foreach (FilePath path in removed.DistinctBy(path => path.Text[..^path.Name.Length]))
        {
            try
            {
                using SafeFileHandle? folder = root.OpenParent(path);
                if (folder is not null)
                {
                    Folder.ForceIfKnown(folder, $"of '{path}'");
                }
            }
            catch (StoreRefusedException)
            {
                // Something else stands in its place.
            }
        }
    }

    /// <summary>A file that is missing gets no link. The check before the commit reports that.</summary>
    private void Link(FilePath from, SafeFileHandle folder, string name, FilePath to)
    {
        using SafeFileHandle? source = root.OpenParent(from);
        if (source is not null && FileStat.Of(source, from.Name) is not null
            && Folder.Link(source, from.Name, folder, name) is { Problem: not (Problem.None or Problem.Taken) } error)
        {
            throw error.As($"'{from}' cannot be moved to '{to}', which needs one file system with hard links");
        }

        Folder.ForceIfKnown(folder, $"of '{to}'");
    }

    private static string NameOf(BranchKey key, FilePath path) => FilePath.OwnPrefix + Convert.ToHexStringLower(
        SHA256.HashData(Encoding.UTF8.GetBytes($"{key.Action}|{key.Branch}|{path}")).AsSpan(0, 16));
}
