using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>
/// On a kernel that has soft-dirty bits alone increments are increments all the same; on one that has neither, each
/// checkpoint holds every page. A program finds its memory as it left it on both.
/// </summary>
[Trait("Category", "Long")]
public sealed class OlderKernelTests(ITestOutputHelper output)
{
    [Fact]
    public Task A_program_that_has_gone_on_under_another_kernel_goes_on_there_again() =>
        CProgramTests.KillTwiceAsync("timers", 80, output, "moved");

    /// <summary>
    /// The copy of another kernel's vDSO makes system calls. A program that polls the clock then spends much of its
    /// time there, and on some machines every signal finds it there.
    /// </summary>
    [Fact]
    public async Task A_thread_in_the_copy_of_another_kernels_vdso_does_not_delay_checkpoints()
    {
        const int Checkpoints = 30, StepsForAnHour = 180_000;
        using Work work = new();
        await using Jacketed program = await Jacketed.StartAsync(
            work.Folder, "-- " + CProgramTests.CommandOf("timers", StepsForAnHour), "moved");
        await Until.TrueAsync(() => work.Said().Length > 0, "the program polls the clock");
        await program.TakeAsync();
        await program.KillAsync();
        await program.RestartAsync();
        int before = program.Log.Count;

        for (int i = 0; i < Checkpoints; i++)
        {
            await program.TakeAsync();
        }

        Assert.DoesNotContain(program.Log.Skip(before), line => line.Contains("vDSO", StringComparison.Ordinal));
        await program.KillAsync();
        await program.RestartAsync();
        string said = work.Said();
        await Until.TrueAsync(() => work.Said() != said, "the program continues");
        Assert.DoesNotContain("WRONG", work.Said(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("oldest", false)]
    [InlineData("older", true)]
    public async Task Older_kernels_serve_too(string kernel, bool knowsChanges)
    {
        await CProgramTests.KillTwiceAsync("memory", 200, output, kernel);
        await CProgramTests.KillTwiceAsync("wide", 500, output, kernel, says: "filled\n", look: program =>
        {
            CheckpointFigures[] figures = [.. program.Report.Checkpoints.Select(c => c.Figures)];
            long allPages = figures[0].DirtyPages;
            Assert.All(figures.Skip(1), f => Assert.True(
                knowsChanges ? f.DirtyPages < allPages / 2 : f.DirtyPages > allPages / 2,
                $"of {allPages} pages {f.DirtyPages} were handed over"));
        });
    }
}
