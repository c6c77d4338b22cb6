using System.Security.Cryptography;
using System.Text;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Store;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Records;

/// <summary>
/// The Server's own folder: the journal, the files of large and of kept images, the incarnation, and the
/// lock that keeps a second Server out.
/// </summary>
internal sealed class StateFolder : IDisposable
{
    internal const string ImagePrefix = "image-";
    internal const string KeptPrefix = "kept-";
    private const string JournalName = "journal", FreshJournalName = "journal.new";
    private const string DamagedJournalPrefix = "journal-damaged-";

    private readonly string _path;
    private readonly SafeFileHandle _folder;
    private readonly SafeFileHandle _lock;
    private readonly Action<FaultPoint> _fault;
    private long _fileForces;

    /// <summary>Opens the folder, makes it where it is missing, and claims it.</summary>
    /// <exception cref="IOException">Another process has it, or cannot be used; the message says which.</exception>
    internal StateFolder(string path, Action<FaultPoint> fault)
    {
        _path = path;
        _fault = fault;
        Folder.MakePrivate(path);
        _folder = Folder.Open(path);
        Names = new DirectoryFlush(_folder, path);
        try
        {
            _lock = Folder.OpenOrMake(
                _folder, "lock", UnixFileMode.UserRead | UnixFileMode.UserWrite, out SystemError error)
                ?? throw error.As($"'{path}/lock' cannot be opened");
            if (OsLock.TryTake(_lock) != OsLockResult.Taken)
            {
                _lock.Dispose();
                throw new IOException(
                    $"The state directory '{path}' is in use by another file Server: stop it, or name another "
                    + "directory.",
                    SystemError.Held.As($"'{path}/lock' is locked"));
            }
        }
        catch (IOException)
        {
            _folder.Dispose();
            throw;
        }
    }

    /// <summary>Forces the folder's names, many askers at once.</summary>
    internal DirectoryFlush Names { get; }

    /// <summary>Forces of single files so far, for tests and figures.</summary>
    internal long FileForces => Interlocked.Read(ref _fileForces);

    internal string JournalPath => Path.Combine(_path, JournalName);

    /// <summary>What stands for a branch in the names of files, and in the journal.</summary>
    internal static string Digest(BranchKey key) => Convert.ToHexStringLower(
        SHA256.HashData(Encoding.UTF8.GetBytes($"{key.Action}|{key.Branch}")).AsSpan(0, 16));

    /// <inheritdoc/>
    public void Dispose()
    {
        OsLock.Release(_lock);
        _lock.Dispose();
        _folder.Dispose();
    }

    /// <summary>Writes the file of an image, and flushes its content and its name at the same time.</summary>
    internal async Task WriteImageAsync(BranchKey key, List<ReadOnlyMemory<byte>> parts, DiskThreads disk)
    {
        string name = ImageName(key);
        using SafeFileHandle file = Folder.Create(_folder, name);
        _fault(FaultPoint.ImageCreated);
        Write(file, name, parts);
        _fault(FaultPoint.ImageWritten);
        await disk.ForEachAsync<Action>([() => Force(file, name), Names.Force], force => force()).ConfigureAwait(true);
        _fault(FaultPoint.ImageForced);
    }

    /// <summary>
    /// Reads the file of an image; empty if it is missing. A release up to 0.7.0 may have left one that is only in the
    /// system's cache, even after a flush. So that is written again.
    /// </summary>
    internal byte[] ReadImage(BranchKey key)
    {
        byte[] octets = ReadSmall(ImageName(key)) ?? [];
        if (RedoCodec.ReadHead(octets) is { Format: < RedoCodec.Format })
        {
            WriteSmall(ImageName(key), octets);
        }

        return octets;
    }

    /// <summary>The head of the image in a record, or in the file that it points to if that can be read.</summary>
    internal RedoImage? HeadOf(ReadOnlyMemory<byte> value) => RedoCodec.ReadHead(value) switch
    {
        { IsPointer: true } pointer when FileStat.Of(_folder, ImageName(pointer.Key)) is not null =>
            RedoCodec.ReadHead(ReadHead(ImageName(pointer.Key))) ?? pointer,
        var image => image,
    };

    /// <summary>The heads of all image files that can be read.</summary>
    internal IEnumerable<RedoImage> FindImages() =>
        NamesWith(ImagePrefix).Select(name => RedoCodec.ReadHead(ReadHead(name))).OfType<RedoImage>();

