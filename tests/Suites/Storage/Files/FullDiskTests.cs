using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>A real file system that is full.</summary>
[Needs("root mkfs.ext4")]
public sealed class FullDiskTests
{
    [Fact]
    public async Task A_full_disk_is_found_at_prepare_and_loses_nothing()
    {
        using SmallDisk disk = SmallDisk.Mount();
        using Workbench bench = new(disk.Folder) { ["a"] = "old" };
        await bench.OpenAsync();
        AtomicActionId small = bench.Begin(), big = bench.Begin();
        await bench.Replace(small, "a", "new");
        for (int i = 0; i < 3; i++)
        {
            await bench.Do(big, $"big{i}", new ReplaceFile(new byte[900_000]));
            await bench.Do(big, $"big{i}", new WriteFile(3_000_000, new byte[] { 1 }));
        }

        Refusal refusal = bench.Prepare(big).Refusal!;
        Assert.Equal(RefusalCode.Resource, refusal.Code);
        Assert.Contains("space", refusal.Text, StringComparison.OrdinalIgnoreCase);
        Assert.Equal(AnswerKind.Ready, bench.Prepare(small).Kind);
        Assert.Equal(BranchAnswer.Committed, bench.Commit(small));
        Assert.Equal("new", bench["a"]);
        Assert.Equal(["a"], CrashScenario.Files(bench.Root).Keys);
        Assert.Empty(bench.Failures);
    }

    /// <summary>Other programs may take all that was free by then.</summary>
    [Fact]
    public async Task What_was_set_aside_is_there_at_commit_though_the_disk_is_full()
    {
        using SmallDisk disk = SmallDisk.Mount();
        using Workbench bench = new(disk.Folder) { ["grows"] = "old" };
        await bench.OpenAsync();
        AtomicActionId action = bench.Begin();
        byte[] content = new byte[900_000];
        Array.Fill(content, (byte)'x');
        await bench.Do(action, "grows", new ReplaceFile(content));
        await bench.Do(action, "made", new ReplaceFile(content));
        Assert.Equal(AnswerKind.Ready, bench.Prepare(action).Kind);
        disk.Fill();

        Assert.Equal(BranchAnswer.Committed, bench.Commit(action));
        Assert.Equal((900_000, 900_000), (bench["grows"].Length, bench["made"].Length));
    }

    [Fact]
    public async Task A_full_disk_ends_all_prepared_branches_and_the_journal_is_used_again_after_it()
    {
        using SmallDisk disk = SmallDisk.Mount();
        using Workbench bench = new(disk.Folder);
        string[] names = [.. Enumerable.Range(0, 40).Select(i => $"f{i}")];
        Array.ForEach(names, name => bench[name] = new string('o', 30_000));
        await bench.OpenAsync();
        List<AtomicActionId> prepared = [];
        disk.Fill();

        foreach (string name in names)
        {
            AtomicActionId action = bench.Begin();
            await bench.Replace(action, name, new string('n', 30_000));
            if (bench.Prepare(action).Refusal is { } refusal)
            {
                Assert.Contains("space", refusal.Text, StringComparison.OrdinalIgnoreCase);
                break;
            }

            prepared.Add(action);
        }

        Assert.InRange(prepared.Count, 2, names.Length - 1);
        Assert.Equal(BranchAnswer.RolledBack, bench.Rollback(prepared[0]));
        Assert.All(prepared[1..], action => Assert.Equal(BranchAnswer.Committed, bench.Commit(action)));
        Assert.Equal(prepared.Count - 1, names.Count(name => bench[name][^1] == 'n'));
        int committed = 0;
        while (await ReplaceAsync(bench, ++committed) is null)
        {
            Assert.InRange(committed, 0, 100);
        }

        File.Delete(Path.Combine(disk.Folder, "rest"));
        await Until.TrueAsync(
            async () =>
            {
                long folders = bench.Store.Forces.Folders;
                return await ReplaceAsync(bench, ++committed) is null && bench.Store.Forces.Folders == folders;
            },
            "an image goes to the journal again");
        Assert.Empty(bench.Failures);
    }

    private static async Task<Refusal?> ReplaceAsync(Workbench bench, int number)
    {
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "f0", $"{number}".PadRight(30_000));
        Refusal? refusal = bench.Prepare(action).Refusal;
        Assert.True(refusal is not null || bench.Commit(action) == BranchAnswer.Committed);
        return refusal;
    }
}
