using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Groups;

/// <summary>Several processes are cut and killed at random times, and go on as if they had not been.</summary>
[Trait("Category", "Long")]
public sealed class RoundsTests
{
    [Theory]
    [InlineData("ring")]
    [InlineData("pipeline")]
    [InlineData("jobs")]
    [InlineData("files")]
    [InlineData("make")]
    [InlineData("pool")]
    public async Task No_round_is_lost_or_done_twice(string kind)
    {
        Random random = TestSeed.Random(kind.Length);
        using Work work = new();
        await using Jacketed program = await Jacketed.StartAsync(work.Folder, "-- " + Rounds.CommandOf(kind));
        await Rounds.GoOnAsync(work);
        for (int kill = 0; kill < Rounds.Kills; kill++)
        {
            for (int cut = 0; cut < 3; cut++)
            {
                await Task.Delay(random.Next(50));
                await program.TakeAsync();
            }

            await Rounds.GoOnAsync(work);
            await (kill % 2 == 0
                ? Task.WhenAll(CutSoonAsync(program, random.Next(50)), Rounds.KillAtOnceAsync(program.Folder, random))
                : Rounds.KillOneByOneAsync(program.Folder, random));
            await program.EndAsync();
            await program.RestartAsync();
        }

        await Rounds.EndWellAsync(work, program.EndAsync);
    }

    [Fact]
    public Task Children_of_every_kind_notice_nothing() => Trial.RunAsync(
        (_, times) => $"{Rounds.Named("fork_exec")} {80 * times} > output 2>&1",
        async (program, work) =>
        {
            Random random = TestSeed.Random(1);
            for (int kill = 0; kill < 4; kill++)
            {
                await work.PartAsync(random, 0.05, 0.15);
                await program.TakeAsync();
                await work.PartAsync(random, 0.05, 0.15);
                await program.KillAsync();
                await program.RestartAsync();
            }
        });

    /// <summary>Whatever becomes of it: the kill may come before, meanwhile, or after.</summary>
    private static async Task CutSoonAsync(Jacketed program, int afterMs)
    {
        await Task.Delay(afterMs);
        await program.CheckpointAsync();
    }
}
