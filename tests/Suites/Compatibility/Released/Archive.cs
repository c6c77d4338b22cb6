namespace Ccr.Released.Tests;

/// <summary>The archives of the releases.</summary>
internal static class Archive
{
    /// <summary>Unpacks NAME.tar.xz, which creates the directory NAME. The files belong to the current user.</summary>
    internal static Task UnpackAsync(string name, string directory, string release = "2f236be") => RunAsync(
        "tar", "--no-same-owner", "-xpJf", Path.Combine(AppContext.BaseDirectory, release, name + ".tar.xz"),
        "-C", directory);

    internal static async Task RunAsync(params string[] command) =>
        await new TestCommand(command) { Pipes = Pipes.Error }.RunAsync();
}
