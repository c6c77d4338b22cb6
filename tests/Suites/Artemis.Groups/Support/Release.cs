using System.Collections.Concurrent;
using System.Diagnostics;

namespace Ccr.Artemis.Groups.Support;

/// <summary>The programs of a release, built from the git history and kept in artifacts/releases/COMMIT.</summary>
internal sealed class Release
{
    internal const string First = "3e8b2c7";
    internal const string Second = "2f236be";
    internal const string Third = "53056bd";

    private const string Build = """
        rm -rf "$2" && mkdir -p "$2"
        git archive "$1" -- . ':!tests' ':!bench' ':!docs' ':!samples' | tar -x -C "$2"
        cd "$2"
        printf '<Solution>%s</Solution>' "$(printf '<Project Path="%s" />' src/Ccrctl/*.csproj \
          src/Services/Manager/*.csproj src/Services/Location/*.csproj src/Services/Files/*.csproj)" >programs.slnx
        CCR_ARTIFACTS=$PWD/artifacts "$3" build programs.slnx -c Release -v q --nologo -m:1 -nodeReuse:false \
          -p:RunAnalyzers=false -p:TreatWarningsAsErrors=false -p:NuGetAudit=false
        touch built
        """;

    private static readonly ConcurrentDictionary<string, Lazy<Task<Release>>> Built = new();
    private readonly string _directory;

    private Release(string commit) => _directory = Path.Combine(ThisBuild.Artifacts, "releases", commit);

    internal static Task<Release> OfAsync(string commit) =>
        Built.GetOrAdd(commit, new Lazy<Task<Release>>(() => BuildAsync(commit))).Value;

    /// <summary>The command that starts "ccrctl", "manager", "location" or "files".</summary>
    internal string[] CommandOf(string program) =>
    [
        Environment.ProcessPath!,
        Path.Combine(_directory, "artifacts/bin", program == "ccrctl"
            ? "Ccr.Ccrctl/release/ccrctl.dll"
            : $"Ccr.Services.{char.ToUpperInvariant(program[0])}{program[1..]}/release/ccr-{program}.dll"),
    ];

    private static async Task<Release> BuildAsync(string commit)
    {
        Release release = new(commit);
        if (File.Exists(Path.Combine(release._directory, "built")))
        {
            return release;
        }

        if ((await RunAsync("git cat-file -e \"$1^{commit}\"", commit)).Code != 0)
        {
            throw new MissingPrerequisiteException($"commit {commit} in the git history", "git fetch --unshallow");
        }

        (int code, string output) = await RunAsync(Build, commit, release._directory, Environment.ProcessPath!);
        Assert.True(code == 0, $"Release {commit} could not be built: {output}");
        return release;
    }

    /// <summary>The output goes to a file, because the compiler server would keep a pipe open.</summary>
    private static async Task<(int Code, string Output)> RunAsync(string script, params string[] arguments)
    {
        string log = Path.GetTempFileName();
        using Process shell = Process.Start(
            new ProcessStartInfo("sh", ["-ec", $"exec >\"$0\" 2>&1\n{script}", log, .. arguments])
            {
                WorkingDirectory = ThisBuild.RepositoryRoot,
            })!;
        await shell.WaitForExitAsync();
        string output = await File.ReadAllTextAsync(log);
        File.Delete(log);
        return (shell.ExitCode, output);
    }
}
