using Ccr.TestRunner;

namespace Ccr.Style.Tests;

/// <summary>The tables from which ./ccr test and CI select their tests.</summary>
public sealed class TableTests
{
    private static readonly Checkout s_checkout = new(Repository.Root, ThisBuild.Artifacts);

    private static CostTable Costs => CostTable.Parse(File.ReadLines(s_checkout.PathOf(CostTable.File)));

    private static Parts Parts => new(File.ReadLines(s_checkout.PathOf(Parts.File)));

    /// <summary>Each run of ./ccr test checks the budgets with the classes that it has found.</summary>
    [Fact]
    public void A_class_without_a_row_counts_with_its_estimate()
    {
        CostTable table = CostTable.Parse(["Core A integration 2 470"]);
        TestClass recorded = new("Core", "A", Tier.Integration);
        TestClass added = new("Core", "B", Tier.Integration) { Methods = [.. Enumerable.Repeat("Test", 30)] };

        Assert.Empty(table.OverBudget(Parts, [recorded]));
        Assert.Contains(
            "the integration tier takes 8",
            Assert.Single(table.OverBudget(Parts, [recorded, added])),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_tier_over_its_budget_is_named()
    {
        CostTable table = CostTable.Parse(
            ["Core A quick 1 3600", "Core B integration 1 1", "Core C long all 3600", "Http D long all 600"]);

        Assert.Collection(
            table.OverBudget(new Parts(["[ci]", "Core", "[transactions]", "Http"]), []),
            line => Assert.Contains("the quick tier takes 30", line, StringComparison.Ordinal),
            line => Assert.Contains("CI's long tier takes 60", line, StringComparison.Ordinal));
    }

    /// <summary>Each suite also gets a new class in each tier, so that classes without a row count too.</summary>
    [Fact]
    public void Every_test_is_in_CI_or_in_one_part()
    {
        CostTable costs = Costs;
        List<Cost> all = Selection.WithRepetitions(
        [
            .. costs.Rows,
            .. from suite in s_checkout.Suites
               from tier in Enum.GetValues<Tier>()
               select costs.Of(new TestClass($"{suite}/New", $"{suite}.NewTests", tier)),
        ]);
        string[][] commands = [[], ["--ci"], .. Parts.Names.Select(name => new[] { "--part", name })];

        Assert.Equal(
            all.Select(row => row.Class.Key).Order(),
            commands.SelectMany(command => Selection.Of(all, Options.Parse(command, group => group), Parts))
                .Select(row => row.Class.Key).Order());
        Assert.Equal(
            ["./ccr lint", "./ccr test", "./ccr test --ci"],
            File.ReadLines(s_checkout.PathOf(".ci/run"))
                .Where(line => line.StartsWith("step ./ccr ", StringComparison.Ordinal)).Select(line => line[5..]));
    }

    [Fact]
    public void Each_entry_of_a_part_exists() => Finding.None(
        from entry in Parts.Entries.Except([TestClass.Conda, .. Platform.All.Select(one => $"@{one.Name}")])
        let path = Path.Combine(s_checkout.SuitesDirectory, entry)
        where !Directory.Exists(path) && !File.Exists($"{path}.cs")
        select $"{Parts.File}: {entry} is no directory, class or repetition");

    [Fact]
    public void Contributing_says_when_to_run_each_part() => Assert.All(
        Parts.Names,
        name => Assert.Contains($"| `{name}` |", ManualPage.Read("CONTRIBUTING.md"), StringComparison.Ordinal));

    [Theory]
    [InlineData("Core A slow 1 1")]
    [InlineData("Core A quick 0 1")]
    [InlineData("Core A quick 1 1,5")]
    [InlineData("Core A quick 1")]
    public void A_wrong_row_is_rejected(string row) => Assert.Contains(
        row, Assert.Throws<UsageException>(() => CostTable.Parse([row])).Message, StringComparison.Ordinal);

    [Fact]
    public void Recording_keeps_all_cores_and_adds_a_new_class()
    {
        CostTable table = CostTable.Parse(["Core A long all 90", "Core B long 1 10"]);

        table.Record(table.Of(new TestClass("Core", "A", Tier.Long)).With(seconds: 80, cpuSeconds: 8));
        table.Record(table.Of(new TestClass("Artemis", "C", Tier.Long)).With(seconds: 20, cpuSeconds: 10));

        Assert.Equal(
            ["Artemis C long 0.5 20.0", "Core A long all 80.0", "Core B long 1 10.0"],
            table.ToLines().Skip(1).Select(line => line.Replace('\t', ' ')));
    }

    [Theory]
    [InlineData("Runtime", "Runtime")]
    [InlineData("tests/Suites/Runtime/Store/", "Runtime/Store")]
    [InlineData("Fuzz", "Core/Fuzz")]
    [InlineData("runtime/messages", "Runtime/Messages")]
    public void A_group_is_a_directory(string name, string group) => Assert.Equal(group, s_checkout.GroupOf(name));

    [Fact]
    public void An_unknown_group_is_rejected() => Assert.Throws<UsageException>(() => s_checkout.GroupOf("Nothing"));
}
