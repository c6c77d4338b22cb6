using Microsoft.Win32.SafeHandles;

namespace Ccr.Os;

/// <summary>What the system says of a file: enough to tell one from another, and whether it was touched.</summary>
/// <param name="Device">The file system that it is in.</param>
/// <param name="Inode">Its number there; another file may get it when this one is gone.</param>
/// <param name="Size">Octets.</param>
/// <param name="Blocks">Of 512 octets: what the file system has set aside.</param>
/// <param name="Mode">Its kind and its rights, as Linux has them.</param>
/// <param name="Links">How many names it has.</param>
/// <param name="Owner">The user whose it is.</param>
/// <param name="Group">Its group.</param>
/// <param name="Attributes">What the file system does with it, as Linux has them.</param>
/// <param name="ModifiedNs">When its content was changed last, as far as a program has not set that itself.</param>
/// <param name="ChangedNs">When it was changed last, its names and rights included; ns since 1970.</param>
/// <param name="BornNs">When it was made; 0: the file system does not keep that.</param>
internal readonly partial record struct FileStat(
    ulong Device,
    ulong Inode,
    long Size,
    long Blocks,
    ushort Mode,
    uint Links,
    uint Owner,
    uint Group,
    ulong Attributes,
    long ModifiedNs,
    long ChangedNs,
    long BornNs)
{
    private const int BlockOctets = 512;
    private const int KindBits = 0xF000;
    private const int Regular = 0x8000;
    private const int Folder = 0x4000;
    private const int Socket = 0xC000;
    private const int Sticky = 0x200;
    private const ulong AppendOnly = 0x20;
    private const ulong MountRoot = 0x2000;

    internal bool IsRegular => (Mode & KindBits) == Regular;

    internal bool IsFolder => (Mode & KindBits) == Folder;

    internal bool IsSocket => (Mode & KindBits) == Socket;

    /// <summary>A folder in which everybody removes his own files alone.</summary>
    internal bool IsSticky => (Mode & Sticky) != 0;

    /// <summary>A folder from which nothing can be removed.</summary>
    internal bool IsAppendOnly => (Attributes & AppendOnly) != 0;

    /// <summary>Something is mounted on this name.</summary>
    internal bool IsMountRoot => (Attributes & MountRoot) != 0;

    /// <summary>Octets that the file system has set aside for the file.</summary>
    internal long Reserved => Blocks * BlockOctets;

    /// <summary>Of an open file.</summary>
    internal static FileStat Of(SafeFileHandle file)
    {
        FileStat? found = Platform.IsWindows
            ? OnWindows.Of(file, out SystemError error)
            : OnLinux.Of(file, out error);
        return found ?? throw error.As("An open file could not be examined");
    }

    /// <summary>Of a name in a folder, a symbolic link taken for itself; null when there is none.</summary>
    internal static FileStat? Of(SafeFileHandle folder, string name)
    {
        FileStat? found = Platform.IsWindows
            ? OnWindows.Of(folder, name, out SystemError error)
            : OnLinux.Of(folder, name, out error);
        return error.Problem is Problem.None or Problem.Missing
            ? found
            : throw error.As($"'{name}' could not be examined");
    }

    /// <summary>Of what stands under a path, a symbolic link taken for itself; null: it cannot be looked at.</summary>
    internal static FileStat? Under(string path) =>
        Platform.IsWindows ? OnWindows.At(path, followsLink: false) : OnLinux.At(path, followsLink: false);

    /// <summary>The same, but of what a symbolic link leads to.</summary>
    internal static FileStat? Behind(string path) =>
        Platform.IsWindows ? OnWindows.At(path, followsLink: true) : OnLinux.At(path, followsLink: true);
}
