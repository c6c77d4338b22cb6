using Xunit.MicrosoftTestingPlatform;
using Xunit.Runner.InProc.SystemConsole;

namespace Ccr.TestSupport;

/// <summary>The entry point of every suite. Unlike xunit's own, it makes dotnet test run only the quick tier.</summary>
internal static class SuiteProgram
{
    /// <summary>Some suites have no quick test. The exit code for that is 8.</summary>
    private static readonly string[] QuickTier =
        ["--filter", "Category!=Integration&Category!=Long", "--ignore-exit-code", "8"];

    public static Task<int> Main(string[] args)
    {
        // The tests' logs need no volume. Child processes inherit this.
        Environment.SetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER", "false");

        // dotnet test and IDEs start a suite as their server.
        if (!args.Contains("--server"))
        {
            return ConsoleRunner.Run(args);
        }

        if (args.Contains("dotnettestcli") && !args.Any(one => one.StartsWith("--filter", StringComparison.Ordinal)))
        {
            args = [.. args, .. QuickTier];
        }

        return TestPlatformTestFramework.RunAsync(args, extensionRegistration: (_, _) => { });
    }
}
