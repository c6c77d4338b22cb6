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

    private string Cache => _scratch.CreateSubdirectory("cache").FullName;

    private Checkout Clone => new(_scratch.CreateSubdirectory("clone").FullName, _scratch.FullName);

    public void Dispose() => _scratch.Delete(recursive: true);

    [Theory]
    [InlineData("", "Quick")]
    [InlineData("--group Xa", "Quick Integration")]
    [InlineData("--quick --group Xa", "Quick")]
    [InlineData("--long --seed 7 --jobs 1", "Long")]
    [InlineData("--slice 3", "")]
    [InlineData("--on net11", "Integration Long")]
    public void The_command_line_selects_tiers(string line, string tiers) => Assert.Equal(
        tiers, string.Join(' ', Options.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries), g => g).Tiers));

    [Theory]
    [InlineData("--jobs 0")]
    [InlineData("--seed 1234567890")]
    [InlineData("--slice")]
    [InlineData("--ci --long")]
    [InlineData("--fast")]
    [InlineData("--on net12")]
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
    public void A_platform_repeats_the_tiers_of_a_class_together_in_a_slice_of_its_own()
    {
        Cost In(string group, Cost row) => row with { Class = row.Class with { Group = group } };
        Cost[] all =
        [
            In("Crashes", Row("Kills", Tier.Quick, "nodes", 0, 1)),
            In("Crashes", Row("Kills", Tier.Long, "nodes", 1, 2)),
            In("Storage", Row("Log", Tier.Quick, "nodes", 0, 1)), Row("Other", Tier.Long, "nodes", 1, 1),
        ];

        Cost[] repeated = [.. Platform.Net11.RowsFor(all, lastSliceOfTable: 3)];

        Assert.Equal(
            [("Kills@net11", Tier.Long, 4, 3.0), ("Log@net11", Tier.Integration, 0, 1.0)],
            repeated.Select(row => (row.Class.Name, row.Class.Tier, row.Slice, row.Minutes)));
        Assert.Equal(
            "FullyQualifiedName~Kills.&(Category!=Integration&Category!=Long|Category=Long)", repeated[0].Class.Filter);
        Assert.Equal("Log@net11", NamesOf(CiSelection.Of(repeated, s_areas, changes: null, slice: 1).Classes));
    }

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
    public async Task New_machines_take_each_slice_in_turn_and_count_the_changes_of_the_last_day()
    {
        List<int> slices = [];
        foreach (int day in new[] { 1, 2, 3 })
        {
            await CommitAsync($"morning-{day}", $"2030-01-0{day}T08:00:00Z");
            await CommitAsync($"evening-{day}", $"2030-01-0{day}T20:00:00Z");
            slices.Add((await Rotation.ReadAsync(Clone, Cache, slices: 3)).Slice);
        }

        Assert.Equal([1, 2, 3], slices.Order());
        Rotation last = await Rotation.ReadAsync(Clone, Cache, slices: 3);
        Assert.Equal("evening-3 morning-3", string.Join(' ', (await last.ChangesAsync(Clone))!));
    }

    [Fact]
    public async Task A_machine_keeps_its_slice_whatever_is_committed_later()
    {
        await CommitAsync("first", "2030-01-01T08:00:00Z");
        Rotation failed = await Rotation.ReadAsync(Clone, Cache, slices: 3);
        await failed.WriteAsync(Cache);
        await CommitAsync("fix", "2030-01-02T08:00:00Z");

        Assert.Equal(failed, await Rotation.ReadAsync(Clone, Cache, slices: 3));
        Assert.Equal("", await Clone.GitAsync("status", "--porcelain"));
    }

    [Theory]
    [InlineData("abcd 2\n", "abcd", 2)]
    [InlineData("abcd 9\n", "abcd", 1)]
    [InlineData("abcd 2", "", 1)]
    [InlineData("", "", 1)]
    public async Task A_state_that_is_outdated_or_cut_short_stops_no_run(string state, string since, int slice)
    {
        await File.WriteAllTextAsync(Path.Combine(Cache, "rotation"), state);

        Rotation rotation = await Rotation.ReadAsync(Clone, Cache, slices: 3);

        Assert.Equal(new Rotation(since, slice), rotation);
        Assert.Null(await rotation.ChangesAsync(Clone));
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

    private async Task CommitAsync(string file, string time)
    {
        const string Script = """
            git init -q && touch "$0" && git add "$0"
            GIT_COMMITTER_DATE=$1 git -c user.name=test -c user.email=test -c commit.gpgsign=false commit -qm "$0"
            """;
        Assert.True((await Clone.RunAsync("sh", "-ec", Script, file, time)).Succeeded);
    }
}
