using System.Text.Json;

namespace Ccr.TestRunner;

/// <summary>A test method, as a suite prints it for <c>-list discovery</c>.</summary>
internal sealed record ListedTest(
    string TestClassName, string TestMethodName, string SourceFilePath, Dictionary<string, string[]>? Traits)
{
    /// <summary>Their classes run a second time, with MySQL and PostgreSQL 18.</summary>
    private static readonly string[] RepeatedGroups =
        ["Databases/Xa", "Databases/Recovery", "Databases/SystemTransactions", "Runtime"];

    private Tier Tier => Has("Category", "Long") ? Tier.Long
        : Has("Category", "Integration") ? Tier.Integration
        : Tier.Quick;

    private bool IsRepeated => (Tier != Tier.Long || Has("Servers", "All")) && !Has("Servers", "MariaDB");

    /// <summary>Asks a built suite for its classes, so that one which is missing from the table still runs.</summary>
    public static async Task<List<TestClass>> ClassesAsync(Checkout checkout, string suite)
    {
        (bool succeeded, string output) =
            await checkout.RunAsync("dotnet", checkout.AssemblyOf(suite), "-list", "discovery", "-noColor");
        if (!succeeded)
        {
            throw new InvalidOperationException($"The suite {suite} could not list its tests: {output}");
        }

        return
        [
            .. output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => JsonSerializer.Deserialize<ListedTest>(line)!).GroupBy(test => test.TestClassName)
                .SelectMany(tests => ClassesOf(GroupOf(checkout, suite, [.. tests]), tests))
                .OrderBy(one => one.Group, StringComparer.Ordinal).ThenBy(one => one.Key, StringComparer.Ordinal),
        ];
    }

    /// <summary>The directory of a class's tests. With inherited tests there may be several: the deepest.</summary>
    private static string GroupOf(Checkout checkout, string suite, ListedTest[] tests) => tests
        .Select(test => Path.GetRelativePath(checkout.SuitesDirectory, Path.GetDirectoryName(test.SourceFilePath)!))
        .Where(directory => !directory.StartsWith('.')).MaxBy(directory => directory.Length) ?? suite;

    private static IEnumerable<TestClass> ClassesOf(string group, IGrouping<string, ListedTest> tests)
    {
        TestClass whole = new(group, tests.Key, Tier.Long);
        foreach (IGrouping<Tier, string> tier in tests.GroupBy(test => test.Tier, test => test.TestMethodName))
        {
            yield return whole with { Tier = tier.Key, Methods = [.. tier] };
        }

        string[] repeated = [.. tests.Where(test => test.IsRepeated).Select(test => test.TestMethodName)];
        if (repeated.Length > 0 && RepeatedGroups.Any(whole.IsIn))
        {
            yield return whole with { Name = whole.Name + TestClass.Conda, Methods = repeated };
        }
    }

    private bool Has(string trait, string value) => Traits?.GetValueOrDefault(trait)?.Contains(value) == true;
}
