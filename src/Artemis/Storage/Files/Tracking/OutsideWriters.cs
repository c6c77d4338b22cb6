using System.Globalization;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// Finds out whether a process outside the group can write to one file through a mapping. No event shows such a write.
/// So it searches /proc in the background, at first and after each open that the jacket does not explain.
/// </summary>
internal sealed class OutsideWriters(FileKey file)
{
    private const int AccessMode = 3, ReadWrite = 2;

    /// <summary>Many systems give each user a group of the same name, and a umask that lets it write.</summary>
    private static readonly Lazy<uint?> s_privateGroup = new(
        () => Accounts.NameOfGroup((int)Libc.getegid()) == Accounts.NameOfUser((int)Libc.geteuid())
            ? Libc.getegid()
            : null);

    private Task<string?>? _search;
    private bool _isOutdated;

    /// <summary>True once a search has found none, until the next unexplained open.</summary>
    internal bool AreRuledOut => !_isOutdated && _search is { IsCompletedSuccessfully: true, Result: null };

    /// <summary>An ordinary user's search finds only that user's processes.</summary>
    internal static bool SeeEveryUser => Environment.IsPrivilegedProcess;

    /// <summary>Whether the search finds every user who may write to a file, apart from root.</summary>
    internal static bool SeeWritersOf(FileState state, SafeFileHandle handle)
    {
        UnixFileMode rights = (UnixFileMode)state.Rights;
        return SeeEveryUser || (!rights.HasFlag(UnixFileMode.OtherWrite) && (!rights.HasFlag(UnixFileMode.GroupWrite)
            || (state.Owner.Group == s_privateGroup.Value
                && Libc.fgetxattr(handle, "system.posix_acl_access", 0, 0) < 0)));
    }

    internal void NoteOpen() => _isOutdated = true;

    /// <summary>Starts a search, unless one is under way or none is needed.</summary>
    /// <param name="member">A process of the group.</param>
    internal void Search(int member)
    {
        if (_search is { IsCompleted: false } || AreRuledOut)
        {
            return;
        }

        string? last = _search is { IsCompletedSuccessfully: true } ? _search.Result : null;
        string? group = ProcFiles.Link($"/proc/{member}/ns/pid");
        _isOutdated = false;
        _search = Task.Run(() => last is not null && CanWrite(last, group)
            ? last
            : NamedFiles.Inside("/proc").Find(name => char.IsAsciiDigit(name[0]) && CanWrite(name, group)));
    }

    /// <summary>Descriptors come first: a process may map one and close it in between.</summary>
    private bool CanWrite(string pid, string? group) =>
        pid != Environment.ProcessId.ToString(CultureInfo.InvariantCulture)
        && ProcFiles.Link($"/proc/{pid}/ns/pid") is { } space && space != group
        && (HasDescriptor($"/proc/{pid}") || HasMapping($"/proc/{pid}"));

    private bool HasDescriptor(string process)
    {
        try
        {
            return NamedFiles.Inside($"{process}/fd").Exists(number =>
                ProcFiles.Link($"{process}/fd/{number}") is ['/', ..]
                && FileState.Behind($"{process}/fd/{number}")?.Key == file
                && IsReadWrite(ProcFiles.Text($"{process}/fdinfo/{number}")));
        }
        catch (IOException)
        {
            return false; // it has ended
        }
    }

    /// <summary>The flags are in octal, so their last digit has the access mode.</summary>
    private static bool IsReadWrite(string? info) =>
        info?.Split('\n').FirstOrDefault(line => line.StartsWith("flags:", StringComparison.Ordinal)) is { } flags
        && ((flags[^1] - '0') & AccessMode) == ReadWrite;

    /// <summary>Only the inode is compared. On Btrfs and overlayfs, the device here is not that of stat.</summary>
    private bool HasMapping(string process)
    {
        string inode = file.Inode.ToString(CultureInfo.InvariantCulture);
        try
        {
            return File.ReadLines($"{process}/maps").Any(line => line.Contains(inode, StringComparison.Ordinal)
                && line.Split(' ', 6) is [_, [.., 's'], _, _, var number, ..] && number == inode);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
