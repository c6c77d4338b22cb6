using System.Text;
using Ccr.AtomicActionLog.Storage;
using Ccr.Os;

namespace Ccr.Ccrctl.Backups;

/// <summary>
/// The directory of a new backup. Its files end in ".partial" until all are written, and the manifest gets its name
/// last. Unless the backup was completed, disposing deletes them.
/// </summary>
internal sealed class BackupFolder : IDisposable
{
    private const string Partial = ".partial";

    private readonly string _path;
    private readonly List<string> _files = [];
    private bool _isComplete;

    public BackupFolder(string path)
    {
        _path = Path.GetFullPath(path);
        _ = Platform.IsWindows ? Directory.CreateDirectory(_path) : Directory.CreateDirectory(
            _path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        if (Directory.EnumerateFileSystemEntries(_path).Any(entry => Path.GetFileName(entry) != "lost+found"))
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"{path} is not empty. A backup needs a new or an empty directory.");
        }

        Create(BackupManifest.FileName); // of two commands, only one can do that
    }

    /// <summary>Creates an empty file that only its owner can read, and returns its path for now.</summary>
    public string Create(string name)
    {
        FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!Platform.IsWindows)
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        string path = Path.Combine(_path, name);
        new FileStream(path + Partial, options).Dispose();
        _files.Add(path);
        return path + Partial;
    }

    /// <summary>The other files must be flushed already.</summary>
    public void Complete(BackupManifest manifest)
    {
        using (FileStream file = File.OpenWrite(_files[0] + Partial))
        {
            file.Write(Encoding.UTF8.GetBytes(manifest.ToJson() + "\n"));
            file.Flush(flushToDisk: true);
        }

        _files[1..].ForEach(path => File.Move(path + Partial, path));
        SyncDirectory(_path);
        File.Move(_files[0] + Partial, _files[0]);
        SyncDirectory(_path);
        SyncDirectory(Path.GetDirectoryName(_path) ?? _path);
        _isComplete = true;
    }

    public void Dispose()
    {
        foreach (string path in _isComplete ? [] : _files)
        {
            File.Delete(path);
            File.Delete(path + Partial);
        }
    }

    /// <summary>.NET cannot flush a directory. With the portable code, a power failure can lose a new backup.</summary>
    private static void SyncDirectory(string path)
    {
        if (!Platform.IsPortable)
        {
            SystemDisk.Instance.SyncDirectory(path);
        }
    }
}
