using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>
/// Files that are closed at a checkpoint are as they were at it, whichever one a program goes on from. The programs
/// change them in every way that has a name, and compare them with their memory: Artemis.Programs/files.c and
/// folders.c.
/// </summary>
[Trait("Category", "Long")]
public sealed class ClosedFilesTests
{
    private const int Steps = 1500;

    /// <summary>In another file system what loses its name is copied, and its number is soon another file's.</summary>
    [Theory]
    [InlineData("files", false)]
    [InlineData("folders", true)]
    public Task They_go_back_to_any_checkpoint(string changes, bool inMemory) => Trial.RunAsync(
        (_, times) => CProgramTests.CommandOf(changes, Steps * times),
        async (program, work) =>
        {
            Random random = TestSeed.Random(Steps);
            foreach (int back in new[] { 2, 0, 3, 1 })
            {
                for (int checkpoint = 0; checkpoint < 4; checkpoint++)
                {
                    await work.PartAsync(random, 0.02, 0.05);
                    await program.TakeAsync();
                }

                await work.PartAsync(random, 0.02, 0.05);
                await program.KillAsync();
                await program.RestartAsync(at: program.Report.Checkpoints[^(1 + back)].Number);
            }
        },
        inMemory: inMemory);

    [Theory]
    [InlineData("files", true)]
    [InlineData("folders", false)]
    public Task So_do_the_other_combinations(string changes, bool inMemory) =>
        They_go_back_to_any_checkpoint(changes, inMemory);
}
