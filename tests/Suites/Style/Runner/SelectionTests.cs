using Ccr.TestRunner;

namespace Ccr.Style.Tests;

/// <summary>Which tests a command line and a CI run select.</summary>
public sealed class SelectionTests : IDisposable
{
    private static readonly Areas s_areas = new(["src/ nodes", "src/Xa/ database", "docs/"]);

    private static readonly Cost[] s_classes =
    [
        Row("Quick", Tier.Quick, "nodes", 0, 1), Row("Integration", Tier.Integration, "nodes", 0, 1),
        Row("First", Tier.Long, "nodes", 1, 7), Row("Cheap", Tier.Long, "database", 2, 1),
        Row("Costly", Tier.Long, "database", 3, 8),
    ];

    private readonly DirectoryInfo _scratch = Directory.CreateTempSubdirectory("ccr-rotation-");

    public void Dispose() => _scratch.Delete(recursive: true);

    [Theory]
    [InlineData("", "Quick")]
    [InlineData("--group Xa", "Quick Integration")]
    [InlineData("--quick --group Xa", "Quick")]
    [InlineData("--long --seed 7 --jobs 1", "Long")]
    [InlineData("--slice 3", "")]
    public void The_command_line_selects_tiers(string line, string tiers) => Assert.Equal(
        tiers, string.Join(' ', Options.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries), g => g).Tiers));

    [Theory]
    [InlineData("--jobs 0")]
    [InlineData("--seed 1234567890")]
    [InlineData("--slice")]
    [InlineData("--ci --long")]
    [InlineData("--fast")]
    public void A_wrong_command_line_is_rejected(string line) =>
        Assert.Throws<UsageException>(() => Options.Parse(line.Split(' '), group => group));

    [Theory]
    [InlineData("docs/a.md", 1, "First Integration", "")]
    [InlineData("docs/a.md", 3, "Costly Integration", "")]
    [InlineData("src/Xa/a.cs", 1, "Cheap First Integration", "Costly")]
    [InlineData("src/Xa/a.cs", 3, "Cheap Costly Integration", "")]
    [InlineData("unknown", 2, "Cheap First Integration", "Costly")]
    [InlineData("docs/Costly.cs", 2, "Cheap Costly Integration", "")]
    [InlineData("docs/Cheap.cs", 3, "Cheap Costly Integration", "")]
    [InlineData("docs/Costly.cs", 1, "First Integration", "Costly")]
    public void CI_takes_the_slice_and_what_fits_of_the_changed_areas(
        string changed, int slice, string runs, string deferred)
    {
        CiSelection selection = CiSelection.Of(s_classes, s_areas, [changed], slice);

        Assert.Equal((runs, deferred), (NamesOf(selection.Classes), NamesOf(selection.Deferred)));
    }

    [Fact]
    public void A_long_class_without_a_slice_runs_in_every_CI_run() => Assert.Equal(
        "New", NamesOf(CiSelection.Of([Row("New", Tier.Long, "nodes", 0, 60)], s_areas, [], slice: 1).Classes));

    [Fact]
    public void A_cheap_packaging_class_does_not_run_without_the_one_that_pays_for_its_build()
    {
        Cost InPackaging(Cost row) => row with { Class = row.Class with { Group = "Packaging/Packages" } };
        Cost[] all =
        [
            Row("First", Tier.Long, "nodes", 1, 7), InPackaging(Row("Packs", Tier.Long, "nodes", 2, 5)),
            InPackaging(Row("Reads", Tier.Long, "nodes", 2, 0.1)),
        ];

        Assert.Equal("Packs Reads", NamesOf(CiSelection.Of(all, s_areas, ["src/a.cs"], slice: 1).Deferred));
    }

    [Fact]
    public void Without_the_history_all_areas_count_as_changed() =>
        Assert.Equal(s_areas.All, CiSelection.Of(s_classes, s_areas, changes: null, slice: 1).ChangedAreas);

    [Fact]
    public async Task Fresh_clones_advance_only_after_a_pass_and_follow_a_committed_state()
    {
        string cache = Path.Combine(_scratch.FullName, "cache");
        Rotation committed = new("aaaa", 1), next = new("bbbb", 2), later = new("cccc", 3), other = new("dddd", 9);
        Assert.Equal(committed, await Rotation.ReadAsync(Clone(committed), cache));
        Assert.Equal(committed, await Rotation.ReadAsync(Clone(committed), cache));

        await next.WriteAsync(Clone(committed), cache);
        Assert.Equal(next, await Rotation.ReadAsync(Clone(committed), cache));

        Checkout third = Clone(committed);
        await later.WriteAsync(third, cache);
        Assert.Equal(later, await Rotation.ReadAsync(third, cache));
        Assert.Equal(later, await Rotation.ReadAsync(Clone(committed), cache));
        Assert.Equal(other, await Rotation.ReadAsync(Clone(other), cache));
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

    /// <summary>A class that takes this many minutes of a run, and whose file is in no area.</summary>
    private static Cost Row(string name, Tier tier, string area, int slice, double minutes) =>
        new(new TestClass("Core", name, tier) { Files = [$"docs/{name}.cs"] }, area, slice, 1, minutes * 120);

    private static string NamesOf(IEnumerable<Cost> rows) =>
        string.Join(' ', rows.Select(row => row.Class.Name).Order(StringComparer.Ordinal));

    private Checkout Clone(Rotation tracked)
    {
        DirectoryInfo root = _scratch.CreateSubdirectory(Path.GetRandomFileName());
        root.CreateSubdirectory("tests");
        File.WriteAllText(Path.Combine(root.FullName, Rotation.File), tracked.ToString());
        return new Checkout(root.FullName, root.FullName);
    }
}
