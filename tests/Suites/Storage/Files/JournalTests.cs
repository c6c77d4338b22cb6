using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;
using Ccr.Storage.Tests.Files.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>The journal of images: its flushes, its size, and what a start makes of its damage.</summary>
public sealed class JournalTests
{
    [Fact]
    public async Task Concurrent_branches_share_flushes_and_get_no_files()
    {
        using Workbench bench = await new Workbench().OpenAsync();
        AtomicActionId[] actions = [.. Enumerable.Range(0, 200).Select(_ => bench.Begin())];
        await Task.WhenAll(actions.Select((action, i) => bench.Replace(action, $"f{i}", "new")));
        (long files, long folders, _) = bench.Store.Forces;

        BranchAnswer[] votes = await Task.WhenAll(
            actions.Select(action => bench.Store.PrepareAsync(action, Workbench.Branch(), Workbench.Manager)));

        Assert.All(votes, vote => Assert.Equal(BranchAnswer.Ready, vote));
        Assert.Equal((files, folders), (bench.Store.Forces.Files, bench.Store.Forces.Folders));
        Assert.InRange(bench.Store.Forces.Journal, 1, actions.Length - 1);
        Assert.Equal(actions.Length, (await bench.ReopenAsync()).Store.Found().Count);
    }

    [Fact]
    public async Task The_journal_stays_small_and_carries_a_prepared_branch_along()
    {
        using Workbench bench = await Open();
        AtomicActionId waiting = await PrepareAsync(bench, "a", "new a");
        for (int i = 0; i < 400; i++)
        {
            bench.Commit(await PrepareAsync(bench, "b", $"{i}".PadRight(60_000)));
        }

        FileInfo[] segments = new DirectoryInfo(JournalOf(bench)).GetFiles("records.*");
        Assert.InRange(segments.Sum(segment => segment.Length), 1, 11 << 20);
        Assert.DoesNotContain(segments, segment => segment.Name.EndsWith("00000000", StringComparison.Ordinal));
        await bench.ReopenAsync();
        Assert.Equal(BranchAnswer.Committed, bench.Commit(waiting));
        Assert.Equal(("new a", "399"), (bench["a"], bench["b"].TrimEnd()));
        Assert.Empty(bench.Warnings);
    }

    /// <summary>The records are the start, a's image, two images of b with their ends, and c's image.</summary>
    [Theory]
    [InlineData(new[] { 1 }, "new a", "new c")]
    [InlineData(new[] { 2 }, "old a", "new c")]
    [InlineData(new[] { 3 }, "new a", "new c")]
    [InlineData(new[] { 4 }, "new a", "new c")]
    [InlineData(new[] { 5 }, "new a", "new c")]
    [InlineData(new[] { 7 }, "new a", "old c")]
    [InlineData(new[] { 4, 5 }, "new a", "new c")]
    [InlineData(new[] { 4, 5 }, "old a", "new c", false)]
    public async Task A_damaged_record_costs_only_the_branches_that_it_may_hide(
        int[] damaged, string a, string c, bool hasNotes = true)
    {
        using Workbench bench = await Open();
        AtomicActionId first = await PrepareAsync(bench, "a", "new a"), ended = await PrepareAsync(bench, "b", "new b");
        bench.Commit(ended);
        bench.Commit(await PrepareAsync(bench, "b", "old b"));
        AtomicActionId last = await PrepareAsync(bench, "c", "new c");
        bench.Store.Dispose();
        StateCopy.Damage(bench, damaged);
        if (!hasNotes)
        {
            File.Delete(bench.NotesFile);
        }

        await bench.OpenAsync();
        await bench.ReopenAsync();

        Assert.Equal(a == "new a" ? DoneOutcome.Committed : DoneOutcome.Hazard, bench.Commit(first).Outcome);
        Assert.Equal(c == "new c" ? DoneOutcome.Committed : DoneOutcome.Hazard, bench.Commit(last).Outcome);
        bool isHit = damaged is [3] or [4, 5];
        Assert.Equal(isHit ? DoneOutcome.Hazard : DoneOutcome.Committed, bench.Commit(ended).Outcome);
        Assert.Equal((a, "old b", c), (bench["a"], bench["b"], bench["c"]));
        Assert.Equal(damaged.Length > 1, bench.StateFiles("kept-") is not []);
        Assert.Contains(bench.Warnings, warning => warning.Contains("a new journal", StringComparison.Ordinal));
        Assert.Equal(BranchAnswer.Committed, bench.Commit(await PrepareAsync(bench, "b", "later")));
    }

