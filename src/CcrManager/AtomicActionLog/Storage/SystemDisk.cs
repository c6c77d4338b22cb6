using Microsoft.Win32.SafeHandles;

namespace Ccr.AtomicActionLog.Storage;

/// <summary>The disk of this machine.</summary>
internal sealed class SystemDisk : IDisk
{
    internal static readonly SystemDisk Instance = new();

    public IDiskFile Open(string path) => new SystemFile(path, Disk.Open(path));

    public void SyncDirectory(string directory) => Folder.Force(directory);

    public void Rename(string from, string to) => Disk.Rename(from, to);

    public void Remove(string path) => Disk.Remove(path);

    private sealed class SystemFile(string path, SafeFileHandle file) : IDiskFile
    {
        public void Write(ReadOnlySpan<byte> octets, long offset) => Disk.WriteAt(file, offset, octets, path);

        public void Sync() => Disk.Force(file, path);

        public void SetLength(long length) => Disk.SetLength(file, length, path);

        public void Dispose() => file.Dispose();
    }
}
