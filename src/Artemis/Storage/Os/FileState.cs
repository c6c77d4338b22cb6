namespace Ccr.Artemis;

/// <summary>
/// A file's identity within its file system, as undo records store it. An inode number can be reused, but not together
/// with the same birth time.
/// </summary>
/// <param name="Inode">The number.</param>
/// <param name="BornNs">When it was made, in ns since 1970; 0: the file system does not keep that.</param>
internal readonly record struct FileId(ulong Inode, long BornNs);

/// <summary>
/// The result of statx for a file of any type, even a locked one. File capture and restore compare these.
/// </summary>
/// <param name="Id">Which it is.</param>
/// <param name="Device">The file system that it is in, as in st_dev.</param>
/// <param name="Kind">Its kind, as in st_mode.</param>
/// <param name="Rights">Who may do what, as in st_mode.</param>
/// <param name="Links">How many names it has.</param>
/// <param name="Size">Bytes.</param>
/// <param name="ChangedNs">When it was changed last, its names and rights included; ns since 1970.</param>
/// <param name="WrittenNs">When its content was changed last, as far as a program has not set that itself.</param>
internal readonly record struct FileState(
    FileId Id, ulong Device, int Kind, int Rights, uint Links, long Size, long ChangedNs, long WrittenNs)
{
    internal const int KindBits = 0xF000;
    internal const int Fifo = 0x1000, Folder = 0x4000, Plain = 0x8000, Link = 0xA000, Socket = 0xC000;

    internal FileOwners.Owner Owner { get; init; }

    /// <summary>Which file it is, on this machine.</summary>
    internal FileKey Key => new(Device, Id.Inode);

    internal bool IsFolder => Kind == Folder;

    internal bool IsPlain => Kind == Plain;

    /// <summary>Of what stands under a name, a link itself too; null: nothing, or it cannot be looked at.</summary>
    internal static FileState? Under(string path) => FileStat.Under(path) is { } stat ? Of(stat) : null;

    /// <summary>The same of a name in a directory: the kernel need not find that again.</summary>
    internal static FileState? Under(Microsoft.Win32.SafeHandles.SafeFileHandle folder, string name)
    {
        try
        {
            return FileStat.Of(folder, name) is { } stat ? Of(stat) : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Of what a name leads to; null: nothing, or it cannot be looked at.</summary>
    internal static FileState? Behind(string path) => FileStat.Behind(path) is { } stat ? Of(stat) : null;

    /// <summary>Of an open file; null: it cannot be looked at.</summary>
    internal static FileState? Of(Microsoft.Win32.SafeHandles.SafeFileHandle file) =>
        FileStat.Behind($"/proc/self/fd/{file.DangerousGetHandle()}") is { } stat ? Of(stat) : null;

    private static FileState Of(FileStat stat) => new(
        new FileId(stat.Inode, stat.BornNs),
        DeviceOf(stat.Device & uint.MaxValue, stat.Device >> 32),
        stat.Mode & KindBits,
        stat.Mode & ~KindBits,
        stat.Links,
        stat.Size,
        stat.ChangedNs,
        stat.ModifiedNs)
    { Owner = new(stat.Owner, stat.Group) };

    /// <summary>makedev(3): as the jacket has it from stat.</summary>
    private static ulong DeviceOf(ulong major, ulong minor) =>
        ((major & 0xFFF) << 8) | ((major & ~0xFFFul) << 32) | (minor & 0xFF) | ((minor & ~0xFFul) << 12);
}
