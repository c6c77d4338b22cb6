using Ccr.Artemis.Processes.Support;
using Xunit.Abstractions;

namespace Ccr.Artemis.Processes;

/// <summary>
/// On a kernel that has soft-dirty bits alone increments are increments all the same; on one that has neither, each
/// checkpoint holds every page. A program finds its memory as it left it on both.
/// </summary>
public sealed class OlderKernelTests(ITestOutputHelper output)
{
    [Fact]
    public Task A_program_that_has_gone_on_under_another_kernel_goes_on_there_again() =>
        CProgramTests.KillTwiceAsync("timers", 80, output, "moved");

    [Theory]
    [InlineData("older", true)]
    [InlineData("oldest", false)]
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
