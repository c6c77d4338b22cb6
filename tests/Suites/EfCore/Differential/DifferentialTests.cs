using System.Reflection;

namespace Ccr.EfCore.Tests;

/// <summary>Runs each scenario on plain Npgsql and on UseCcr, and compares tables, rows and exception types.</summary>
[Collection("PostgreSQL")]
[Trait("Category", "Integration")]
public sealed class DifferentialTests(Server server, ITestOutputHelper output)
{
    private static readonly Dictionary<string, MethodInfo> All = typeof(Shop).Assembly.GetTypes()
        .SelectMany(type => type.GetMethods()).Where(method => method.IsDefined(typeof(ScenarioAttribute)))
        .ToDictionary(method => method.Name);

    public static TheoryData<string> Scenarios(bool isLong) =>
        [.. All.Keys.Where(name => All[name].GetCustomAttribute<ScenarioAttribute>()!.IsLong == isLong)];

    [Theory]
    [MemberData(nameof(Scenarios), false)]
    public async Task Ccr_does_what_Npgsql_does(string name)
    {
        ScenarioAttribute expected = All[name].GetCustomAttribute<ScenarioAttribute>()!;
        DiffersAttribute? allowed = All[name].GetCustomAttribute<DiffersAttribute>();

        string plain = await RunAsync(name, usesCcr: false), ccr = await RunAsync(name, usesCcr: true);

        Assert.True(
            plain == expected.Outcome && ccr == (allowed?.Outcome ?? plain), $"Npgsql: {plain}\nCcr:    {ccr}");
        if (allowed is not null)
        {
            string page = await File.ReadAllTextAsync(Path.Combine(Programs.PathOf("Root"), "docs", allowed.Page));
            Assert.Contains(allowed.Words, page);
        }
    }

    [Theory]
    [MemberData(nameof(Scenarios), true)]
    [Trait("Category", "Long")]
    public Task Ccr_does_what_Npgsql_does_with_tools_and_outages(string name) => Ccr_does_what_Npgsql_does(name);

    private async Task<string> RunAsync(string name, bool usesCcr)
    {
        await using Shop shop = new(server, usesCcr);
        if (await Record.ExceptionAsync(() => All[name].CreateDelegate<Func<Shop, Task>>()(shop)) is { } error)
        {
            output.WriteLine($"{(usesCcr ? "Ccr" : "Npgsql")}: {error}");
            shop.Note(error.GetType().Name);
        }

        return await shop.OutcomeAsync();
    }
}

/// <summary>Marks a scenario, with its <see cref="Shop.OutcomeAsync"/> on plain Npgsql.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ScenarioAttribute(string outcome) : Attribute
{
    public string Outcome => outcome;

    public bool IsLong { get; set; }
}

/// <summary>An allowed difference: the outcome with Ccr, and the page and words that document it.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class DiffersAttribute(string outcome, string page, string words) : Attribute
{
    public const string Tenants = "../docs/dotnet/tenants.md";

    public string Outcome => outcome;

    public string Page => page;

    public string Words => words;
}
