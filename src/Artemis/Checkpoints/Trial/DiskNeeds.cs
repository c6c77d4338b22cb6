namespace Ccr.Artemis;

/// <summary>Adds up the bytes and inodes that a restart needs on each file system.</summary>
internal sealed class DiskNeeds
{
    private readonly Dictionary<ulong, (string Path, long Bytes, long Inodes)> _disks = [];

    /// <param name="path">An existing file or directory on the file system.</param>
    /// <param name="bytes">The space that is needed there.</param>
    /// <param name="inodes">The number of files to create there.</param>
    internal void Add(string path, long bytes, long inodes)
    {
        if ((bytes > 0 || inodes > 0) && FileState.Behind(path) is { Device: var device })
        {
            (_, long bytesBefore, long inodesBefore) = _disks.GetValueOrDefault(device);
            _disks[device] = (path, bytesBefore + Math.Max(bytes, 0), inodesBefore + inodes);
        }
    }

    /// <summary>One sentence for each file system that has too little left.</summary>
    internal IEnumerable<string> Shortages()
    {
        foreach ((string path, long bytes, long inodes) in _disks.Values)
        {
            if (bytes > FileSystems.FreeBytes(path))
            {
                yield return $"The disk of '{path}' has no space for the program's files and checkpoints. It needs "
                    + $"{(bytes >> 20) + 1} MiB free.";
            }
            else if (inodes > FreeInodes(path))
            {
                yield return $"The disk of '{path}' needs {inodes} free inodes for the program's files.";
            }
        }
    }

    /// <summary>A file system that creates inodes on demand reports a total of 0.</summary>
    private static long FreeInodes(string path)
    {
        const int StatfsBytes = 120, InodesAt = 40, FreeAt = 48;
        Span<byte> state = stackalloc byte[StatfsBytes];
        return Libc.statfs(path, ref state[0]) == 0 && BitConverter.ToInt64(state[InodesAt..]) > 0
            ? BitConverter.ToInt64(state[FreeAt..])
            : long.MaxValue;
    }
}
