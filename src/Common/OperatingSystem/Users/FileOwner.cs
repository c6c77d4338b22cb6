using System.Diagnostics;

namespace Ccr.Os;

/// <summary>Whose a file or a folder is.</summary>
internal static class FileOwner
{
    private const int Root = 0;

    /// <summary>The user and the group.</summary>
    internal static (int User, int Group) Of(string path) => FileStat.Behind(path) is { } there
        ? ((int)there.Owner, (int)there.Group)
        : throw new IOException($"The owner of '{path}' cannot be read.");

    /// <summary>True if it belongs to this user. .NET reports no owner, so the portable code asks the shell.</summary>
    internal static bool IsThisUser(string path)
    {
        if (!Platform.IsPortable)
        {
            return Of(path).User == SocketPeer.OwnUserId;
        }

        return Process.Run(new ProcessStartInfo("/bin/sh", ["-c", "[ -O \"$1\" ]", "sh", path])).ExitCode == 0;
    }

    /// <summary>Gives it to another group; of a symbolic link, that to which it leads.</summary>
    internal static SystemError GiveToGroup(string path, int group) =>
        Libc.chown(path, uint.MaxValue, (uint)group) == 0 ? default : SystemError.Last;

    /// <summary>
    /// Gives what root made to the owner of the folder that it is in: else the services, and the next command by that
    /// user, may not use it.
    /// </summary>
    /// <exception cref="IOException">It cannot be given; the message says what to do.</exception>
    internal static void TakeFromFolder(string path)
    {
        if (!Platform.IsLinux || SocketPeer.OwnUserId != Root)
        {
            return;
        }

        (int user, int group) = Of(Path.GetDirectoryName(Path.GetFullPath(path)) ?? "/");
        if (user != Root && Libc.lchown(path, (uint)user, (uint)group) != 0)
        {
            throw new IOException(
                $"'{path}' cannot be given to the user {Accounts.NameOfUser(user)} ({SystemError.Last.Text}): run the "
                + "command as that user.");
        }
    }
}
