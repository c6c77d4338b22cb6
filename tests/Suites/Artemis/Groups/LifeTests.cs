using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.Client;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>Processes, servers and machines come and go: the group lasts until its last process ends.</summary>
[Trait("Category", "Integration")]
public sealed class LifeTests
{
    private const string Waits = "until [ -e go ]; do sleep 0.05; done";

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_daemon_is_kept_when_the_command_has_ended()
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(work, $"setsid sh -c '{Waits}; echo done' & exit 5");
        await Until.TrueAsync(() => program.Folder.First is null, "the command has ended");

        await program.TakeAsync();
        await program.KillAsync();
        await program.RestartAsync();

        work.Write("go", "");
        Assert.Equal((5, "done\n"), (await program.EndAsync(), work.Said()));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_daemon_is_asked_to_end_through_the_process_that_stands_for_it()
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(
            work, $"setsid sh -c 'trap \"echo asked; exit\" TERM; echo up; {Waits}' 2> /dev/null &");
        await Until.TrueAsync(() => program.Folder.First is null && work.Said() == "up\n", "the daemon is left");

        _ = Signals.Send(program.Pid, Signals.Terminate);

        Assert.Equal((0, "up\nasked\n"), (await program.EndAsync(), work.Said()));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_child_that_is_killed_is_its_parents_affair()
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(
            work, $"exec 2> /dev/null; sleep 600 & echo up; wait $!; echo $?; {Waits}");
        await SaidAsync(work, "up\n");
        await program.TakeAsync();

        _ = Signals.Send(ProcessTree.Below(program.Pid).Single(), Signals.Kill);

        await SaidAsync(work, "up\n137\n");
        await program.KillAsync();
        await program.RestartAsync();
        Assert.Equal("up\n", work.Said());
        Assert.Single(ProcessTree.Below(program.Pid));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_child_without_a_jacket_is_named_and_left_alone()
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(
            work, $"CCR_ARTEMIS_ALLOW=untracked {Rounds.Named("unjacketed")} leave; {Waits}");
        await SaidAsync(work, "no jacket here\n");

        CcrOutcome outcome = await program.CheckpointAsync();

        Assert.Matches(@"Process \d+ \(unjacketed\): It runs without the jacket", outcome.ToString());
        work.Write("leave", "");
        await SaidAsync(work, "no jacket here\nto the end\n");
        await program.TakeAsync();
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_restart_says_that_a_child_without_a_jacket_may_have_changed_files()
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(
            work,
            $"{Waits}; env CCR_ARTEMIS_ALLOW=untracked PATH=/nowhere:{Rounds.Named("")} unjacketed go; sleep 600");
        await program.TakeAsync();
        await program.KillAsync();
        await program.RestartAsync();
        Assert.DoesNotContain(
            program.Log, line => line.Contains("could not be recorded", StringComparison.Ordinal));
        work.Write("go", "");
        await SaidAsync(work, "no jacket here\nto the end\n");

        await program.KillAsync();
        await Assert.ThrowsAsync<CheckpointFailedException>(() => program.RestartAsync());
        program.AcceptsLoss = true;
        await program.RestartAsync();

        Assert.Contains(program.Log, line => line.Contains("a child without the jacket", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_checkpoint_restarts_though_the_program_has_become_another_one_since()
    {
        using Work work = new();
        await using Jacketed program = await StartAsync(
            work, "echo up; until [ -e next ]; do :; done; exec perl -e '$| = 1; print qq(perl\\n); sleep'");
        await SaidAsync(work, "up\n");
        await program.TakeAsync();
        work.Write("next", "");
        await SaidAsync(work, "up\nperl\n");

        await program.KillAsync();
        await program.RestartAsync();

        await SaidAsync(work, "up\nperl\n");
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Another_server_finds_all_processes_and_later_cuts_hold_only_what_changed()
    {
        using Work work = new();
        await using Jacketed program = await Jacketed.StartAsync(work.Folder, "-- " + Rounds.CommandOf("ring"));
        await Rounds.GoOnAsync(work);
        await program.TakeAsync();
        long all = program.Report.Checkpoints[^1].Figures.DirtyPages;

        await program.ServeAnewAsync();
        await program.TakeAsync();
        await program.KillAsync();
        await program.RestartAsync();
        await program.TakeAsync();

        Assert.InRange(program.Report.Checkpoints[^1].Figures.DirtyPages, 1, all / 2);
        await Rounds.EndWellAsync(work, program.EndAsync);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_processor_with_fewer_registers_is_refused_before_anything_is_touched()
    {
        using Work work = new();
        await using Jacketed program = await Jacketed.StartAsync(work.Folder, "-- " + Rounds.CommandOf("ring"));
        await program.TakeAsync();
        await Rounds.GoOnAsync(work);
        await program.KillAsync();
        string said = work.Said();

        CheckpointFailedException refused =
            await Assert.ThrowsAsync<CheckpointFailedException>(() => program.RestartAsync(processor: 0b11));

        Assert.Contains("on a CPU with AVX", refused.Message, StringComparison.Ordinal);
        Assert.Equal(said, work.Said());
    }

    [Fact]
    public async Task The_backup_takes_the_whole_group_over()
    {
        using Work work = new();
        await using Machine here = new("m0", work.Folder);
        await using Machine backup = new("m1", work.Folder);
        await here.StartAsync(null);
        await backup.StartAsync(here);
        string off = Path.Combine(work.Folder, "off");
        await backup.KeepBackupAsync("--take-over", "2s", "--fence", $"test -e {off}");
        await here.RunAsync(Rounds.CommandOf("pipeline"), backup);
        await Until.TrueAsync(
            () => GroupReport.Read(backup.Group).Checkpoints.Any(c => c is { IsNext: true, Figures.Threads: > 2 }),
            "the backup has a committed cut", limitMs: 90_000);

        await here.LoseAsync();
        File.Delete(Path.Combine(work.Folder, Jacketed.Output));
        work.Write("off", "");

        await backup.HasTakenOverAsync();
        await Rounds.EndWellAsync(work, backup.EndAsync);
    }

    private static Task<Jacketed> StartAsync(Work work, string script)
    {
        work.Write("script", script);
        return Jacketed.StartAsync(work.Folder, "-- bash script > output 2>&1");
    }

    private static Task SaidAsync(Work work, string text) =>
        Until.TrueAsync(() => work.Said() == text, $"the program says: {text}");
}