    /// <summary>
    /// Removes the file of an image. If it comes back, it has no record, and the next start removes it. That start
    /// would adopt one of an earlier format.
    /// </summary>
    internal void RemoveImage(BranchKey key)
    {
        string name = ImageName(key);
        if (FileStat.Of(_folder, name) is not null)
        {
            bool isFormer = RedoCodec.IsFormer(ReadPrelude(name));
            Remove(name);
            if (isFormer)
            {
                Names.Force();
            }
        }
    }

    internal void RemoveImagesExcept(HashSet<string> digests) =>
        NamesWith(ImagePrefix).FindAll(name => !digests.Contains(name[ImagePrefix.Length..])).ForEach(Remove);

    internal void Remove(string name) => Folder.Remove(_folder, name);

    /// <summary>Keeps an image for the operator, durably. Without parts, that is its file, if it has one.</summary>
    internal void Keep(BranchKey key, List<ReadOnlyMemory<byte>> parts)
    {
        string kept = KeptPrefix + Digest(key);
        if (parts.Count > 0)
        {
            WriteFile(kept, parts);
        }
        else if (FileStat.Of(_folder, ImageName(key)) is not null)
        {
            Rename(ImageName(key), kept);
        }

        Names.Force();
    }

    internal bool HasKept(BranchKey key) => FileStat.Of(_folder, KeptPrefix + Digest(key)) is not null;

    /// <summary>Returns an unused path for the journal that replaces the present one.</summary>
    internal string BeginReplacement()
    {
        Folder.MakePrivate(JournalPath);
        Names.Force();
        string fresh = Path.Combine(_path, FreshJournalName);
        if (Directory.Exists(fresh))
        {
            Directory.Delete(fresh, recursive: true);
        }

        return fresh;
    }

    /// <summary>Keeps a damaged journal for the operator.</summary>
    internal void SetJournalAside()
    {
        Directory.Move(JournalPath, Path.Combine(_path, DamagedJournalPrefix + Guid.NewGuid().ToString("N")[..8]));
        Names.Force();
    }

    /// <summary>Gives the new journal its name, if the old one has been set aside.</summary>
    internal void FinishReplacement()
    {
        string fresh = Path.Combine(_path, FreshJournalName);
        if (!Directory.Exists(JournalPath) && Directory.Exists(fresh))
        {
            Directory.Move(fresh, JournalPath);
            Names.Force();
        }
    }

    internal string[] DamagedJournals() => Directory.GetDirectories(_path, DamagedJournalPrefix + "*");

    /// <summary>Reads a small file of the folder; null when there is none.</summary>
    internal byte[]? ReadSmall(string name)
    {
        if (FileStat.Of(_folder, name) is null)
        {
            return null;
        }

        using SafeFileHandle file = Folder.OpenToRead(_folder, name);
        return Disk.ReadAll(file);
    }

    /// <summary>Writes a small file whole, and forces it: after a crash there is the old one or the new one.</summary>
    internal void WriteSmall(string name, byte[] content)
    {
        string fresh = "new-" + name;
        WriteFile(fresh, [content]);
        Rename(fresh, name);
        Names.Force();
    }

    private static string ImageName(BranchKey key) => ImagePrefix + Digest(key);

    private void WriteFile(string name, List<ReadOnlyMemory<byte>> parts)
    {
        Remove(name);
        using SafeFileHandle file = Folder.Create(_folder, name);
        Write(file, name, parts);
        Force(file, name);
    }

    private void Write(SafeFileHandle file, string name, List<ReadOnlyMemory<byte>> parts)
    {
        long offset = 0;
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            Disk.WriteAt(file, offset, part.Span, Path.Combine(_path, name));
            offset += part.Length;
        }
    }

    private byte[] ReadPrelude(string name) => ReadFirst(name, RedoCodec.PreludeOctets);

    internal byte[] ReadHead(string name) =>
        ReadFirst(name, RedoCodec.PreludeOctets + RedoCodec.HeadLength(ReadPrelude(name)));

    private byte[] ReadFirst(string name, long length)
    {
        using SafeFileHandle file = Folder.OpenToRead(_folder, name);
        byte[] octets = new byte[Math.Min(length, FileStat.Of(file).Size)];
        return octets[..Disk.ReadAt(file, 0, octets)];
    }

    internal List<string> NamesWith(string prefix) => Directory.EnumerateFiles(_path, prefix + "*")
        .Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal).ToList();

    internal void Rename(string from, string to)
    {
        SystemError error = Folder.Replace(_folder, from, to);
        if (error.Problem != Problem.None)
        {
            throw error.As($"'{from}' in '{_path}' cannot be renamed to '{to}'");
        }
    }

    private void Force(SafeFileHandle file, string name)
    {
        Disk.Force(file, name);
        Interlocked.Increment(ref _fileForces);
    }
}
