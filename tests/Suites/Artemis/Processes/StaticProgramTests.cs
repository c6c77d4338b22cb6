using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>The programs of <see cref="CProgramTests"/>, linked statically. No hook sees their calls.</summary>
[Trait("Category", "Long")]
public sealed class StaticProgramTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData("files", 600)]
    [InlineData("waits", 2)]
    public Task It_ends_as_if_nothing_had_happened(string name, int steps) =>
        CProgramTests.KillTwiceAsync(name + "-static", steps, output);

    [Theory]
    [InlineData("folders", 1500)]
    [InlineData("masks", 100)]
    [InlineData("threads", 300)]
    [InlineData("signals", 60)]
    [InlineData("close_all", 200)]
    [InlineData("births", 60)]
    [InlineData("memory", 200)]
    [InlineData("altstack", 300)]
    public Task So_do_the_others(string name, int steps) => It_ends_as_if_nothing_had_happened(name, steps);

    /// <summary>Go does that since 1.25.</summary>
    [Fact]
    [Needs("root")]
    public async Task It_restarts_without_the_control_group_whose_limit_it_keeps_open()
    {
        using Work work = new();
        await using Jacketed program = await Jacketed.ServeAsync(work.Folder);
        const string limit = "/sys/fs/cgroup/cpu.gone";
        program.Wrapper =
            ["unshare", "-m", "sh", "-c", $"mount -t tmpfs none /sys/fs/cgroup && : >{limit} && exec \"$@\"", "sh"];
        string waits = Path.Combine(AppContext.BaseDirectory, "programs", "unjacketed");
        program.Launch($"-- sh -c 'exec \"{waits}\" go 5<{limit}' > output");
        await program.ArrivedAsync();
        await Until.TrueAsync(() => work.Said().Length > 0, "the program runs");
        await program.TakeAsync();
        await program.KillAsync();

        program.Wrapper = [];
        await program.RestartAsync();

        work.Write("go", "");
        Assert.Equal(0, await program.EndAsync());
    }

    [Fact]
    public async Task A_sandbox_of_its_own_is_not_taken_for_the_filter_of_the_jacket()
    {
        using Work work = new();
        string filtered = Path.Combine(AppContext.BaseDirectory, "programs", "filtered-static");
        await using Jacketed program = await Jacketed.StartAsync(
            work.Folder, $"-- '{filtered}' fail 999 0 sh -c 'echo up; exec sleep 600' > output");
        await Until.TrueAsync(() => work.Said() == "up\n", "the program runs");

        Assert.Contains("installed a sandbox", $"{await program.CheckpointAsync()}", StringComparison.Ordinal);
    }
}
