namespace Ccr.Artemis.Groups.Support;

/// <summary>The programs of a release.</summary>
internal sealed class Release
{
    internal const string Third = ReleaseBuild.Third;
    internal const string Fifth = ReleaseBuild.Fifth;
    internal const string Last = ReleaseBuild.Last;

    private readonly string _directory;

    private Release(string directory) => _directory = directory;

    /// <summary>The directory of its jacket.</summary>
    internal string Jacket => Path.Combine(_directory, "Ccr.Ccrctl/release/jacket");

    internal static async Task<Release> OfAsync(string commit) => new(await ReleaseBuild.ProgramsOfAsync(commit));

    /// <summary>The command that starts "ccrctl", "manager", "location" or "files".</summary>
    internal string[] CommandOf(string program) =>
    [
        ThisBuild.Dotnet,
        Path.Combine(_directory, program == "ccrctl"
            ? "Ccr.Ccrctl/release/ccrctl.dll"
            : $"Ccr.Services.{char.ToUpperInvariant(program[0])}{program[1..]}/release/ccr-{program}.dll"),
    ];
}
