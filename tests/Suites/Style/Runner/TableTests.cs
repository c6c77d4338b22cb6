using Ccr.TestRunner;

namespace Ccr.Style.Tests;

/// <summary>The tables from which ./ccr test and CI select their tests.</summary>
public sealed class TableTests
{
    private static readonly Checkout s_checkout = new(Repository.Root, ThisBuild.Artifacts);

    private static CostTable Costs => CostTable.Parse(File.ReadLines(s_checkout.PathOf(CostTable.File)));

    private static Areas Areas => new(File.ReadLines(s_checkout.PathOf(Areas.File)));

    [Fact]
    public void Each_tier_and_each_slice_keeps_its_budget() => Finding.None(Costs.OverBudget());

    [Fact]
    public void A_tier_or_slice_over_its_budget_is_named()
    {
        CostTable table = CostTable.Parse(
            ["Core A quick core - 1 3600", "Core B integration core - 1 1", "Core C long core 2 all 3600"]);

        Assert.Collection(
            table.OverBudget(),
            line => Assert.Contains("the quick tier takes 30", line, StringComparison.Ordinal),
            line => Assert.Contains("slice 2 takes 60", line, StringComparison.Ordinal));
    }

    [Fact]
    public void Each_area_has_paths_and_long_tests()
    {
        Assert.Equal(Areas.All, Costs.Rows.Select(row => row.Area).Distinct().Order(StringComparer.Ordinal));
        Assert.All(Areas.All, area => Assert.Contains(Costs.Rows, row => row.Area == area && row.Slice > 0));
    }

    [Fact]
    public void Each_path_of_an_area_exists() => Finding.None(
        from prefix in Areas.Prefixes
        where !Repository.Files.Any(file => file.Path.StartsWith(prefix, StringComparison.Ordinal))
        select $"{Areas.File}: no file begins with {prefix}");

    [Fact]
    public void No_slice_is_empty() => Assert.Equal(
        Enumerable.Range(1, Costs.SliceCount), Costs.Rows.Select(row => row.Slice).Except([0]).Order());

    [Theory]
    [InlineData("Core A long core - 1 1")] // no slice would run it
    [InlineData("Core A quick core 1 1 1")]
    [InlineData("Core A slow core - 1 1")]
    [InlineData("Core A quick core - 0 1")]
    [InlineData("Core A quick core - 1 1,5")]
    [InlineData("Core A quick core - 1")]
    public void A_wrong_row_is_rejected(string row) => Assert.Contains(
        row, Assert.Throws<UsageException>(() => CostTable.Parse([row])).Message, StringComparison.Ordinal);

    [Fact]
    public void Recording_keeps_the_slice_of_a_class_and_gives_a_new_one_the_cheapest()
    {
        CostTable table = CostTable.Parse(["Core A long core 1 all 90", "Core B long core 2 1 10"]);

        table.Record(table.Of(new TestClass("Core", "A", Tier.Long), Areas).With(seconds: 80, cpuSeconds: 8));
        table.Record(table.Of(new TestClass("Artemis", "C", Tier.Long), Areas).With(seconds: 20, cpuSeconds: 10));

        Assert.Equal(
            ["Artemis C long artemis 2 0.5 20.0", "Core A long core 1 all 80.0", "Core B long core 2 1 10.0"],
            table.ToLines().Skip(1).Select(line => line.Replace('\t', ' ')));
    }

    [Fact]
    public void A_long_class_without_a_row_runs_in_a_slice_of_its_directory()
    {
        CostTable table = CostTable.Parse(["Core A long core 1 all 90", "Http B long services 2 1 10"]);

        Assert.Equal(1, table.Of(new TestClass("Core", "New", Tier.Long), Areas).Slice);
    }

    [Theory]
    [InlineData("Runtime", "Runtime")]
    [InlineData("tests/Suites/Runtime/Store/", "Runtime/Store")]
    [InlineData("Fuzz", "Core/Fuzz")]
    [InlineData("runtime/messages", "Runtime/Messages")]
    public void A_group_is_a_directory(string name, string group) => Assert.Equal(group, s_checkout.GroupOf(name));

    [Fact]
    public void The_groups_of_the_releases_still_exist()
    {
        const string Released = """
            Artemis.Groups Artemis.Processes Artemis.Tests Asn1.Tests AtomicActionLog.Tests AtomicActions.Tests Attack
            Brokers.Tests CcrManager.Tests Ccrctl.Tests Client.Tests Cluster.Tests Conformance Contract DatabaseAttack
            Databases.Tests EfCore.Tests Embedded.Tests Engines.Tests Explorer.Tests Files.Tests Health.Tests
            Histories.Tests Hostile Hosting.Tests Http.Tests Invariants.Tests Load.Tests LocationServer.Tests LogDamage
            Model Monitoring.Tests OperatingSystem.Tests Osi.Tests Packages Processes Protocol.Tests Released Scenarios
            Services.Tests Simulation.Tests Snippets SystemTransactions.Tests Teeth.Tests Tidy Transport.Tests Windows
            Xa.Tests
            """;

        Assert.Equal(48, Released.Split(' ', '\n').Select(s_checkout.GroupOf).Distinct().Count());
        Assert.Throws<UsageException>(() => s_checkout.GroupOf("Nothing"));
    }
}
