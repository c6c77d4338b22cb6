using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>
/// A file that is too large to be read while its program stands: whatever way it is changed, a restart brings it back
/// as it was at the checkpoint.
/// </summary>
[Trait("Category", "Long")]
public sealed class LargeFileTests
{
    private const int Steps = 1500;

    /// <param name="inMemory">On tmpfs, which does not date all that is written to a file.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public Task It_comes_back_whatever_way_it_is_changed(bool inMemory)
    {
        Random random = TestSeed.Random(1);
        return Trial.RunAsync(
            (_, times) => CProgramTests.CommandOf("ways", Steps * times),
            async (program, work) =>
            {
                for (int life = 0; life < 3; life++)
                {
                    for (int checkpoint = 0; checkpoint < 4; checkpoint++)
                    {
                        await work.PartAsync(random, 0.01, 0.05);
                        await program.TakeAsync();
                    }

                    await work.PartAsync(random, 0.01, 0.05);
                    await program.KillAsync();
                    await program.RestartAsync();
                }
            },
            inMemory: inMemory);
    }
}
