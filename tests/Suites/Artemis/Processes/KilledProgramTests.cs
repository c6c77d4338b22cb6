using Ccr.Artemis.Processes.Support;
using Ccr.Client;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>
/// A program is killed at each step of its conversation with the checkpoint server, in the middle of frames too, and
/// at the steps of commitment that it has no part in; after each it goes on from the checkpoint that was decided, and
/// at the end it has done what it does uninterrupted.
/// </summary>
[Trait("Category", "Long")]
public sealed class KilledProgramTests(ITestOutputHelper output)
{
    private const int StepsOfStart = 4;       // HELLO, WELCOME: head and body
    private const int StepsOfCheckpoint = 8;  // PREPARE, STOPPED, TENTATIVE, RESUME
    private const int StepsOfRestart = 6;     // HELLO, RESTORE, RESTORED

    [Fact]
    public async Task At_each_step_of_the_conversation()
    {
        using Stepping stepping = await Stepping.PrepareAsync();
        await using Jacketed program = await Jacketed.ServeAsync(stepping.Work.Folder, "kills");
        await using SecondBranch second = new();
        KillWord kill = new(program.Folder);
        await second.MeetAsync(program.Folder);

        List<string> steps = [];
        for (int k = 1; k <= StepsOfStart; k++)
        {
            kill.Set(k);
            program.Launch("-- " + Stepping.Command);
            Assert.Equal(137, await program.EndAsync());
            steps.Add(kill.Step);
        }

        // Until the server reads the end of the killed program's connection, that program counts as arrived.
        kill.Set(0);
        await Until.TrueAsync(() => program.Folder.Member is null, "the killed program is gone");
        program.Launch("-- " + Stepping.Command);
        await Until.TrueAsync(() => program.Folder.Member is not null, "the new program has connected");
        await program.ArrivedAsync();
        await CheckpointAsync(program, second, committed: true);
        for (int k = 1; k <= StepsOfCheckpoint; k++)
        {
            await GoesOnAsync(program, stepping);
            kill.Set(k);
            await CheckpointAsync(program, second);
            Assert.Equal(137, await program.EndAsync());
            steps.Add(kill.Step);
            kill.Set(0);
            await RestartAsync(program, second);
        }

        for (int k = 1; k <= StepsOfRestart; k++)
        {
            await GoesOnAsync(program, stepping);
            await CheckpointAsync(program, second, committed: true);
            await program.KillAsync();
            kill.Set(k);
            await Assert.ThrowsAsync<CheckpointFailedException>(() => program.RestartAsync());
            Assert.Equal(137, await program.EndAsync());
            steps.Add(kill.Step);
            kill.Set(0);
            await RestartAsync(program, second);
        }

        await NoStepIsLeftAsync(program, kill, second);
        stepping.Hurry();
        Assert.Equal(0, await program.EndAsync());
        stepping.IsAsUninterrupted();
        Assert.Equal(StepsOfStart + StepsOfCheckpoint + StepsOfRestart, steps.Count);
        output.WriteLine($"{steps.Count} kills: {string.Join("; ", steps)}");
    }

    [Theory]
    [InlineData("prepare")]
    [InlineData("commit")]
    public async Task When_the_other_branch_is_asked_to(string step)
    {
        using Stepping stepping = await Stepping.PrepareAsync();
        await using Jacketed program = await Jacketed.StartAsync(
            stepping.Work.Folder, "-- " + Stepping.Command);
        await using SecondBranch second = new();
        await second.MeetAsync(program.Folder);
        await CheckpointAsync(program, second, committed: true);
        await GoesOnAsync(program, stepping);
        second.Asked = asked =>
        {
            if (asked == step && program.Folder.Member is { } pid)
            {
                _ = Signals.Send(pid, Signals.Kill);
            }
        };
        await CheckpointAsync(program, second);
        Assert.Equal(137, await program.EndAsync());
        second.Asked = static _ => { };
        await RestartAsync(program, second);
        stepping.Hurry();
        Assert.Equal(0, await program.EndAsync());
        stepping.IsAsUninterrupted();
    }

    /// <summary>
    /// A checkpoint in an action with the second branch: it is the one to restart from if, and only if, that is the
    /// decision.
    /// </summary>
    private static async Task CheckpointAsync(Jacketed program, SecondBranch second, bool? committed = null)
    {
        long before = Next(program);
        await using CcrClient client = await CcrClient.ConnectAsync(program.Folder.ManagerSocket);
        await using AtomicAction action =
            await client.TransOpenAsync([program.ServerName, SecondBranch.Name(program.Folder)]);
        CcrOutcome outcome = await action.TransCloseAsync();

        Assert.Equal(committed ?? outcome.IsCommitted, outcome.IsCommitted);
        Assert.Equal(outcome.IsCommitted, second.HasCommitted(action.Id));
        Assert.Equal(0, second.InDoubt);
        CheckpointReport[] ofAction =
            [.. program.Report.Checkpoints.Where(c => c.Action == action.Id.ToString())];
        Assert.DoesNotContain(program.Report.Checkpoints, c => c.Status == CheckpointStatus.Ready);
        if (outcome.IsCommitted)
        {
            Assert.Equal(CheckpointStatus.Committed, Assert.Single(ofAction).Status);
            Assert.Equal(ofAction[0].Number, Next(program));
        }
        else
        {
            Assert.DoesNotContain(ofAction, c => c.Status == CheckpointStatus.Committed);
            Assert.Equal(before, Next(program));
        }
    }

    /// <summary>The one checkpoint that a restart would take; 0: none.</summary>
    private static long Next(Jacketed program) =>
        program.Report.Checkpoints.SingleOrDefault(c => c.IsNext)?.Number ?? 0;

    private static async Task RestartAsync(Jacketed program, SecondBranch second)
    {
        long next = Next(program);
        RestartReport report = await program.RestartAsync();
        Assert.Equal(next, report.Number);
        await second.MeetAsync(program.Folder);
    }

    private static async Task GoesOnAsync(Jacketed program, Stepping stepping)
    {
        int told = stepping.Told;
        await Until.TrueAsync(() => stepping.Told > told + 1 || !program.IsAlive, "it goes on");
        Assert.True(program.IsAlive, "the program has ended too early for this test");
    }

    /// <summary>The counts of steps are those that there are.</summary>
    private static async Task NoStepIsLeftAsync(Jacketed program, KillWord kill, SecondBranch second)
    {
        kill.Set(StepsOfCheckpoint + 1);
        await CheckpointAsync(program, second, committed: true);
        Assert.False(kill.HasCome);
        kill.Set(0);
    }
}
