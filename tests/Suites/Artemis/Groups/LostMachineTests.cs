using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>
/// A program whose machine is lost, disk and all, goes on at the one that keeps its backup; then that one is lost too.
/// In the end it has done what it does without interruption.
/// </summary>
[Trait("Category", "Long")]
public sealed class LostMachineTests
{
    private const int LostDefault = 4;
    private const int Seed = 7;

    [Fact]
    public Task A_program_outlives_one_machine_after_the_other() =>
        Evidence.Evidence.OfAsync("artemis", "machines lost with their disks", LoseMachinesAsync);

    private static async Task LoseMachinesAsync(Evidence.Evidence evidence)
    {
        int lost = int.TryParse(Environment.GetEnvironmentVariable("CCR_ARTEMIS_MACHINES"), out int asked)
            ? asked
            : LostDefault;
        Random random = TestSeed.Random(Seed);
        using Stepping stepping = await Stepping.PrepareAsync();
        Machine here = new("m0", stepping.Work.Folder);
        Machine next = new("m1", stepping.Work.Folder);
        try
        {
            await here.StartAsync(null);
            await next.StartAsync(here);
            await next.KeepBackupAsync();
            await here.RunAsync(Stepping.Command, next);
            for (int i = 0; i < lost; i++)
            {
                await HasCommittedAsync(next);
                await Task.Delay(random.Next(1, 300));
                await here.LoseAsync();
                stepping.LoseFiles();

                here = next;
                next = new Machine($"m{i + 2}", stepping.Work.Folder);
                await next.StartAsync(here);
                await next.KeepBackupAsync();
                await here.TakeOverAsync(next);
                int told = stepping.Told;
                await Until.TrueAsync(() => stepping.Told > told, $"the program goes on. {here.Said}");
            }

            stepping.Hurry();
            int code = await here.EndAsync();
            Assert.True(code == 0, $"ended with {code}. {here.Said}");
            stepping.IsAsUninterrupted();
            evidence.Count("machines lost", lost);
        }
        finally
        {
            await here.DisposeAsync();
            await next.DisposeAsync();
        }
    }

    [Fact]
    public async Task The_backup_takes_over_by_itself_once_the_machine_is_surely_off()
    {
        using Stepping stepping = await Stepping.PrepareAsync();
        await using Machine here = new("m0", stepping.Work.Folder);
        await using Machine backup = new("m1", stepping.Work.Folder);
        await here.StartAsync(null);
        await backup.StartAsync(here);
        string asked = Path.Combine(stepping.Work.Folder, "fenced.again");
        await backup.KeepBackupAsync(
            "--take-over", "2s", "--fence", $"{stepping.Fence} && (test -e {asked} || ! touch {asked})");
        await here.RunAsync(Stepping.Command, backup);
        await HasCommittedAsync(backup);

        await here.LoseAsync();
        stepping.LoseFiles();
        await backup.HasTakenOverAsync(); // the first call of the fence has failed

        stepping.Hurry();
        int code = await backup.EndAsync();
        Assert.True(code == 0, $"ended with {code}. {backup.Said}");
        stepping.IsAsUninterrupted();
    }

    [Fact]
    public async Task What_was_promised_when_the_machine_was_lost_does_not_hold_up_the_next_one()
    {
        using Stepping stepping = await Stepping.PrepareAsync();
        await using Machine here = new("m0", stepping.Work.Folder);
        await using Machine backup = new("m1", stepping.Work.Folder);
        await here.StartAsync(null, failpoint: "before-force:log-commit@10"); // both have said Ready by then
        await backup.StartAsync(here);
        await backup.KeepBackupAsync("--take-over", "1s", "--fence", stepping.Fence);
        await here.RunAsync(Stepping.Command, backup);
        await HasCommittedAsync(backup);
        await here.StallAsync(until: () => backup.Said.Contains("fencing", StringComparison.Ordinal));
        await here.ManagerEndedAsync();
        await here.LoseAsync();
        stepping.LoseFiles();

        await backup.HasTakenOverAsync();

        Assert.Contains("it is rolled back", backup.Said, StringComparison.Ordinal);
        stepping.Hurry();
        int code = await backup.EndAsync();
        Assert.True(code == 0, $"ended with {code}. {backup.Said}");
        stepping.IsAsUninterrupted();
    }

    /// <summary>One that was taken since the backup began.</summary>
    private static Task HasCommittedAsync(Machine backup) => Until.TrueAsync(
        () => GroupReport.Read(backup.Group).Checkpoints.Any(c => c.Status == CheckpointStatus.Committed),
        $"{backup.Name} has a committed checkpoint", limitMs: 60_000);
}
