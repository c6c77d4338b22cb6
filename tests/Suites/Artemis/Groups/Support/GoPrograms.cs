using System.Collections.Concurrent;
using System.Diagnostics;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Support;

/// <summary>Builds tests/Programs/Ledgers/orders.go without cgo.</summary>
internal static class GoPrograms
{
    internal const string Debian = "/usr/bin/go";
    internal const string Current = "go/bin/go";

    private static readonly ConcurrentDictionary<string, Lazy<Task<string>>> s_built = new();

    /// <summary>The executable's path. The mode "exe" is static, and "pie" uses the dynamic loader.</summary>
    internal static Task<string> OrdersAsync(string compiler, string mode = "exe") => s_built.GetOrAdd(
        Path.Combine(AppContext.BaseDirectory, $"orders-{(compiler == Debian ? "debian" : "current")}-{mode}"),
        path => new(() => BuildAsync(compiler, mode, path))).Value;

    private static async Task<string> BuildAsync(string compiler, string mode, string path)
    {
        using Process go = Shell.Start(
        [
            "env", "-u", "GOROOT", "CGO_ENABLED=0", "GOTOOLCHAIN=local", "GOPROXY=off",
            $"GOCACHE={Path.Combine(ThisBuild.Artifacts, "go-cache")}", Prerequisites.Find(compiler), "build",
            $"-buildmode={mode}", "-o", path, ThisBuild.RepositoryRoot + "tests/Programs/Ledgers/orders.go",
        ]);
        string errors = await go.StandardError.ReadToEndAsync();
        await go.WaitForExitAsync();
        Assert.True(go.ExitCode == 0, errors);
        return path;
    }
}
