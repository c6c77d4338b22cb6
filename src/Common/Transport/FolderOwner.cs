namespace Ccr.Transport;

/// <summary>
/// What root makes in a folder of the services' user belongs to that user: else the services, and the next command by
/// that user, may not use it.
/// </summary>
internal static class FolderOwner
{
    /// <summary>Gives a new file or folder to the owner of the folder that it is in. Only root has to.</summary>
    public static void Take(string path)
    {
        ArgumentNullException.ThrowIfNull(path);
        FileOwner.TakeFromFolder(path);
    }

    /// <summary>True if it belongs to this user. Windows is not asked.</summary>
    /// <exception cref="IOException">It does not exist.</exception>
    public static bool IsThisUser(string path) => Platform.IsWindows || FileOwner.IsThisUser(path);

    /// <summary>Why this user may not write a file, and what to do; without its full stop.</summary>
    internal static string Denial(string path)
    {
        if (!Platform.IsLinux)
        {
            return $"this user may not write '{path}': run it as the node's user, or as an administrator";
        }

        int own = SocketPeer.OwnUserId;
        string? above = Path.GetDirectoryName(Path.GetFullPath(path));
        string? others = null;
        while (above is not null && (!Path.Exists(above) || FileOwner.Of(above).User != own))
        {
            others = Path.Exists(above) ? above : others;
            above = Path.GetDirectoryName(above);
        }

        string name = Accounts.NameOfUser(own);
        if (others is null)
        {
            return $"the directory of '{path}' is not writable by its owner, {name} (chmod u+w)";
        }

        return above is null
            ? $"'{path}' belongs to another user, and this process runs as {name}: run it as the user of the node's "
                + "services"
            : $"'{others}' belongs to the user {Accounts.NameOfUser(FileOwner.Of(others).User)}, and this process runs "
                + $"as {name}. To fix that, run as root: chown -R {name} {Quoted(others)}";
    }

    /// <summary>As one word of a shell's line.</summary>
    private static string Quoted(string path) => $"'{path.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}
