using System.Text.RegularExpressions;

namespace Ccr.Walkthroughs;

/// <summary>The programs that were built beside these tests.</summary>
internal static class Programs
{
    /// <summary>The demos and the walks have to work in a container without a volume.</summary>
    public const string InContainer = "DOTNET_RUNNING_IN_CONTAINER";

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);

    /// <summary>The repository's folder.</summary>
    public static string Root { get; } = ThisBuild.RepositoryRoot;

    /// <summary>Runs a program of src to its end.</summary>
    /// <param name="folder">Its project's directory in src, or "Demo".</param>
    /// <param name="workingFolder">Where it runs.</param>
    /// <param name="args">Its arguments.</param>
    public static Task<ProcessResult> RunAsync(string folder, string workingFolder, params string[] args) =>
        (Command(folder, workingFolder, args) with { Input = "" }).RunAsync(expected: null);

    /// <summary>The command for a program of src/Tools. It believes that it runs in a container.</summary>
    public static TestCommand Command(string folder, string workingFolder, params string[] args) =>
        new(["dotnet", PathOf(folder), .. args])
        {
            Directory = workingFolder,
            Pipes = Pipes.All,
            Limit = Limit,
            Environment = { [InContainer] = "true" },
        };

    /// <summary>bin/PROJECT/CONFIGURATION/ASSEMBLY.dll, beside bin/Ccr.Walkthroughs/CONFIGURATION.</summary>
    public static string PathOf(string folder)
    {
        string directory = Path.Combine(Root, folder == "Demo" ? "demo/Program" : $"src/Tools/{folder}");
        string project = Directory.GetFiles(directory, "*.csproj").Single();
        Match assembly = Regex.Match(File.ReadAllText(project), "<AssemblyName>(.*)</AssemblyName>");
        return ThisBuild.OutputOf(Path.GetFileNameWithoutExtension(project), assembly.Groups[1].Value + ".dll");
    }
}
