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
        RunAsync(new TestCommand(["dotnet", .. arguments]));

    /// <inheritdoc cref="RunAsync(string[])"/>
    public static async Task<string> RunAsync(TestCommand command) =>
        (await (command with { Limit = TimeSpan.FromMinutes(5) }).RunAsync()).Output;
}
