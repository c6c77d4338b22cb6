using System.Diagnostics;

namespace Ccr.TestRunner;

/// <summary>The source tree, and the directory for what builds and runs produce.</summary>
internal sealed record Checkout(string Root, string Artifacts)
{
    /// <summary>eng/test.sh starts this program in the root.</summary>
    public static Checkout Current => new(
        Environment.CurrentDirectory,
        Path.GetFullPath(
            Environment.GetEnvironmentVariable("CCR_ARTIFACTS") is { Length: > 0 } set ? set : "artifacts"));

    public string SuitesDirectory => PathOf("tests/Suites");

    public IEnumerable<string> Suites =>
        from directory in Directory.GetDirectories(SuitesDirectory).Order(StringComparer.Ordinal)
        let suite = Path.GetFileName(directory)
        where File.Exists(PathOf(ProjectOf(suite)))
        select suite;

    public static string ProjectOf(string suite) => $"tests/Suites/{suite}/Ccr.{suite}.Tests.csproj";

    public string PathOf(string file) => Path.Combine(Root, file);

    /// <param name="suite">A directory of tests/Suites.</param>
    /// <param name="build">The directory of the build, or of a copy of it.</param>
    public string AssemblyOf(string suite, string build = "bin") =>
        Path.Combine(Artifacts, build, $"Ccr.{suite}.Tests", "release", $"Ccr.{suite}.Tests.dll");

    /// <summary>The directory, relative to tests/Suites, that a name of --group stands for.</summary>
    public string GroupOf(string name)
    {
        string plain = name.Replace("tests/Suites/", "", StringComparison.Ordinal).TrimEnd('/');
        string[] groups =
        [
            .. Suites.SelectMany(suite => Directory
                .GetDirectories(Path.Combine(SuitesDirectory, suite), "*", SearchOption.AllDirectories)
                .Select(directory => Path.GetRelativePath(SuitesDirectory, directory).Replace('\\', '/'))
                .Order(StringComparer.Ordinal).Prepend(suite)),
        ];
        return Suites.Select(suite => $"{suite}/{plain}").Prepend(plain)
            .Select(path => Array.Find(groups, group => group.Equals(path, StringComparison.OrdinalIgnoreCase)))
            .FirstOrDefault(group => group is not null)
            ?? throw new UsageException(
                $"there is no group '{name}'. A group is a directory of tests/Suites, such as: "
                + $"{string.Join(", ", groups.Where(group => group.Count(c => c == '/') < 2 && HasTests(group)))}.");

        bool HasTests(string group) => Directory
            .EnumerateFiles(Path.Combine(SuitesDirectory, group), "*Tests.cs", SearchOption.AllDirectories).Any();
    }

    /// <summary>The current commit, with "-dirty" if a tracked file is changed. Empty without a history.</summary>
    public Task<string> CommitAsync() => GitAsync("describe", "--always", "--abbrev=8", "--exclude=*", "--dirty");

    /// <summary>The output of a git command. Empty if it fails, as it does without a history.</summary>
    private async Task<string> GitAsync(params string[] arguments) =>
        Path.Exists(PathOf(".git")) && await RunAsync(["git", .. arguments]) is (true, string output)
            ? output.Trim()
            : "";

    /// <summary>Runs a command in the root. Its standard error is this program's.</summary>
    public async Task<(bool Succeeded, string Output)> RunAsync(params string[] command)
    {
        using Process process = Process.Start(
            new ProcessStartInfo("env", command) { WorkingDirectory = Root, RedirectStandardOutput = true })!;
        string output = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        return (process.ExitCode == 0, output);
    }
}
