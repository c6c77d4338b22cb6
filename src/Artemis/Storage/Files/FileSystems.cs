namespace Ccr.Artemis;

/// <summary>
/// Tells file capture what each file system guarantees about timestamps and reflinks. Each is asked once for a
/// checkpoint.
/// </summary>
internal sealed class FileSystems
{
    private const int StatfsBytes = 120;
    private const long Ext = 0xEF53; // ext2, ext3, ext4
    private const long F2fs = 0xF2F52010;
    private const long Xfs = 0x58465342;
    private const long Btrfs = 0x9123683E;
    private const long Overlay = 0x794C7630; // overlayfs
    private const long Tmpfs = 0x01021994, Ramfs = 0x858458F6, HugePages = 0x958458F6;

    private readonly Dictionary<ulong, long> _kinds = [];

    /// <summary>
    /// True where each change of a file changes its time. tmpfs does not date what is written through a mapping after
    /// it was read there, whether the file is mapped still or not.
    /// </summary>
    /// <param name="device">The file system, as in st_dev.</param>
    /// <param name="path">A file in it.</param>
    /// <param name="isMapped">Whether some of the file may be written through a mapping.</param>
    internal bool DateChanges(ulong device, string path, bool isMapped) =>
        isMapped ? KindOf(device, path) is Ext or F2fs or Xfs or Btrfs
        : KindOf(device, path) is not (Tmpfs or Ramfs or HugePages);

    /// <summary>The same, and the time is that of this machine's clock.</summary>
    internal bool DateByOurClock(ulong device, string path, bool isMapped) =>
        KindOf(device, path) is Ext or F2fs or Xfs or Btrfs or Overlay && DateChanges(device, path, isMapped);

    /// <summary>True where two files can have the same blocks.</summary>
    internal bool ShareBlocks(ulong device, string path) => KindOf(device, path) is Xfs or Btrfs;

    /// <summary>The space that an ordinary user has left. A file system that does not tell has no limit.</summary>
    internal static long FreeBytes(string path)
    {
        const int BlockBytesAt = 8, BlocksAt = 16, AvailableAt = 32;
        Span<byte> state = stackalloc byte[StatfsBytes];
        return Libc.statfs(path, ref state[0]) == 0 && BitConverter.ToInt64(state[BlocksAt..]) > 0
            ? BitConverter.ToInt64(state[BlockBytesAt..]) * BitConverter.ToInt64(state[AvailableAt..])
            : long.MaxValue;
    }

    /// <summary>As statfs(2) has them.</summary>
    private long KindOf(ulong device, string path)
    {
        if (!_kinds.TryGetValue(device, out long kind))
        {
            Span<byte> state = stackalloc byte[StatfsBytes];
            kind = Libc.statfs(path, ref state[0]) == 0 ? BitConverter.ToUInt32(state) : 0;
            _kinds[device] = kind;
        }

        return kind;
    }
}
