using Ccr.Resources.Files.Redo;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Locks;

/// <summary>
/// Whether a file was written between two looks at it. Its time alone does not tell: a second write within the same
/// tick of the file system's clock leaves it as it is. So the content of a file that was changed just now is compared.
/// </summary>
internal sealed class FileStamp
{
    private const long LongestTickNs = 2_000_000_000; // of FAT; most file systems have a few milliseconds
    private const long HashedOctetsMax = 16 << 20;
    private readonly FileStat _stat;
    private readonly byte[]? _hash;

    private FileStamp(FileStat stat, byte[]? hash)
    {
        _stat = stat;
        _hash = hash;
    }

    /// <summary>Looks now; the answer tells, whenever it is asked, whether the file is still the same.</summary>
    internal static Func<bool> Watch(SafeFileHandle file)
    {
        FileStamp seen = Of(file);
        return () => seen.IsStill(file);
    }

    internal static FileStamp Of(SafeFileHandle file)
    {
        FileStat stat = FileStat.Of(file);
        long nowNs = (DateTime.UtcNow - DateTime.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick;
        bool isFresh = Math.Abs(nowNs - stat.ModifiedNs) < LongestTickNs && stat.Size <= HashedOctetsMax;
        return new FileStamp(stat, isFresh ? ContentHash.Of(file) : null);
    }

    /// <summary>True when nobody has written to it since.</summary>
    internal bool IsStill(SafeFileHandle file)
    {
        FileStat now = FileStat.Of(file);
        return now.Size == _stat.Size && now.ModifiedNs == _stat.ModifiedNs
            && (_hash is null || ContentHash.Of(file).AsSpan().SequenceEqual(_hash));
    }
}
