namespace Ccr.TestRunner;

/// <summary>
/// A directory in memory for the database servers of one job. A killed server loses nothing there that it would keep
/// on a disk, and creating a database costs much less. Ccr's own log stays on a disk.
/// </summary>
internal sealed class ServerDirectory : IDisposable
{
    private const string Parent = "/dev/shm";

    /// <summary>Tests create a database each, and several jobs run at once.</summary>
    private const long BytesNeeded = 8L << 30;

    public ServerDirectory()
    {
        if (OperatingSystem.IsLinux() && Directory.Exists(Parent)
            && new DriveInfo(Parent).AvailableFreeSpace > BytesNeeded)
        {
            Path = Directory.CreateDirectory($"{Parent}/ccr-{System.IO.Path.GetRandomFileName()}").FullName;
            File.SetUnixFileMode(Path, File.GetUnixFileMode(Path) | UnixFileMode.OtherExecute); // for the servers' user
        }
    }

    /// <summary>Null if there is too little room. The servers then use the temporary directory.</summary>
    public string? Path { get; }

    public void Dispose()
    {
        try
        {
            if (Path is not null)
            {
                Directory.Delete(Path, recursive: true);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Console.WriteLine($"{Path} is left: {e.Message}");
        }
    }
}
