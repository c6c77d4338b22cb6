using System.Security.Cryptography;
using System.Text;
using Ccr.Resources.Files.Redo;
using Ccr.Resources.Files.Service;
using Ccr.Resources.Files.Store;
using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;

namespace Ccr.Resources.Files.Records;

/// <summary>
/// The Server's own folder: the images and outcomes that are not in the journal, the incarnation, and the
/// lock that keeps a second Server out.
/// </summary>
internal sealed class StateFolder : IDisposable
{
    private const string ImagePrefix = "image-";
    private const string OutcomePrefix = "outcome-";
    private const string DamagedPrefix = "damaged-";
    private const string KeptPrefix = "kept-";
    private const string JournalName = "journal";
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

    /// <summary>Writes and forces an image; <paramref name="reserve"/> is called before the force.</summary>
    internal void WriteImage(BranchKey key, List<ReadOnlyMemory<byte>> parts, Action reserve)
    {
        string name = ImageName(key);
        using SafeFileHandle file = Folder.Create(_folder, name);
        _fault(FaultPoint.ImageCreated);
        long offset = 0;
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            Disk.WriteAt(file, offset, part.Span, Path.Combine(_path, name));
            offset += part.Length;
        }

        _fault(FaultPoint.ImageWritten);
        reserve();
        _fault(FaultPoint.SpaceReserved);
        Force(file, name);
        _fault(FaultPoint.ImageForced);
        Names.Force();
        _fault(FaultPoint.ImageListed);
    }

    /// <summary>Writes and forces an image from a damaged journal; the caller forces the names.</summary>
    internal void SaveImage(BranchKey key, ReadOnlyMemory<byte> octets) => WriteFile(ImageName(key), octets.Span);

    internal byte[] ReadImage(BranchKey key)
    {
        using SafeFileHandle file = Folder.OpenToRead(_folder, ImageName(key));
        return Disk.ReadAll(file);
    }

    internal bool HasImages() => NamesWith(ImagePrefix).Any();

    /// <summary>Removes an image, and returns whether there was one; the caller forces the names.</summary>
    internal bool RemoveImage(BranchKey key) => Folder.Remove(_folder, ImageName(key));

    /// <summary>Writes and forces an image of the journal for the operator, and returns its path.</summary>
    internal string KeepImage(BranchKey key, ReadOnlyMemory<byte> octets)
    {
        WriteFile(KeptPrefix + Digest(key), octets.Span);
        return Path.Combine(_path, KeptPrefix + Digest(key));
    }

    /// <summary>Keeps a damaged journal for the operator, under a name that says that records are lost.</summary>
    internal void SetJournalAside()
    {
        Directory.Move(JournalPath, Path.Combine(_path, DamagedJournalPrefix + Guid.NewGuid().ToString("N")[..8]));
        Names.Force();
    }

    internal string[] DamagedJournals() => Directory.GetDirectories(_path, DamagedJournalPrefix + "*");

    /// <summary>Keeps the image of a damaged branch for the operator, under a name that recovery passes by.</summary>
    internal string SetImageAside(BranchKey key)
    {
        string kept = KeptPrefix + Digest(key);
        Rename(ImageName(key), kept);
        return Path.Combine(_path, kept);
    }

    /// <summary>True when the branch had an image whose head could not be read at a start.</summary>
    internal bool HasDamagedImage(BranchKey key) => FileStat.Of(_folder, DamagedPrefix + Digest(key)) is not null;

    /// <summary>Writes and forces an outcome, in the place of an older one; the caller forces the names.</summary>
    internal void WriteOutcome(KeptOutcome outcome)
    {
        string name = OutcomePrefix + Digest(outcome.Key);
        Folder.Remove(_folder, name);
        using SafeFileHandle file = Folder.Create(_folder, name);
        Disk.WriteAt(file, 0, RedoCodec.WriteOutcome(outcome), Path.Combine(_path, name));
        _fault(FaultPoint.OutcomeWritten);
        Force(file, name);
        _fault(FaultPoint.OutcomeForced);
    }

    /// <summary>Removes an outcome. Not forced: one that comes back is told of and forgotten again.</summary>
    internal void RemoveOutcome(BranchKey key) => Folder.Remove(_folder, OutcomePrefix + Digest(key));

    /// <summary>Every image whose head is whole, without its contents. Others are set aside by name.</summary>
    internal List<RedoImage> FindImages(ILogger logger)
    {
        List<RedoImage> found = [];
        foreach (string name in NamesWith(ImagePrefix))
        {
            byte[] head = ReadHead(name);
            if (head.Length == 0)
            {
                Folder.Remove(_folder, name);
                continue;
            }

            if (RedoCodec.ReadHead(head) is { } image && ImageName(image.Key) == name)
            {
                found.Add(image);
                continue;
            }

            string aside = DamagedPrefix + name[ImagePrefix.Length..];
            Rename(name, aside);
            logger.FilesWarning(
                $"'{_path}/{aside}' is not a complete redo image: the branch was never prepared, or the disk has "
                + "damaged it. If its manager commits it, that is reported as a heuristic hazard.");
        }

        return found;
    }

    /// <summary>Every kept outcome. One that was not forced is dropped: its image still stands beside it.</summary>
    internal List<KeptOutcome> FindOutcomes()
    {
        List<KeptOutcome> found = [];
        foreach (string name in NamesWith(OutcomePrefix))
        {
            using SafeFileHandle file = Folder.OpenToRead(_folder, name);
            if (RedoCodec.ReadOutcome(Disk.ReadAll(file)) is { } outcome)
            {
                found.Add(outcome);
            }
            else
            {
                Folder.Remove(_folder, name);
            }
        }

        return found;
    }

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
    internal void WriteSmall(string name, ReadOnlySpan<byte> content)
    {
        string fresh = name + ".new";
        WriteFile(fresh, content);
        Rename(fresh, name);
        Names.Force();
    }

    private static string ImageName(BranchKey key) => ImagePrefix + Digest(key);

    private void WriteFile(string name, ReadOnlySpan<byte> content)
    {
        Folder.Remove(_folder, name);
        using SafeFileHandle file = Folder.Create(_folder, name);
        Disk.WriteAt(file, 0, content, Path.Combine(_path, name));
        Force(file, name);
    }

    private byte[] ReadHead(string name)
    {
        using SafeFileHandle file = Folder.OpenToRead(_folder, name);
        byte[] prelude = new byte[RedoCodec.PreludeOctets];
        int read = Disk.ReadAt(file, 0, prelude);
        long wanted = (long)read + RedoCodec.HeadLength(prelude.AsSpan(0, read));
        byte[] whole = new byte[Math.Min(wanted, FileStat.Of(file).Size)];
        return whole[..Disk.ReadAt(file, 0, whole)];
    }

    private IEnumerable<string> NamesWith(string prefix) => Directory.EnumerateFiles(_path, prefix + "*")
        .Select(path => Path.GetFileName(path)).Order(StringComparer.Ordinal).ToList();

    private void Rename(string from, string to)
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
