using System.Collections.Concurrent;

namespace Ccr.Sidecar.Tests.Support;

/// <summary>The archives of src/Packages, built by the scripts of ./ccr pack, each once in a run.</summary>
internal static class LanguagePackage
{
    private static readonly ConcurrentDictionary<string, Lazy<Task<string>>> Archives = [];

    /// <summary>Returns the path of the archive. The part is npm, wheel, gem, composer or jar.</summary>
    public static Task<string> BuildAsync(string part) =>
        Archives.GetOrAdd(part, _ => new(() => PackAsync(part))).Value;

    private static async Task<string> PackAsync(string part)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory($"ccr-{part}-");
        AppDomain.CurrentDomain.ProcessExit += (_, _) => folder.Delete(recursive: true);
        string version = typeof(LanguagePackage).Assembly.GetName().Version!.ToString(3);
        TestCommand pack = new(Path.Combine(ThisBuild.RepositoryRoot, $"eng/pack/{part}.sh"), folder.FullName, version)
        {
            Directory = ThisBuild.RepositoryRoot,
            Limit = TimeSpan.FromMinutes(5),
        };
        await pack.RunAsync();
        return folder.GetFiles().Single().FullName;
    }
}
