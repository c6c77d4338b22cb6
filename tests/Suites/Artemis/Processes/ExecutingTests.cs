using Ccr.Artemis.Processes.Support;
using Ccr.Client;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>
/// A program that executes another one has no handler of the jacket's signal until the next one has its own. Nobody's
/// wish for a checkpoint may end it there.
/// </summary>
[Trait("Category", "Long")]
public sealed class ExecutingTests
{
    private const int Wishes = 4;

    [Fact]
    public async Task A_checkpoint_may_be_asked_for_while_it_executes()
    {
        using Work work = new();
        await using Jacketed program = await Jacketed.StartAsync(
            work.Folder, $"-- '{Named("executes")}' enough > output 2>&1");
        for (int asked = 0; asked < Wishes; asked++)
        {
            await program.CheckpointAsync(); // taken or refused, as it may be
            Assert.True(program.IsAlive, $"it ended at wish {asked}: {work.Said()}");
        }

        await File.WriteAllTextAsync(Path.Combine(work.Folder, "enough"), "");
        Assert.Equal((0, "executed to the end\n"), (await program.EndAsync(), work.Said()));
    }

    [Fact]
    public async Task One_that_cannot_wear_a_jacket_is_left_alone()
    {
        using Work work = new();
        await using Jacketed program = await Jacketed.StartAsync(
            work.Folder, $"-- /bin/bash -c 'CCR_ARTEMIS_ALLOW=untracked exec \"{Named("unjacketed")}\" go' > output");
        await Until.TrueAsync(() => work.Said() == "no jacket here\n", "the other program runs");

        CcrOutcome outcome = await program.CheckpointAsync();

        Assert.False(outcome.IsCommitted);
        Assert.Contains("cannot load the jacket", outcome.ToString(), StringComparison.Ordinal);
        await File.WriteAllTextAsync(Path.Combine(work.Folder, "go"), "");
        Assert.Equal((0, "no jacket here\nto the end\n"), (await program.EndAsync(), work.Said()));
    }

    private static string Named(string program) => Path.Combine(AppContext.BaseDirectory, "programs", program);
}
