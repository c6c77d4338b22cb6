using System.Text.RegularExpressions;
using Ccr.Demo;

namespace Ccr.Packages.FirstHour;

/// <summary>From an empty directory to two nodes that survive a kill, by the page alone.</summary>
[Trait("Category", "Long")]
public sealed class FirstNodesTests : IDisposable
{
    private const string Page = "docs/nodes/getting-started.md";

    private readonly Newcomer _user = new();

    public void Dispose() => _user.Dispose();

    [Fact]
    public async Task The_page_prints_what_it_shows()
    {
        string create = Manual.Commands(Page, "dotnet new console");
        string program = $"cat >transfer/Program.cs <<'PROGRAM'\n{Manual.Fences(Page, "csharp").Single()}\nPROGRAM";
        (int tokyo, int osaka) = (KeptPort.Take(), KeptPort.Take());
        string commands = Regex.Replace(
            string.Join('\n', Manual.Fences(Page)).Replace(create, $"{create}\n{program}", StringComparison.Ordinal),
            ":74[01]0",
            port => $":{(port.Value == ":7400" ? tokyo : osaka)}");

        string printed = await _user.In("", Newcomer.InContainer).RunAsync(
            $"dotnet nuget add source '{await Checkout.PackAsync("nuget")}' --name ccr\n{commands}");

        Assert.Contains(Manual.Fences(Page, "text").Single(), printed, StringComparison.Ordinal);
        Assert.DoesNotMatch("warning (?!NU1603|NU1900)", printed); // those are of a mirror
        Assert.Contains(
            "Node osaka is up, epoch 2.",
            await File.ReadAllTextAsync(Path.Combine(_user.Home, "bank", "osaka.log")),
            StringComparison.Ordinal);
    }
}
