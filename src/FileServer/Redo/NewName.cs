using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Redo;

/// <summary>
/// Gives a whole file its name, and never takes it from another one. A rename that does so in one step is unknown to
/// NFS and to many file systems in user space; there the file gets its new name beside the old one, which then goes.
/// </summary>
/// <param name="canRename">False in tests: as if the file system knew no such rename.</param>
internal sealed class NewName(bool canRename = true)
{
    /// <summary>False when there is another file of that name.</summary>
    internal bool Give(SafeFileHandle folder, string from, string to, SafeFileHandle file)
    {
        SystemError error;
        if (canRename && (error = Folder.Rename(folder, from, to)).Problem != Problem.Unknown)
        {
            return IsDone(error, to);
        }

        bool isGiven = IsDone(Folder.Link(folder, from, folder, to), to) || IsNamed(folder, to, file);
        if (isGiven)
        {
            Folder.Remove(folder, from);
        }

        return isGiven;
    }

    /// <summary>A link that was made although its answer was lost, as may happen on NFS.</summary>
    private static bool IsNamed(SafeFileHandle folder, string name, SafeFileHandle file) =>
        FileStat.Of(folder, name) is { } named && FileStat.Of(file) is var mine
        && named.Inode == mine.Inode && named.Device == mine.Device;

    /// <summary>False when the name is taken.</summary>
    private static bool IsDone(SystemError error, string to) => error.Problem switch
    {
        Problem.None => true,
        Problem.Taken => false,
        _ => throw error.As($"A new file cannot get the name '{to}'"),
    };
}
