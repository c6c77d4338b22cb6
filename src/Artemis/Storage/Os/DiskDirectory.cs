using Microsoft.Win32.SafeHandles;

namespace Ccr.Artemis;

/// <summary>
/// The real <c>IStoreDirectory</c>, on a local file system. <c>OpenedGroup</c> gives two to each store.
/// </summary>
internal sealed class DiskDirectory : IStoreDirectory
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Opens the directory, and makes it where it is missing.</summary>
    internal DiskDirectory(string path)
    {
        Path = System.IO.Path.GetFullPath(path);
        DurableFile.CreateDirectory(Path, Private | UnixFileMode.UserExecute);
    }

    public string Path { get; }

    public long Free => new DriveInfo(Path).AvailableFreeSpace;

    public IReadOnlyList<string> List() =>
        [.. Directory.EnumerateFiles(Path).Select(System.IO.Path.GetFileName).OfType<string>().Order()];

    public IStoreFile Create(string name)
    {
        FileStreamOptions options = new()
        {
            Mode = FileMode.Create,
            Access = FileAccess.ReadWrite,
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = Private;
        }

        return new DiskFile(In(name), new FileStream(In(name), options));
    }

    public IStoreFile Open(string name) => new DiskFile(In(name), new FileStream(
        In(name), FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, 0));

    public void Rename(string from, string to) => Disk.Rename(In(from), In(to));

    public void Remove(string name) => File.Delete(In(name));

    public void Flush() => Folder.Force(Path);

    public void Dispose()
    {
        // A directory is opened for each force only.
    }

    private string In(string name) => System.IO.Path.Combine(Path, name);

    private sealed class DiskFile(string path, FileStream stream) : IStoreFile
    {
        private readonly SafeFileHandle _handle = stream.SafeFileHandle;

        public long Length => RandomAccess.GetLength(_handle);

        public void ReadAt(long offset, Span<byte> bytes)
        {
            while (bytes.Length > 0)
            {
                int read = RandomAccess.Read(_handle, bytes, offset);
                if (read == 0)
                {
                    throw new EndOfStreamException(
                        $"'{path}' ends at {Length}, but byte {offset} is needed: the file was truncated.");
                }

                bytes = bytes[read..];
                offset += read;
            }
        }

        public void WriteAt(long offset, ReadOnlySpan<byte> bytes) => RandomAccess.Write(_handle, bytes, offset);

        public void SetLength(long length) => RandomAccess.SetLength(_handle, length);

        public void Flush() => Disk.Force(_handle, path);

        public void Dispose() => stream.Dispose();
    }
}
