namespace Ccr.Packages;

/// <summary>The packages in projects as the SDK's templates make them.</summary>
[Trait("Category", "Long")]
public sealed class TemplateTests : IDisposable
{
    private readonly Newcomer _user = new();

    public void Dispose() => _user.Dispose();

    [Theory]
    [InlineData("worker")]
    [InlineData("webapi")]
    public async Task A_project_restores_and_builds(string template) =>
        Assert.Contains("0 Error(s)", await (await ProjectAsync(template, "Ccr")).RunAsync("dotnet build"));

    [Fact]
    public async Task The_unit_test_of_the_manual_passes_in_a_test_project()
    {
        Shell terminal = await ProjectAsync("xunit --xunit-version v3", "Ccr", "Ccr.Testing");
        string[] parts =
            Manual.Fences("docs/dotnet/testing.md", "csharp")[0].Split("using Xunit;")[1].Split("sealed class");
        await File.WriteAllTextAsync(Path.Combine(_user.Home, "app", "UnitTest1.cs"), $$"""
            using Ccr;

            public class ShopTests { [Fact] public async Task Order() { {{parts[0]}} } }

            sealed class {{parts[1]}}
            """);

        Assert.Matches(@"failed: 0\s+succeeded: 1\s", await terminal.RunAsync("dotnet test"));
    }

    [Fact]
    public async Task Only_the_analyzers_add_a_warning()
    {
        Shell terminal = await ProjectAsync("console", "Ccr");
        await File.WriteAllTextAsync(Path.Combine(_user.Home, "app", "Program.cs"), """
            using Ccr.Client;

            using var scope = new System.Transactions.TransactionScope();
            await Task.Yield();
            Console.WriteLine(typeof(CcrOutcomeUnknownException));
            """);
        Assert.DoesNotContain("CCR102", await terminal.RunAsync("dotnet build"));

        Assert.Contains("error CCR102", await terminal.RunAsync($"{Add("Ccr.Analyzers")}\ndotnet build || true"));
    }

    private static string Add(string id) => $"dotnet add package {id} --version {Checkout.Version} --no-restore";

    private async Task<Shell> ProjectAsync(string template, params string[] packages)
    {
        await _user.In().RunAsync($"dotnet nuget add source '{await Checkout.PackAsync("nuget")}'");
        Shell terminal = _user.In("app");
        await terminal.RunAsync($"dotnet new {template} --no-restore\n{string.Join('\n', packages.Select(Add))}");
        return terminal;
    }
}
