namespace Ccr.TestSupport;

/// <summary>The runtime of .NET 11, which eng/platforms/net11.sh unpacks into artifacts/runtimes.</summary>
public static class NextRuntime
{
    /// <summary>The version of the runtime packs.</summary>
    public const string Version = "11.0.0";

    /// <summary>Returns the words that run an assembly, and the .NET programs that it starts, on .NET 11.</summary>
    public static async Task<string[]> CommandAsync()
    {
        string script = Path.Combine(ThisBuild.RepositoryRoot, "eng", "platforms", "net11.sh");
        await new TestCommand(script, "true").RunAsync();
        return [script, Path.Combine(ThisBuild.Artifacts, "runtimes", Version, "dotnet")];
    }
}
