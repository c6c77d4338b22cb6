using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Files.Store;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Resources.Files.Tests;

/// <summary>How much the Server holds, whatever the files hold; and what it says when its memory ends.</summary>
public sealed class MemoryTests
{
    [Fact]
    [Trait("Category", "Integration")]
    public async Task Files_larger_than_the_memory_are_cut_and_deleted()
    {
        using Workbench bench = new();
        MemoryScenario.LayOut(bench.Root);
        Assert.Equal("Ready\nCommitted\n", await RunAsync("cut", bench));
        Assert.All(Directory.GetFiles(bench.Root), path => Assert.Equal(1, new FileInfo(path).Length));
        Assert.Equal(MemoryScenario.Files - 1, Directory.GetFiles(bench.Root).Length);
    }

    [Fact]
    public async Task A_lack_of_memory_is_a_refusal_and_passes()
    {
        using Workbench bench = new();
        MemoryScenario.LayOut(bench.Root);
        string[] said = (await RunAsync("fill", bench)).Split('\n');
        Assert.Contains("out of memory", said[0]);
        Assert.Equal(said[0], said[1]);
    }

    [Theory]
    [InlineData(nameof(FaultPoint.ImageWritten))]
    [InlineData(nameof(FaultPoint.SpaceReserved))]
    public async Task A_lack_of_memory_at_prepare_is_a_refusal(string point)
    {
        using Workbench bench = await Open();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", "1");
        bench.Fault = at => FailAt(at, point);
        Refusal refusal = bench.Prepare(action).Refusal!;
        Assert.Equal(RefusalCode.RetryLater, refusal.Code);
        Assert.Contains("out of memory", refusal.Text);
        Assert.Equal((0, 0), (bench.Store.LockedFiles, bench.Store.OctetsHeld));
    }

    [Fact]
    public async Task A_lack_of_memory_at_commit_is_unknown_until_the_next_start()
    {
        using Workbench bench = await Open();
        AtomicActionId action = bench.Begin();
        await bench.Replace(action, "a", "1");
        bench.Prepare(action);
        bench.Fault = at => FailAt(at, nameof(FaultPoint.HalfApplied));
        Assert.Equal(BranchAnswer.Silent, bench.Commit(action));
        Assert.Contains("out of memory", Assert.Single(bench.Failures));

        await bench.ReopenAsync();
        BranchAnswer held = bench.Commit(action);
        Assert.Equal(RefusalCode.RetryLater, held.Refusal?.Code);
        await bench.Replace(bench.Begin(), "b", "others go on");
        bench.Fault = _ => { };
        Assert.Equal(BranchAnswer.Committed, bench.Commit(action));
        Assert.Equal("1", bench["a"]);
    }

    [Fact]
    public async Task Requests_that_wait_for_a_lock_count_for_the_memory()
    {
        using Workbench bench = new() { ["a"] = "old" };
        await bench.OpenAsync(storeOctetsMax: 1_000);
        AtomicActionId holder = bench.Begin(), waiter = bench.Begin(), late = bench.Begin();
        await bench.Read(holder, "a", forUpdate: true);
        Task<FilesReply> waits = bench.Replace(waiter, "a", new string('x', 900));
        Assert.Equal(RefusalCode.RetryLater, (await bench.Refused(late, "b", new ReplaceFile(new byte[200]))).Code);

        bench.Rollback(holder);
        await waits;
        Assert.Equal(900, bench.Store.OctetsHeld);
    }

    private static void FailAt(FaultPoint at, string point)
    {
        if (at.ToString() == point)
        {
            throw new InsufficientMemoryException();
        }
    }

    private static async Task<Workbench> Open() => await new Workbench { ["a"] = "old", ["b"] = "old" }.OpenAsync();

    private static async Task<string> RunAsync(string scenario, Workbench bench)
    {
        using TestProcess child = OtherProcess.Start(MemoryScenario.HeapOctets, scenario, bench.Root, bench.State);
        return (await child.WaitAsync()).Output;
    }
}
