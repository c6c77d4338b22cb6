using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>One node is upgraded, and the other still runs the programs of the last release.</summary>
[Trait("Category", "Release")]
public sealed class ReleaseTests
{
    private const string Warning = "ccrctl: The backup needs an upgrade: m1 has an earlier release";

    [Fact]
    public async Task A_new_backup_takes_over_from_an_old_primary()
    {
        using Stepping stepping = await Stepping.PrepareAsync();
        await using Machine here = new("m0", stepping.Work.Folder) { IsOld = true };
        await using Machine backup = new("m1", stepping.Work.Folder);
        await here.StartAsync(null);
        await backup.StartAsync(here);
        await backup.KeepBackupAsync("--take-over", "2s", "--fence", "true");
        await here.RunAsync(Stepping.Command, backup);
        await Eventually.HoldsAsync(() => backup.Newest > 2, "the backup has checkpoints", seconds: 60);

        await here.LoseAsync();
        stepping.LoseFiles();

        await EndsWellAsync(backup, stepping);
    }

    [Fact]
    public async Task An_old_backup_is_told_of_and_goes_on_with_what_it_has_kept_once_it_is_upgraded()
    {
        using Stepping stepping = await Stepping.PrepareAsync();
        await using Machine here = new("m0", stepping.Work.Folder);
        await using Machine backup = new("m1", stepping.Work.Folder) { IsOld = true };
        await here.StartAsync(null);
        await backup.StartAsync(here);
        await backup.KeepBackupAsync();
        await here.RunAsync(Stepping.Command, backup);
        await Eventually.HoldsAsync(() => backup.Newest > 2, "the backup has checkpoints", seconds: 60);
        Assert.Contains(Warning, here.Said, StringComparison.Ordinal);

        await here.LoseAsync();
        stepping.LoseFiles();
        await backup.UpgradeAsync();
        backup.Begin("restart", "p");

        await EndsWellAsync(backup, stepping);
    }

    [Fact]
    public async Task Several_processes_get_their_checkpoints_when_the_backup_is_upgraded()
    {
        using Stepping stepping = await Stepping.PrepareAsync();
        await using Machine here = new("m0", stepping.Work.Folder);
        await using Machine backup = new("m1", stepping.Work.Folder) { IsOld = true };
        await here.StartAsync(null);
        await backup.StartAsync(here);
        await backup.KeepBackupAsync();
        await here.RunAsync($"sh -c '{Stepping.Command}; exit $?' > /dev/null 2>&1", backup);
        await Eventually.HoldsAsync(() => here.Said.Contains(Warning, StringComparison.Ordinal), "it is told", 60);
        Assert.Equal(0, here.Newest);

        await backup.UpgradeAsync(here);
        await backup.KeepBackupAsync("--take-over", "2s", "--fence", "true");
        await Eventually.HoldsAsync(() => backup.Newest > 0, "the backup has a checkpoint", seconds: 60);
        await here.LoseAsync();
        stepping.LoseFiles();

        await EndsWellAsync(backup, stepping);
    }

    private static async Task EndsWellAsync(Machine backup, Stepping stepping)
    {
        await backup.HasTakenOverAsync();
        stepping.Hurry();
        int code = await backup.EndAsync();
        Assert.True(code == 0, $"ended with {code}. {backup.Said}");
        stepping.IsAsUninterrupted();
    }
}
