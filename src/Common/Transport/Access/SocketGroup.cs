using System.Runtime.Versioning;

namespace Ccr.Transport;

/// <summary>Lets the members of a group connect to a Unix socket, pass its folder, and read a file.</summary>
[UnsupportedOSPlatform("windows")]
internal static class SocketGroup
{
    private const UnixFileMode OfGroup =
        UnixFileMode.GroupRead | UnixFileMode.GroupWrite | UnixFileMode.GroupExecute;

    /// <exception cref="IOException">It cannot be; the message says what to do.</exception>
    public static void LetIn(string path, int group)
    {
        string folder = Path.GetDirectoryName(Path.GetFullPath(path))!;
        try
        {
            LetPass(folder, group);
            Give(path, group);
            File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite
                | UnixFileMode.GroupRead | UnixFileMode.GroupWrite);
        }
        catch (UnauthorizedAccessException notOurs)
        {
            throw new IOException(
                $"The directory '{folder}' belongs to another user, and the group {Accounts.NameOfGroup(group)} cannot "
                + "enter it: have its owner change that (chmod g+x).", notOurs);
        }
    }

    /// <summary>The members of the group may read the file as well.</summary>
    /// <exception cref="IOException">It cannot be given to them; the message says what to do.</exception>
    public static void LetRead(string path, int group)
    {
        Give(path, group);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead);
    }

    /// <summary>Passing is all that it gets: nobody can list the folder, and each file has a mode of its own.</summary>
    private static void LetPass(string folder, int group)
    {
        UnixFileMode mode = File.GetUnixFileMode(folder);
        int owning = FileOwner.Of(folder).Group;
        if (mode.HasFlag(owning == group ? UnixFileMode.GroupExecute : UnixFileMode.OtherExecute))
        {
            return;
        }

        if (owning != group && (mode & OfGroup) != 0)
        {
            throw new IOException(
                $"The directory '{folder}' is open to the group {Accounts.NameOfGroup(owning)}, so it cannot be opened "
                + $"to {Accounts.NameOfGroup(group)}: name the first group in Access:Group, or let all users enter it "
                + "(chmod o+x).");
        }

        if (owning != group)
        {
            Give(folder, group);
        }

        File.SetUnixFileMode(folder, mode | UnixFileMode.GroupExecute);
    }

    private static void Give(string path, int group)
    {
        SystemError error = FileOwner.GiveToGroup(path, group);
        if (error.Problem != Problem.None)
        {
            string name = Accounts.NameOfGroup(group);
            string user = Accounts.NameOfUser(SocketPeer.OwnUserId);
            throw new IOException(
                $"'{path}' cannot be given to the group {name} ({error.Text}): make the user "
                + $"{user} a member of it (usermod -aG {name} {user}), and start again.");
        }
    }
}
