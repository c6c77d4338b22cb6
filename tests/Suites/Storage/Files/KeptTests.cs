using Ccr.FileServer.Service;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;
using Ccr.Storage.Tests.Files.Support;

namespace Ccr.Storage.Tests.Files;

/// <summary>An operator sees what a kept image would have changed, and applies it.</summary>
public sealed class KeptTests
{
    [Fact]
    public async Task A_changed_file_is_written_only_on_demand_and_the_applied_ones_not_again()
    {
        using Workbench bench = await new Workbench { ["a"] = "old", ["b"] = "old" }.OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", "ours");
        await bench.Replace(action, "b", "ours");
        bench.Prepare(action);
        bench["a"] = "theirs";
        bench.Commit(action);
        bench["b"] = "later";

        KeptImage kept = Assert.Single(KeptImage.ReadAll(bench.Root, bench.State));

        KeptChange change = Assert.Single(kept.Changes);
        Assert.Equal((action, "a", "replace", "changed"), (kept.Action, change.Path, change.Change, change.Now));
        await Assert.ThrowsAsync<IOException>(() => ApplyAsync(bench, kept, overwrites: false));
        Assert.Equal("theirs", bench["a"]);
        await ApplyAsync(bench, kept, overwrites: true);
        Assert.Equal(("ours", "later"), (bench["a"], bench["b"]));
        Assert.Empty(bench.StateFiles("kept-"));
    }

    [Fact]
    public async Task An_image_that_a_salvage_has_given_up_is_applied()
    {
        using Workbench bench = await new Workbench { ["log"] = new string('o', 600), ["gone"] = "old" }.OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Do(action, "log", new AppendFile("line"u8.ToArray()));
        await bench.Do(action, "gone", new DeleteFile());
        await bench.Replace(action, "made", new string('m', 100_000));
        bench.Prepare(action);
        bench.Store.Dispose();
        File.Delete(bench.NotesFile);
        StateCopy.Damage(bench, 2);
        Assert.Equal(DoneOutcome.Hazard, (await bench.OpenAsync()).Commit(action).Outcome);

        KeptImage kept = Assert.Single(KeptImage.ReadAll(bench.Root, bench.State));
        await ApplyAsync(bench, kept, overwrites: false);

        Assert.Equal(
            ["gone delete unapplied ", "log write unapplied (512, 92)", "made create unapplied (0, 100000)"],
            kept.Changes.Select(one => $"{one.Path} {one.Change} {one.Now} {string.Concat(one.Ranges)}"));
        Assert.Equal((604, 100_000, false), (bench["log"].Length, bench["made"].Length, bench.Has("gone")));
        Assert.Empty((await bench.ReopenAsync()).Store.Found());
    }

    private static async Task ApplyAsync(Workbench bench, KeptImage kept, bool overwrites) =>
        await new KeptRepair((await bench.ReopenAsync()).Store, bench.Root, bench.State)
            .ApplyAsync(kept.File, overwrites);
}
