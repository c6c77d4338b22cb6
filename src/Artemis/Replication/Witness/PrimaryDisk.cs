namespace Ccr.Artemis;

/// <summary>
/// Tells whether the primary can store a checkpoint, by writing a file where the group and its manager write. It is
/// asked only when checkpoints are late, so that the delay is blamed on the right node.
/// </summary>
internal sealed class PrimaryDisk(CheckpointServerOptions options, GroupStore store)
{
    private const int ReadOnlyFileSystem = 30; // EROFS

    private readonly Lock _lock = new();
    private Task<string?> _probe = Task.FromResult<string?>(null);

    /// <summary>Returns why it cannot, or null. On a hanging disk, all callers wait for the same write.</summary>
    internal Task<string?> ProbeAsync()
    {
        lock (_lock)
        {
            return _probe = _probe.IsCompleted ? Task.Run(Probe) : _probe;
        }
    }

    private static void Write(string path)
    {
        DurableFile.Replace(path, "v1 probe\n"u8);
        File.Delete(path);
    }

    private string? Probe()
    {
        try
        {
            if (store.IsDiskFull)
            {
                return "Its disk is full.";
            }

            Write(Path.Combine(options.Folder.Root, ".probe"));
            ProbeManager();
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return WriteProbe.Describe(e);
        }
    }

    private void ProbeManager()
    {
        try
        {
            Write(Path.Combine(options.Settings.Node ?? options.Folder.Manager, $".probe-{options.Folder.Name}"));
        }
        catch (Exception e) when (e is UnauthorizedAccessException or IOException { HResult: ReadOnlyFileSystem })
        {
            // A service's sandbox may show the node's directory read-only.
        }
    }
}
