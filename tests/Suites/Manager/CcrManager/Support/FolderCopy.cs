using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>A node's folder as somebody saved it, with all that it held.</summary>
internal sealed class FolderCopy : IDisposable
{
    private FolderCopy(string path) => Path = path;

    /// <summary>Where the copy is.</summary>
    public string Path { get; }

    /// <summary>Copies a folder as it is now, whoever writes to it.</summary>
    public static FolderCopy Of(string folder)
    {
        FolderCopy copy = new(Directory.CreateTempSubdirectory("ccr-s").FullName);
        Copy(folder, copy.Path);
        return copy;
    }

    /// <summary>Puts it back in place of all that is there.</summary>
    public void RestoreTo(string folder)
    {
        Directory.Delete(folder, recursive: true);
        Directory.CreateDirectory(folder);
        Copy(Path, folder);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (Directory.Exists(Path))
        {
            Directory.Delete(Path, recursive: true);
        }
    }

    // As people do it: sockets are passed over, all else keeps its rights and times.
    private static void Copy(string from, string to) =>
        new TestCommand("sh", "-c", "tar -C \"$0\" -c . 2>/dev/null | tar -C \"$1\" -x", from, to).Run();
}

internal static class FolderCopies
{
    /// <summary>Stops a manager, and saves its folder.</summary>
    public static async Task<FolderCopy> SaveAsync(this ManagerFixture manager)
    {
        await manager.StopAsync();
        return FolderCopy.Of(manager.Folder);
    }
}
