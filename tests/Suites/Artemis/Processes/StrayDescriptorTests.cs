using Ccr.Artemis.Processes.Support;
using Ccr.Client;

namespace Ccr.Artemis.Processes;

/// <summary>
/// A program may be handed the open name of a thread of whoever starts it: the C library opens that without
/// O_CLOEXEC. It must come back although that thread is gone.
/// </summary>
[Trait("Category", "Long")]
public sealed class StrayDescriptorTests
{
    private const string Waits = "perl -e 'select undef, undef, undef, 0.02 until -e \"go\"' > output 2>&1";

    [Fact]
    public async Task The_name_of_another_programs_thread_does_not_keep_it_from_its_restart()
    {
        using Work work = new();
        using TestProcess other = new TestCommand("sleep", "1000") { Pipes = Pipes.None }.Start();
        await using Jacketed program = await Jacketed.StartAsync(
            work.Folder, $"-- {Waits} 9</proc/{other.Id}/task/{other.Id}/comm 8</proc/{other.Id}/statm");
        await program.TakeAsync();
        await other.KillAsync();
        await program.KillAsync();
        await program.RestartAsync();

        work.Write("go", "");
        Assert.Equal(0, await program.EndAsync());
    }

    /// <summary>What was handed on by intention is no mistake to close: it is refused while the program runs.</summary>
    [Fact]
    public async Task Another_file_of_another_process_is_refused_before_a_checkpoint()
    {
        using Work work = new();
        using TestProcess other = new TestCommand("sleep", "1000") { Pipes = Pipes.None }.Start();
        await using Jacketed program = await Jacketed.StartAsync(
            work.Folder, $"-- {Waits} 9</proc/{other.Id}/status");
        CcrOutcome outcome = await program.CheckpointAsync();
        await other.KillAsync();

        Assert.Contains($"/proc/{other.Id}/status", outcome.Refusal!.Text, StringComparison.Ordinal);
        work.Write("go", "");
        Assert.Equal(0, await program.EndAsync());
    }
}
