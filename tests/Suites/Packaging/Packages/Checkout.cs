using System.Collections.Concurrent;
using System.Reflection;

namespace Ccr.Packages;

/// <summary>This checkout, and what <c>./ccr pack</c> makes of it: each part once in a run.</summary>
internal static class Checkout
{
    private static readonly ConcurrentDictionary<string, Lazy<Task<string>>> Packed = new();

    public static string Root { get; } = ThisBuild.RepositoryRoot.TrimEnd('/');

    public static string Artifacts { get; } = ThisBuild.Artifacts;

    public static string NuGetCache { get; } = Metadata("NuGetCache");

    public static string Version { get; } = typeof(Checkout).Assembly.GetName().Version!.ToString(3);

    /// <summary>Set by <c>./ccr soak</c>, which compares more parts.</summary>
    public static bool IsSoak { get; } = Environment.GetEnvironmentVariable("CCR_SOAK") == "1";

    /// <summary>The parts that hold the programs, made together because they share a build.</summary>
    public static string Programs => "deb linux-x64";

    public static Shell Shell { get; } = new(Root);

    /// <summary>The folder that holds these parts.</summary>
    public static Task<string> PackAsync(string parts) => Packed.GetOrAdd(parts, new Lazy<Task<string>>(async () =>
    {
        string folder = Path.Combine(Artifacts, "pack", "tested", parts.Split(' ')[0]);
        await Shell.RunAsync($"rm -rf '{folder}'; ./ccr pack '{folder}' {parts}");
        return folder;
    })).Value;

    /// <summary>Commands that give a clone what is not committed here yet.</summary>
    public static string CarryChangesTo(string clone) => $"""
        git -C '{Root}' diff --binary HEAD | git -C '{clone}' apply --allow-empty
        git -C '{Root}' ls-files -oz --exclude-standard | tar -C '{Root}' -c --null -T - | tar -C '{clone}' -x
        """;

    private static string Metadata(string key) => typeof(Checkout).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>().Single(a => a.Key == key).Value!.TrimEnd('/');
}