    [Fact]
    public async Task A_one_phase_image_whose_end_is_lost_is_a_hazard_and_is_not_applied_again()
    {
        using Workbench bench = await Open();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", "new a");
        bench.Store.CommitOnePhase(action, Workbench.Branch(), Workbench.Manager);
        bench.Store.Dispose();
        bench["a"] = "old a";
        StateCopy.Damage(bench, 3);

        await bench.OpenAsync();

        Assert.Contains("applied to 'a' is unknown", Assert.Single(bench.Store.Found()).DamageText);
        Assert.Equal("old a", bench["a"]);
    }

    [Theory]
    [InlineData("", DoneOutcome.Hazard)]
    [InlineData("identity", DoneOutcome.Committed)]
    [InlineData("records.00000000", DoneOutcome.Hazard)]
    [InlineData("witness", DoneOutcome.Committed)]
    public async Task A_missing_part_of_the_journal_is_never_a_silent_loss(string name, object outcome)
    {
        using Workbench bench = await Open();
        AtomicActionId action = await PrepareAsync(bench, "a", "new a");
        bench.Store.Dispose();
        string path = Path.Combine(JournalOf(bench), name);
        (name is "" ? () => Directory.Delete(path, recursive: true) : (Action)(() => File.Delete(path)))();

        await bench.OpenAsync();

        Assert.Equal(outcome, bench.Commit(action).Outcome);
        Assert.Equal(outcome is DoneOutcome.Committed ? "new a" : "old a", bench["a"]);
        Assert.NotEmpty(bench.Warnings);
    }

    [Fact]
    public async Task Damage_after_a_stop_without_prepared_branches_costs_nothing()
    {
        using Workbench bench = await Open();
        AtomicActionId action = await PrepareAsync(bench, "a", "new a");
        bench.Commit(action);
        bench.Store.Dispose();
        StateCopy.Damage(bench, 3);

        await bench.OpenAsync();

        Assert.Empty(bench.Store.Found());
        Assert.Equal(BranchAnswer.Committed, bench.Commit(action));
    }

    /// <summary>A release without the journal starts only if the first line of that file is a number.</summary>
    [Fact]
    public async Task An_earlier_release_can_start_only_after_a_stop_without_prepared_branches()
    {
        using Workbench bench = await Open();
        Assert.False(IsNumber());
        AtomicActionId action = await PrepareAsync(bench, "a", "new a");
        bench.Store.Dispose();
        Assert.False(IsNumber());

        await bench.OpenAsync();
        bench.Commit(action);
        bench.Store.Dispose();
        Assert.True(IsNumber());

        bool IsNumber() => long.TryParse(File.ReadLines(Path.Combine(bench.State, "incarnation")).First(), out _);
    }

    private static string JournalOf(Workbench bench) => Path.Combine(bench.State, "journal");

    private static async Task<AtomicActionId> PrepareAsync(Workbench bench, string path, string content)
    {
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, path, content);
        Assert.Equal(BranchAnswer.Ready, bench.Prepare(action));
        return action;
    }

    private static Task<Workbench> Open() =>
        new Workbench { ["a"] = "old a", ["b"] = "old b", ["c"] = "old c" }.OpenAsync();
}
