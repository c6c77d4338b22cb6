using System.Reflection;
using System.Runtime.InteropServices;

namespace Ccr.TestSupport;

/// <summary>The checkout and the build that the running tests belong to.</summary>
public static class ThisBuild
{
    /// <summary>The directory of Ccr.sln, with a separator at its end.</summary>
    public static string RepositoryRoot { get; } = Metadata("RepositoryRoot");

    /// <summary>The directory for everything that builds and runs produce.</summary>
    public static string Artifacts { get; } = Path.TrimEndingDirectorySeparator(Metadata("Artifacts"));

    /// <summary>The dotnet program. Under dotnet test, this process is the suite's own executable instead.</summary>
    public static string Dotnet { get; } =
        Path.GetFullPath("../../../dotnet", RuntimeEnvironment.GetRuntimeDirectory());

    /// <summary>A file of another project's output, in the configuration of the running tests.</summary>
    public static string OutputOf(string project, string file) => Path.GetFullPath(
        Path.Combine("..", "..", project, new DirectoryInfo(AppContext.BaseDirectory).Name, file),
        AppContext.BaseDirectory);

    private static string Metadata(string key) =>
        typeof(ThisBuild).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(a => a.Key == key).Value!;
}
