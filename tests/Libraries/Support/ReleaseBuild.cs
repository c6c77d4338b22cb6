using System.Diagnostics;

namespace Ccr.TestSupport;

/// <summary>Programs of an earlier commit, built from the git history and kept in artifacts/releases.</summary>
public static class ReleaseBuild
{
    /// <summary>The latest release, 0.7.0. A rolling upgrade starts from it.</summary>
    public const string Last = "045b0823";

    /// <summary>Release 0.4.0, whose jacket is in stored checkpoints.</summary>
    public const string Fifth = "3ea278a1";

    /// <summary>The second 0.2.0, whose jacket is in stored checkpoints.</summary>
    public const string Third = "53056bd";

    // Several processes share one build. The output goes to a file, because the compiler server would keep a pipe open.
    // Releases up to 0.4.0 open regular files with O_NONBLOCK, so .NET 11 would ignore the offsets of their reads.
    private const string Script = """
        commit=$1 copy=$2 project=$3
        git cat-file -e "$commit^{commit}" || exit 99
        mkdir -p "$copy" && exec 9>"$copy/lock" && flock 9 && exec >>"$copy/build.log" 2>&1
        [ -f "$copy/unpacked" ] || { git archive "$commit" | tar -x -C "$copy" && touch "$copy/unpacked"; }
        [ ! -f "$copy/$project/built" ] || exit 0
        git merge-base --is-ancestor c6e6785d "$commit" ||
          find "$copy/src" -name 'Libc*.cs' -exec sed -i 's/OpenNonBlocking = 0x800/OpenNonBlocking = 0/' {} +
        . eng/compiler-settings.sh && cd "$copy" && rm -f global.json
        programs=$(find src | grep -E '/Ccr\.(Node|Ccrctl|Services\.(Manager|Location|Files))\.csproj$')
        printf '<Solution>%s</Solution>' "$(printf '<Project Path="%s" />' $programs)" >programs.slnx
        CCR_ARTIFACTS=$PWD/artifacts dotnet build "${project:-programs.slnx}" -c Release -v q --nologo -m:1 \
          -nodeReuse:false -p:ShouldUnsetParentConfigurationAndPlatform=false \
          -p:RunAnalyzers=false -p:TreatWarningsAsErrors=false -p:NuGetAudit=false -p:RollForward=Major 9>&-
        touch "./$project/built"
        """;

    /// <summary>Returns the path of a program's assembly.</summary>
    /// <param name="commit">The release.</param>
    /// <param name="project">The project's directory: "samples/Replicas".</param>
    /// <param name="assembly">The file that it builds.</param>
    public static async Task<string> OfAsync(string commit, string project, string assembly)
    {
        string copy = await BuildAsync(commit, project);
        string name = Path.GetFileNameWithoutExtension(Directory.GetFiles(Path.Combine(copy, project), "*.csproj")[0]);
        return Path.Combine(copy, "artifacts", "bin", name, "release", assembly);
    }

    /// <summary>Builds ccr-node, ccrctl and the services. Returns the directory of all projects' outputs.</summary>
    public static async Task<string> ProgramsOfAsync(string commit) =>
        Path.Combine(await BuildAsync(commit, project: ""), "artifacts", "bin");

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

        return copy;
    }
}
