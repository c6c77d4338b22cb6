using Ccr.Protocol;

namespace Ccr.Artemis.Processes.Support;

/// <summary>Debian 13's glibc 2.41, unpacked in artifacts/debian. The system's C library is not changed.</summary>
internal static class NewGlibc
{
    private const int NoDebianSource = 99;

    /// <summary>The directory of its libraries. The first call fetches them.</summary>
    internal static async Task<string> DirectoryAsync()
    {
        string root = Path.Combine(ThisBuild.Artifacts, "debian", "trixie-libc6");
        string script = Path.Combine(ThisBuild.RepositoryRoot, "eng", "debian-package.sh");
        ProcessResult result = await new TestCommand(script, "trixie", "libc6", root).RunAsync(expected: null);
        if (result.ExitCode == NoDebianSource)
        {
            throw new MissingPrerequisiteException("a Debian package source", "run the test on Debian");
        }

        Assert.True(result.ExitCode == 0, result.ToString());
        return Path.Combine(root, "usr", "lib", "x86_64-linux-gnu");
    }

    /// <summary>
    /// Copies a program into its working directory, with a relative path for its loader. Returns the shell command that
    /// runs the copy on the new library. Programs that it executes must not inherit its LD_LIBRARY_PATH.
    /// </summary>
    internal static async Task<string> InstallAsync(string program, string work)
    {
        (string libraries, string name) = (await DirectoryAsync(), Path.GetFileName(program));
        byte[] bytes = await File.ReadAllBytesAsync(program);
        "./libc"u8.CopyTo(bytes.AsSpan(bytes.AsSpan().IndexOf("/lib64/ld-linux-x86-64.so.2"u8)));
        Directory.CreateSymbolicLink(Path.Combine(work, "libc"), libraries);
        File.Copy(program, Path.Combine(work, name)); // for its mode
        await File.WriteAllBytesAsync(Path.Combine(work, name), bytes);
        return $"env LD_LIBRARY_PATH={ShellWord.Quoted(libraries)} ./{name}";
    }
}
