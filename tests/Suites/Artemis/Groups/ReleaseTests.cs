using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>One node is upgraded, and the other still runs the programs of a release.</summary>
[Collection(nameof(Release))]
[Trait("Category", "Long")]
public sealed class ReleaseTests : IAsyncLifetime
{
    private const string Warning = "ccrctl: The backup needs an upgrade: m1 has an earlier release";
    private Stepping _stepping = null!;
    private Machine _here = null!;
    private Machine _backup = null!;

    private string[] TakesOver => ["--take-over", "2s", "--fence", _stepping.Fence];

    [Theory]
    [InlineData(Release.First)]
    public async Task A_new_backup_takes_over_from_an_old_primary(string commit)
    {
        await RunAsync(commit, old: _here, Stepping.Command, TakesOver);
        await Until.TrueAsync(() => _backup.Newest > 2, "the backup has checkpoints", limitMs: 60_000);

        await LoseAsync();

        await EndsWellAsync();
    }

    [Fact]
    public Task A_new_backup_takes_over_from_the_second_release() =>
        A_new_backup_takes_over_from_an_old_primary(Release.Second);

    [Fact]
    public async Task A_backup_of_the_second_release_takes_over_from_a_new_primary()
    {
        await RunAsync(Release.Second, old: _backup, Stepping.Command, TakesOver);
        await Until.TrueAsync(() => _backup.Newest > 2, "the backup has checkpoints", limitMs: 60_000);

        await LoseAsync();

        await EndsWellAsync();
    }

    [Fact]
    public async Task An_old_backup_takes_over_a_program_that_a_static_one_has_executed()
    {
        await RunAsync(Release.Third, old: _backup, $"{Rounds.Named("helper")} {Stepping.Command}", TakesOver);
        await Until.TrueAsync(() => _backup.Newest > 2, "the backup has checkpoints", limitMs: 60_000);

        await LoseAsync();

        await EndsWellAsync();
    }

    [Fact]
    public async Task An_old_backup_is_told_of_and_goes_on_with_what_it_has_kept_once_it_is_upgraded()
    {
        await RunAsync(Release.First, old: _backup, Stepping.Command);
        await Until.TrueAsync(() => _backup.Newest > 2, "the backup has checkpoints", limitMs: 60_000);
        Assert.Contains(Warning, _here.Said, StringComparison.Ordinal);

        await LoseAsync();
        await _backup.UpgradeAsync();
        _backup.Begin("restart", "p");

        await EndsWellAsync();
    }

    [Fact]
    public async Task Several_processes_get_their_checkpoints_when_the_backup_is_upgraded()
    {
        await RunAsync(Release.First, old: _backup, $"sh -c '{Stepping.Command}; exit $?' > /dev/null 2>&1");
        await Until.TrueAsync(() => _here.Said.Contains(Warning, StringComparison.Ordinal), "it is told", 60_000);
        Assert.Equal(0, _here.Newest);

        await _backup.UpgradeAsync(_here);
        await _backup.KeepBackupAsync(TakesOver);
        await Until.TrueAsync(() => _backup.Newest > 0, "the backup has a checkpoint", limitMs: 60_000);
        await LoseAsync();

        await EndsWellAsync();
    }

    public async Task InitializeAsync()
    {
        _stepping = await Stepping.PrepareAsync();
        (_here, _backup) = (new("m0", _stepping.Work.Folder), new("m1", _stepping.Work.Folder));
    }

    public async Task DisposeAsync()
    {
        await _backup.DisposeAsync();
        await _here.DisposeAsync();
        _stepping.Dispose();
    }

    private async Task RunAsync(string commit, Machine old, string command, params string[] backupWords)
    {
        old.Release = await Release.OfAsync(commit);
        await _here.StartAsync(null);
        await _backup.StartAsync(_here);
        await _backup.KeepBackupAsync(backupWords);
        await _here.RunAsync(command, _backup);
    }

    private async Task LoseAsync()
    {
        await _here.LoseAsync();
        _stepping.LoseFiles();
    }

    private async Task EndsWellAsync()
    {
        await _backup.HasTakenOverAsync();
        _stepping.Hurry();
        int code = await _backup.EndAsync();
        Assert.True(code == 0, $"ended with {code}. {_backup.Said}");
        _stepping.IsAsUninterrupted();
    }
}
