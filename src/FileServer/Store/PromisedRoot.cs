using Ccr.Resources.Files.Locks;
using Ccr.Resources.Files.Records;
using Ccr.Resources.Files.Redo;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Store;

/// <summary>
/// Whether the root is the one that prepared branches promised to update. A node's folder may be moved, copied or
/// restored as a whole, so that its path says little; one that was given by mistake must not be touched.
/// </summary>
internal sealed class PromisedRoot(RootFolder root, BranchRecords records, string rootPath, string statePath)
{
    /// <summary>Why the branches do not belong to this root, as far as one can see; null when they do.</summary>
    /// <param name="wasRoot">The root's path at the last start.</param>
    /// <param name="wasState">The state folder's then; null where an older version did not write it down.</param>
    /// <param name="images">The prepared branches.</param>
    internal string? Objection(string wasRoot, string? wasState, IReadOnlyList<RedoImage> images)
    {
        bool isSame = images.Count == 0 || wasRoot == rootPath || HaveMovedTogether(wasRoot, wasState)
            || LeadsHere(wasRoot);
        if (isSame || Misfit(images, wasRoot) is not { } misfit)
        {
            return null;
        }

        string command = Platform.IsWindows
            ? $"cmd /c mklink /J \"{wasRoot}\" \"{rootPath}\""
            : $"ln -s {Quoted(rootPath)} {Quoted(wasRoot)}";
        string link = Directory.Exists(wasRoot) ? "" : $" If the root was moved, link to it: {command}";
        return $"The state directory '{statePath}' holds prepared branches of the root '{wasRoot}', not of "
            + $"'{rootPath}', where {misfit}: start the Server with that root.{link}";
    }

    /// <summary>For a shell.</summary>
    private static string Quoted(string path) => $"'{path.Replace("'", "'\\''", StringComparison.Ordinal)}'";

    private bool HaveMovedTogether(string wasRoot, string? wasState) => wasState is not null
        && Path.GetRelativePath(wasState, wasRoot) == Path.GetRelativePath(statePath, rootPath);

    /// <summary>By a symbolic link or a mount.</summary>
    private bool LeadsHere(string wasRoot)
    {
        if (!Directory.Exists(wasRoot))
        {
            return false;
        }

        using SafeFileHandle there = Folder.Open(wasRoot);
        FileStat was = FileStat.Of(there);
        return was.Inode == root.Stat.Inode && was.Device == root.Stat.Device;
    }

    /// <summary>What the branches would find here that they were not promised; null when all is as it was.</summary>
    private string? Misfit(IReadOnlyList<RedoImage> images, string wasRoot)
    {
        bool hasProof = !Directory.Exists(wasRoot);
        foreach ((RedoImage image, RedoEntry entry) in images.Select(head => records.LoadImage(head.Key))
            .OfType<RedoImage>().SelectMany(image => image.Entries, (image, entry) => (image, entry)))
        {
            if (!Fits(image, entry))
            {
                return $"'{entry.Path}' is not what it was";
            }

            hasProof |= entry.Kind != RedoKind.Create;
        }

        return hasProof ? null : "no file shows that it is the same";
    }

    private bool Fits(RedoImage image, RedoEntry entry)
    {
        try
        {
            using SafeFileHandle? file = root.Open(entry.Path)?.File;
            LockedFile found = new(entry.Path) { File = file };
            return new BaseCheck(root, image, entry, found, long.MaxValue).Run().State != BaseState.Damaged;
        }
        catch (StoreRefusedException)
        {
            return false;
        }
    }
}
