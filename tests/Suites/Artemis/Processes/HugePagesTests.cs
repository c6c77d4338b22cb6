using System.Globalization;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>
/// A restart makes memory of huge pages where it will fill all of it: the kernel is asked once for 512 pages.
/// </summary>
[Trait("Category", "Long")]
public sealed class HugePagesTests(ITestOutputHelper output)
{
    [Fact]
    public Task A_restart_fills_huge_pages_and_what_is_written_then_is_saved_by_the_small_page() => Trial.RunAsync(
        (_, times) => CProgramTests.CommandOf("wide", 500 * times),
        async (program, work) =>
        {
            await Until.TrueAsync(() => work.Said() == "filled\n", "the program has filled its memory");
            await program.TakeAsync();
            await program.KillAsync();
            await program.RestartAsync();
            long hugeKiB = HugeKiB(program.Pid);
            await program.TakeAsync();
            CheckpointFigures[] figures = [.. program.Report.Checkpoints.Select(c => c.Figures)];
            output.WriteLine(
                $"{hugeKiB} KiB in huge pages; {figures[0].DirtyPages} pages, then {figures[^1].DirtyPages}");
            Assert.True(hugeKiB > 0 || !AreAllowed(), "no huge page was made");
            Assert.True(
                figures[^1].DirtyPages < figures[0].DirtyPages / 4, $"{figures[^1].DirtyPages} pages were handed over");
        });

    private static bool AreAllowed() => !File.ReadAllText("/sys/kernel/mm/transparent_hugepage/enabled")
        .Contains("[never]", StringComparison.Ordinal);

    private static long HugeKiB(int pid) => File.ReadLines($"/proc/{pid}/smaps")
        .Where(line => line.StartsWith("AnonHugePages:", StringComparison.Ordinal))
        .Sum(line => long.Parse(line.Split(' ')[^2], CultureInfo.InvariantCulture));
}
