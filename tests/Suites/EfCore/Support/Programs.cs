using System.Diagnostics;
using System.Reflection;

namespace Ccr.EfCore.Tests;

/// <summary>Runs other .NET programs.</summary>
internal static class Programs
{
    public static string EfTool =>
        Directory.GetFiles(PathOf("EfTool"), "dotnet-ef.dll", SearchOption.AllDirectories)[0];

    /// <summary>A path that the project file has recorded.</summary>
    public static string PathOf(string key) => typeof(Programs).Assembly
        .GetCustomAttributes<AssemblyMetadataAttribute>().Single(one => one.Key == key).Value!;

    /// <summary>Returns the standard output. The exit code must be 0.</summary>
    public static Task<string> RunAsync(params string[] arguments) =>
        RunAsync(new ProcessStartInfo("dotnet", arguments));

    /// <inheritdoc cref="RunAsync(string[])"/>
    public static async Task<string> RunAsync(ProcessStartInfo start)
    {
        start.RedirectStandardOutput = start.RedirectStandardError = true;
        using Process process = Process.Start(start)!;
        try
        {
            string[] printed = await Task.WhenAll(
                process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync())
                .WaitAsync(TimeSpan.FromMinutes(5));
            await process.WaitForExitAsync();
            Assert.True(process.ExitCode == 0, string.Concat(printed));
            return printed[0];
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}
