using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>
/// Names in a folder that is open. A name is one part, without a separator; a symbolic link of that name is not
/// followed, so that nothing outside the folder is reached, whatever others put there meanwhile. Names that were made,
/// changed or removed are there, or gone, after a stop of the machine once the folder was forced.
/// </summary>
internal static partial class Folder
{
    private const UnixFileMode OwnerAlone = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Opens a folder by its path, which is the operator's own and may lead through symbolic links.</summary>
    internal static SafeFileHandle Open(string path)
    {
        SafeFileHandle? folder = Platform.IsWindows
            ? OnWindows.Open(path, out SystemError error)
            : OnLinux.Open(path, out error);
        return folder ?? throw error.As($"The directory '{path}' cannot be opened");
    }

    /// <summary>
    /// Makes a folder, and those above it, where there is none: its owner alone may use it. One that is there stays as
    /// it is.
    /// </summary>
    internal static void MakePrivate(string path)
    {
        if (Platform.IsWindows)
        {
            AccessLists.MakeFolder(path);
        }
        else
        {
            Directory.CreateDirectory(path, OwnerAlone | UnixFileMode.UserExecute);
        }
    }

    /// <summary>Opens a folder in a folder; null: the error says why not.</summary>
    internal static SafeFileHandle? Enter(SafeFileHandle folder, string name, out SystemError error) =>
        Platform.IsWindows
            ? OnWindows.Enter(folder, name, out error)
            : OnLinux.Enter(folder, name, out error);

    /// <summary>
    /// Opens what is there; null: the error says why not. A pipe or a device is opened, too, and waits for nobody:
    /// <see cref="FileStat"/> tells what it is.
    /// </summary>
    internal static SafeFileHandle? OpenFile(
        SafeFileHandle folder, string name, FileAccess access, out SystemError error) =>
        Platform.IsWindows
            ? OnWindows.OpenFile(folder, name, access, out error)
            : OnLinux.OpenFile(folder, name, access, out error);

    /// <summary>Opens a file for reading.</summary>
    internal static SafeFileHandle OpenToRead(SafeFileHandle folder, string name) =>
        OpenFile(folder, name, FileAccess.Read, out SystemError error)
        ?? throw error.As($"The file '{name}' cannot be opened");

    /// <summary>Makes a file that must not exist, for its owner alone.</summary>
    internal static SafeFileHandle Create(SafeFileHandle folder, string name) =>
        MakeFile(folder, name, OwnerAlone, mustBeNew: true, out SystemError error)
        ?? throw error.As($"The file '{name}' cannot be created");

    /// <summary>Opens a file for reading and writing, and makes it where there is none; null: it cannot be.</summary>
    /// <param name="folder">Where.</param>
    /// <param name="name">Its name.</param>
    /// <param name="mode">The rights of a new file, less the process' mask.</param>
    /// <param name="error">Why not.</param>
    internal static SafeFileHandle? OpenOrMake(
        SafeFileHandle folder, string name, UnixFileMode mode, out SystemError error) =>
        MakeFile(folder, name, mode, mustBeNew: false, out error);

    /// <summary>Makes a folder in a folder.</summary>
    internal static SystemError MakeFolder(SafeFileHandle folder, string name, UnixFileMode mode) =>
        Platform.IsWindows ? OnWindows.MakeFolder(folder, name, mode) : OnLinux.MakeFolder(folder, name, mode);

    /// <summary>Removes the name of a file; false when there was none.</summary>
    internal static bool Remove(SafeFileHandle folder, string name)
    {
        SystemError error = Platform.IsWindows
            ? OnWindows.Remove(folder, name)
            : OnLinux.Remove(folder, name);
        return error.Problem switch
        {
            Problem.None => true,
            Problem.Missing => false,
            _ => throw error.As($"The file '{name}' cannot be removed"),
        };
    }

    /// <summary>Removes a folder in a folder when it is empty; false: it stays.</summary>
    internal static bool RemoveEmpty(SafeFileHandle folder, string name) =>
        Platform.IsWindows ? OnWindows.RemoveEmpty(folder, name) : OnLinux.RemoveEmpty(folder, name);

    /// <summary>Gives a file another name, and takes that from whatever had it, in one step.</summary>
    internal static SystemError Replace(SafeFileHandle folder, string from, string to) =>
        Rename(folder, from, to, mayReplace: true);

    /// <summary>Gives a file another name, which must be free; not every file system can.</summary>
    internal static SystemError Rename(SafeFileHandle folder, string from, string to) =>
        Rename(folder, from, to, mayReplace: false);

    /// <summary>Gives a file a second name, which must be free.</summary>
    internal static SystemError Link(SafeFileHandle folder, string from, SafeFileHandle other, string to) =>
        Platform.IsWindows ? OnWindows.Link(folder, from, other, to) : OnLinux.Link(folder, from, other, to);

    /// <summary>What would keep this user from removing a file's name now; None where nothing is seen.</summary>
    internal static Problem WhyNotRemovable(SafeFileHandle folder, string name) =>
        Platform.IsWindows ? OnWindows.WhyNotRemovable(folder, name)
        : OnLinux.MayChange(folder) ? Problem.None
        : Problem.Denied;

    /// <summary>The names in it are durable when it returns.</summary>
    /// <exception cref="ForceFailedException">Whether they are is unknown.</exception>
    internal static void Force(SafeFileHandle folder, string name) =>
        Disk.Check(TryForce(folder), $"The directory '{name}'");

    /// <summary>The same, but where a file system knows no such thing, it is taken to have its own way.</summary>
    internal static void ForceIfKnown(SafeFileHandle folder, string name)
    {
        SystemError error = TryForce(folder);
        if (error.Problem != Problem.Unknown)
        {
            Disk.Check(error, $"The directory '{name}'");
        }
    }

    /// <summary>The same as <see cref="Force(SafeFileHandle, string)"/> for a folder that is not open.</summary>
    internal static void Force(string path)
    {
        using SafeFileHandle folder = Open(path);
        Force(folder, path);
    }

    private static SafeFileHandle? MakeFile(
        SafeFileHandle folder, string name, UnixFileMode mode, bool mustBeNew, out SystemError error) =>
        Platform.IsWindows
            ? OnWindows.MakeFile(folder, name, mode, mustBeNew, out error)
            : OnLinux.MakeFile(folder, name, mode, mustBeNew, out error);

    private static SystemError Rename(SafeFileHandle folder, string from, string to, bool mayReplace) =>
        Platform.IsWindows
            ? OnWindows.Rename(folder, from, to, mayReplace)
            : OnLinux.Rename(folder, from, to, mayReplace);

    private static SystemError TryForce(SafeFileHandle folder) =>
        Platform.IsWindows ? OnWindows.Force(folder) : OnLinux.Force(folder);
}
