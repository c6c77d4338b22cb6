using Ccr.TestRunner;

namespace Ccr.Style.Tests;

/// <summary>Which tests a command line and a CI run select.</summary>
public sealed class SelectionTests
{
    private static readonly Parts s_parts = new(
        ["[ci]", "Core/Cheap # a class", "[nodes]", "Core", "Crashes", "[platforms]", "@portable"]);

    private static readonly Cost[] s_classes =
    [
        Row("Quick", Tier.Quick, 1), Row("Integration", Tier.Integration, 1), Row("First", Tier.Long, 7),
        Row("Cheap", Tier.Long, 1), Row("Costly", Tier.Long, 8),
    ];

    [Theory]
    [InlineData("", "Quick")]
    [InlineData("--group Xa", "Quick Integration")]
    [InlineData("--quick --group Xa", "Quick")]
    [InlineData("--long --seed 7 --jobs 1", "Long")]
    [InlineData("--part nodes", "")]
    [InlineData("--on portable", "Long")]
    public void The_command_line_selects_tiers(string line, string tiers) => Assert.Equal(
        tiers, string.Join(' ', Options.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries), g => g).Tiers));

    [Theory]
    [InlineData("--jobs 0")]
    [InlineData("--seed 1234567890")]
    [InlineData("--part")]
    [InlineData("--part nodes --ci")]
    [InlineData("--ci --long")]
    [InlineData("--fast")]
    [InlineData("--on net12")]
    public void A_wrong_command_line_is_rejected(string line) =>
        Assert.Throws<UsageException>(() => Options.Parse(line.Split(' '), group => group));

    [Theory]
    [InlineData("--ci", "Cheap Integration")]
    [InlineData("--part nodes", "Costly First")]
    [InlineData("--part nodes --class First", "First")]
    [InlineData("--part platforms", "Quick@portable")]
    [InlineData("--long", "Cheap Costly First Quick@portable")]
    public void CI_and_the_parts_take_what_the_table_gives_them(string line, string runs) => Assert.Equal(
        runs,
        NamesOf(Selection.Of(Selection.WithRepetitions(s_classes), Options.Parse(line.Split(' '), g => g), s_parts)));

    [Theory]
    [InlineData("--part nodes --class Cheap", "Try --ci instead")]
    [InlineData("--ci --class First", "Try --part nodes instead")]
    [InlineData("--class First", "Try --long instead")]
    [InlineData("--slice 3", "--part has replaced --slice")]
    public void A_command_that_selects_nothing_names_one_that_does(string line, string advice) => Assert.Contains(
        advice,
        Assert.Throws<UsageException>(() => Selection.Of(s_classes, Options.Parse(line.Split(' '), g => g), s_parts))
            .Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_long_class_in_no_part_stops_CI()
    {
        Cost[] all = [.. s_classes, In("Queues", Row("Orphan", Tier.Long, 1))];

        UsageException wrong =
            Assert.Throws<UsageException>(() => Selection.Of(all, Options.Parse(["--ci"], g => g), s_parts));

        Assert.Contains("no part runs Orphan. Add Queues", wrong.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Core")]
    [InlineData("[ci] Core [nodes] Core")]
    public void An_entry_in_no_part_or_in_two_is_rejected(string lines) =>
        Assert.Throws<UsageException>(() => new Parts(lines.Split(' ')));

    [Fact]
    public void A_platform_repeats_the_tiers_of_a_class_together()
    {
        Cost[] all =
        [
            In("Crashes", Row("Kills", Tier.Quick, 1)), In("Crashes", Row("Kills", Tier.Long, 2)),
            In("Storage", Row("Log", Tier.Quick, 1)), Row("Other", Tier.Long, 1),
        ];

        Platform platform = new("portable", tests => tests.Suite is "Crashes" or "Storage");
        Cost[] repeated = [.. platform.RowsFor(all)];

        Assert.Equal(
            [("Kills@portable", "platforms", 3.0), ("Log@portable", "platforms", 1.0)],
            repeated.Select(row => (row.Class.Name, s_parts.Of(row.Class), row.Minutes)));
        Assert.Equal(
            "FullyQualifiedName~Kills.&(Category!=Integration&Category!=Long|Category=Long)", repeated[0].Class.Filter);
    }

    [Fact]
    public void A_resumed_run_names_the_commits_of_the_earlier_passes()
    {
        PassedClasses passed = new(
        [
            PassedClasses.LineOf(s_classes[0].Class, "aaaa"), PassedClasses.LineOf(s_classes[2].Class, "aaaa"),
            PassedClasses.LineOf(s_classes[3].Class, "bbbb-dirty"), s_classes[4].Class.Key,
        ]);

        Assert.Equal("Integration", NamesOf(s_classes.Where(row => !passed.Has(row.Class))));
        Assert.Equal(
            "4 of 5 classes have passed before, 2 on aaaa, 1 on bbbb-dirty, 1 on an unknown commit.",
            passed.Describe(s_classes));
    }

    private static Cost Row(string name, Tier tier, double minutes) =>
        new(new TestClass("Core", name, tier), 1, minutes * 120);

    private static Cost In(string group, Cost row) => row with { Class = row.Class with { Group = group } };

    private static string NamesOf(IEnumerable<Cost> rows) =>
        string.Join(' ', rows.Select(row => row.Class.Name).Order(StringComparer.Ordinal));
}
