using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Storage.Tests.Files;

/// <summary>A move takes effect wholly or not at all, and never costs the file.</summary>
public sealed class MoveTests
{
    private static readonly Dictionary<string, string>
        Before = new() { ["log"] = "0", ["log.1"] = "1", ["log.2"] = "2", ["x"] = "x", ["y"] = "y" },
        After = new() { ["log"] = "", ["log.1"] = "0", ["log.2"] = "1", ["x"] = "y", ["y"] = "x", ["d/made"] = "m" };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rotation_and_a_swap_commit_or_leave_no_trace(bool commits)
    {
        using Workbench bench = await OpenAsync();
        AtomicActionId action = await RotateAsync(bench);

        Assert.Equal(("0", "y"), (await bench.Read(action, "log.1"), await bench.Read(action, "x")));
        Assert.Equal(BranchAnswer.Ready, bench.Prepare(action));
        Assert.Equal("", (commits ? bench.Commit(action) : bench.Rollback(action)).Text);
        Assert.Equal(commits ? After : Before, CrashScenario.Files(bench.Root));
        Assert.Equal((0, 0), (bench.Store.LockedFiles, bench.Store.OctetsHeld));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task A_kill_at_any_step_is_recovered(bool isOnePhase, bool canRename)
    {
        BranchAnswer? answer = null;
        for (int step = isOnePhase ? 1 : 0; answer is null; step++)
        {
            using Workbench bench = await OpenAsync(canRename);
            AtomicActionId action = await RotateAsync(bench);
            Assert.True(isOnePhase || bench.Prepare(action) == BranchAnswer.Ready);
            int left = step;
            answer = bench.KillAt(_ => left-- == 0, Commit);

            await bench.ReopenAsync();

            Assert.Equal(BranchAnswer.Committed, Commit());
            Assert.Equal(After, CrashScenario.Files(bench.Root));

            BranchAnswer Commit() => isOnePhase ? bench.CommitOnePhase(action) : bench.Commit(action);
        }
    }

    [Fact]
    public async Task A_file_stays_if_another_program_takes_its_new_path()
    {
        using Workbench bench = await OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Do(action, "x", new MoveFile("z"));
        bench.Prepare(action);
        bench["z"] = "theirs";

        Assert.Equal(DoneOutcome.Mix, bench.Commit(action).Outcome);
        Assert.Equal(("x", "theirs"), (bench["x"], bench["z"]));
    }

    [Fact]
    public async Task An_impossible_move_is_refused_and_the_transaction_goes_on()
    {
        using Workbench bench = await OpenAsync();
        AtomicActionId action = bench.Begin();
        await bench.Do(action, "log", new AppendFile("+"u8.ToArray()));
        await bench.Do(action, "log.1", new MoveFile("z"));

        Assert.Contains("exists", (await bench.Refused(action, "x", new MoveFile("y"))).Text);
        Assert.Contains("exists", (await bench.Refused(action, "x", new MoveFile("x"))).Text);
        Assert.Contains("no file", (await bench.Refused(action, "none", new MoveFile("w"))).Text);
        Assert.Contains("two transactions", (await bench.Refused(action, "log", new MoveFile("w"))).Text);
        Assert.Contains("two transactions", (await bench.Refused(action, "z", new AppendFile(new byte[1]))).Text);
        Assert.Equal(RefusalCode.NotPermitted, (await bench.Refused(action, "x", new MoveFile("../x"))).Code);
        await bench.Do(action, "z", new MoveFile("log.1"));
        Assert.Equal(BranchAnswer.Committed, bench.CommitOnePhase(action));
        Assert.Equal(new Dictionary<string, string>(Before) { ["log"] = "0+" }, CrashScenario.Files(bench.Root));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Calls_for_both_paths_keep_their_order()
    {
        await using FileNode node = await FileNode.StartAsync("tokyo");
        await using CcrClient client = await node.ConnectAsync();
        await using CcrFiles files = new();
        File.WriteAllText(Path.Combine(node.Root, "a"), "old");

        await client.RunAsync([node.Server], (action, cancel) => Task.WhenAll(
            files.ReplaceAsync(action, node.Server, "b", new byte[3 << 20], cancel),
            files.DeleteAsync(action, node.Server, "b", cancel),
            files.MoveAsync(action, node.Server, "a", "b", cancel),
            files.ReplaceTextAsync(action, node.Server, "a", "new", cancel)));

        Assert.Equal(("new", "old"), (node["a"], node["b"]));
    }

    private static async Task<AtomicActionId> RotateAsync(Workbench bench)
    {
        AtomicActionId action = bench.Begin();
        await bench.Do(action, "log.2", new DeleteFile());
        await bench.Replace(action, "draft", "m");
        foreach (string move in (string[])["log.1 log.2", "log log.1", "x t", "y x", "t y", "draft d/made"])
        {
            await bench.Do(action, move.Split(' ')[0], new MoveFile(move.Split(' ')[1]));
        }

        await bench.Replace(action, "log", "");
        return action;
    }

    private static Task<Workbench> OpenAsync(bool canRename = true)
    {
        Workbench bench = new() { CanRename = canRename };
        Before.ToList().ForEach(file => bench[file.Key] = file.Value);
        return bench.OpenAsync();
    }
}
