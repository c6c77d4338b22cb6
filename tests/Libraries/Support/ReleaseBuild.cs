using System.Diagnostics;

namespace Ccr.TestSupport;

/// <summary>Programs of an earlier commit, built from the git history and kept in artifacts/releases.</summary>
public static class ReleaseBuild
{
    /// <summary>The latest release.</summary>
    public const string Last = "53056bd";

    // Several groups share one build. The output goes to a file, because the compiler server would keep a pipe open.
    private const string Script = """
        commit=$1 copy=$2 project=$3
        git cat-file -e "$commit^{commit}" || exit 99
        mkdir -p "$copy" && exec 9>"$copy/lock" && flock 9 && exec >>"$copy/build.log" 2>&1
        [ -f "$copy/unpacked" ] || { git archive "$commit" | tar -x -C "$copy" && touch "$copy/unpacked"; }
        sources=$commit$([ -z "$project" ] || cat "$project"/*.cs* | cksum)
        [ "$(cat "$copy/$project/built")" != "$sources" ] || exit 0
        [ -z "$project" ] || { rm -rf "${copy:?}/$project" && cp -r --parents "$project" "$copy"; }
        cd "$copy"
        printf '<Solution>%s</Solution>' "$(printf '<Project Path="%s" />' src/Node/*.csproj src/Ccrctl/*.csproj \
          src/Services/Manager/*.csproj src/Services/Location/*.csproj src/Services/Files/*.csproj)" >programs.slnx
        CCR_ARTIFACTS=$PWD/artifacts dotnet build "${project:-programs.slnx}" -c Release -v q --nologo -m:1 \
          -nodeReuse:false -p:ShouldUnsetParentConfigurationAndPlatform=false \
          -p:RunAnalyzers=false -p:TreatWarningsAsErrors=false -p:NuGetAudit=false 9>&-
        echo "$sources" >"./$project/built"
        """;

    /// <summary>Builds ccr-node, ccrctl and the services. Returns the directory of all projects' outputs.</summary>
    public static Task<string> ProgramsOfAsync(string commit) => BuildAsync(commit, "");

    /// <summary>Builds a program's current source with the libraries of a release. Returns its assembly.</summary>
    /// <param name="commit">The release.</param>
    /// <param name="project">The project's directory.</param>
    /// <param name="name">The name of the project and its assembly.</param>
    public static async Task<string> WithLibrariesOfAsync(string commit, string project, string name) =>
        Path.Combine(await BuildAsync(commit, project), name, "release", $"{name}.dll");

    private static async Task<string> BuildAsync(string commit, string project)
    {
        string copy = Path.Combine(ThisBuild.Artifacts, "releases", $"{commit}-checkout");
        using Process shell = Process.Start(
            new ProcessStartInfo("sh", ["-ec", Script, "sh", commit, copy, project])
            {
                WorkingDirectory = ThisBuild.RepositoryRoot,
            })!;
        await shell.WaitForExitAsync();
        if (shell.ExitCode != 0)
        {
            throw shell.ExitCode == 99
                ? new MissingPrerequisiteException($"commit {commit} in the git history", "git fetch --unshallow")
                : new InvalidOperationException(await File.ReadAllTextAsync(Path.Combine(copy, "build.log")));
        }

        return Path.Combine(copy, "artifacts", "bin");
    }
}
