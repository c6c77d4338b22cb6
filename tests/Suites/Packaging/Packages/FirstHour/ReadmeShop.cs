using System.Diagnostics;
using System.Text.RegularExpressions;
using Ccr.Demo;

namespace Ccr.Packages.FirstHour;

/// <summary>The README's project, made by its own commands and code. Only its two ports are free ones.</summary>
public sealed class ReadmeShop : IAsyncLifetime
{
    internal Newcomer User { get; } = new();

    internal string Program { get; } = Manual.ReadmeProgram;

    internal int OrdersPort { get; } = KeptPort.Take();

    internal int StockPort { get; } = KeptPort.Take();

    /// <summary>From the packed folder to the built program.</summary>
    internal TimeSpan Took { get; private set; }

    /// <summary>The README's commands after the build.</summary>
    internal string Runs { get; private set; } = "";

    /// <summary>Those of them that set the connection strings.</summary>
    internal string Exports =>
        string.Join('\n', Runs.Split('\n').Where(line => line.StartsWith("export ", StringComparison.Ordinal)));

    public async ValueTask InitializeAsync()
    {
        string[] blocks =
            [Manual.Commands(Manual.Readme, "./ccr pack"), Manual.Commands(Manual.Readme, "dotnet build")];
        string[][] fences = [.. blocks.Select(fence => fence.Split('\n', 2))];
        Assert.Equal("./ccr pack ~/ccr-packages nuget", fences[0][0]); // run once, for all tests
        await User.In().RunAsync($"cp -r '{await Checkout.PackAsync("nuget")}' ccr-packages");

        long began = Stopwatch.GetTimestamp();
        await User.In().RunAsync(fences[0][1]);
        await File.WriteAllTextAsync(Path.Combine(User.Home, "shop", "Program.cs"), Program);
        Assert.DoesNotMatch("warning (?!NU1603|NU1900)", await User.In("shop").RunAsync(fences[1][0])); // of a mirror
        (Took, Runs) = (Stopwatch.GetElapsedTime(began), WithPorts(fences[1][1]));
    }

    public ValueTask DisposeAsync()
    {
        User.Dispose();
        return ValueTask.CompletedTask;
    }

    internal string WithPorts(string text) =>
        Regex.Replace(text, "544[12]", port => $"{(port.Value == "5441" ? OrdersPort : StockPort)}");
}
