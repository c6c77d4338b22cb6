namespace Ccr.Windows.Support;

/// <summary>The programs for Windows. They are built apart from those that other groups run meanwhile.</summary>
internal static class Published
{
    private const int LimitMs = 1_200_000;
    private static readonly Lazy<Task> s_made = new(PublishAsync);

    public static string Repository { get; } = ThisBuild.RepositoryRoot;

    private static string Artifacts => Path.GetFullPath(AppContext.BaseDirectory + "../../../windows");

    /// <summary>The five programs of a node.</summary>
    public static string Node => Artifacts + "/published/node";

    /// <summary>The demonstration, and tests/Programs/WindowsApp.</summary>
    public static string App => Artifacts + "/published/app";

    /// <summary>The suite Storage, as it was built for Linux.</summary>
    public static string StorageTests => ThisBuild.OutputOf("Ccr.Storage.Tests", "Ccr.Storage.Tests.dll");

    public static Task MakeAsync() => s_made.Value;

    private static async Task PublishAsync()
    {
        foreach ((string project, string folder) in
            new[] { ("src/Tools/Node", Node), ("tests/Programs/WindowsApp", App) })
        {
            using Running publish = new(new TestCommand(
                Repository + "eng/build.sh", Repository + project, "-t:Publish", "-c", "Release", "-r", "win-x64",
                "--self-contained", "-v", "q", $"-p:PublishDir={folder}/", "-p:RunAnalyzers=false")
            { Environment = { ["CCR_ARTIFACTS"] = Artifacts } });
            await publish.EndsAsync(limitMs: LimitMs);
        }

        File.Copy(App + "/Ccr.WindowsApp.exe", App + "/dotnet.exe", overwrite: true); // see its Program.cs
    }
}
