namespace Ccr.Bench;

/// <summary>The build that CCR_BEFORE names, by a commit or by the path of its ccr-bench.dll.</summary>
internal static class OtherBuild
{
    internal const string Variable = "CCR_BEFORE";

    /// <summary>CCR_BENCH_SHORT=1 compares with fewer turns, and at two numbers of clients.</summary>
    internal static bool IsShort { get; } = Environment.GetEnvironmentVariable("CCR_BENCH_SHORT") == "1";

    /// <summary>
    /// Its ccr-bench.dll, or null. It runs its own load programs, so a release that needed a raised minimum of pool
    /// threads keeps that.
    /// </summary>
    internal static async Task<string?> BenchAsync() => Environment.GetEnvironmentVariable(Variable) switch
    {
        null or "" => null,
        var hash when hash.All(char.IsAsciiHexDigit) => await ReleaseBuild.OfAsync(hash, "bench", "ccr-bench.dll"),
        var path => File.Exists(path) ? path : throw new FileNotFoundException($"{Variable}: there is no {path}."),
    };
}
