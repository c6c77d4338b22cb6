namespace Ccr.Databases.Testing;

/// <summary>Folders of the servers: one of each instance, and one template of each kind, made once a machine.</summary>
internal static class Scratch
{
    private const UnixFileMode Open = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
        | UnixFileMode.GroupRead | UnixFileMode.GroupExecute | UnixFileMode.OtherRead | UnixFileMode.OtherExecute;

    /// <summary>A new folder that belongs to the servers' user. Short: a Unix socket's path has 103 octets.</summary>
    /// <remarks>./ccr test names a directory in memory. Benchmarks and demos keep the disk.</remarks>
    internal static Task<string> MakeAsync(string head) => ShareAsync(
        Environment.GetEnvironmentVariable("CCR_TEST_SERVER_DIRECTORY") is { Length: > 0 } parent
            ? Directory.CreateDirectory(Path.Combine(parent, head + Path.GetRandomFileName()[..8]))
            : Directory.CreateTempSubdirectory(head));

    /// <summary>
    /// The template for this build of a server program, made by <paramref name="make"/> in a directory that it is
    /// given. It is renamed into place, so that test processes that run in parallel see a whole one or none.
    /// </summary>
    internal static async Task<string> TemplateAsync(string server, Func<string, Task> make)
    {
        FileInfo program = new(server);
        string name = $"{program.Name}-{program.Length:x}-{program.LastWriteTimeUtc.Ticks:x}";
        string template = Path.Combine(Path.GetTempPath(), $"ccr-template-{Environment.UserName}-{name}");
        if (Directory.Exists(template))
        {
            return template;
        }

        string made = await ShareAsync(Directory.CreateTempSubdirectory("ccr-template-"));
        await make(Path.Combine(made, "data"));
        try
        {
            Directory.Move(made, template);
        }
        catch (IOException) when (Directory.Exists(template))
        {
            Directory.Delete(made, recursive: true); // another process was first
        }

        return template;
    }

    internal static Task CopyAsync(string template, string into) =>
        ServerProcess.RunAsync(false, "cp", "-a", Path.Combine(template, "data"), into);

    internal static Task OwnAsync(string path) => ServerProcess.IsRoot
        ? ServerProcess.RunAsync(false, "chown", $"{ServerProcess.User}:{ServerProcess.Group}", path)
        : Task.CompletedTask;

    private static async Task<string> ShareAsync(DirectoryInfo folder)
    {
        folder.UnixFileMode = Open;
        await OwnAsync(folder.FullName);
        return folder.FullName;
    }
}
