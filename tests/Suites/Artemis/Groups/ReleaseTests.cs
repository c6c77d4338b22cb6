using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>One node is upgraded, and the other still runs the programs of the last release.</summary>
[Collection(nameof(Release))]
[Trait("Category", "Long")]
public sealed class ReleaseTests : IAsyncLifetime
{
    private Stepping _stepping = null!;
    private Machine _here = null!;
    private Machine _backup = null!;

    [Fact]
    public async Task A_new_backup_takes_over_from_an_old_primary()
    {
        await RunAsync(old: _here);
        await Until.TrueAsync(() => _backup.Newest > 2, "the backup has checkpoints", limitMs: 60_000);

        await LoseAsync();

        await EndsWellAsync();
    }

    [Fact]
    public async Task An_old_backup_takes_over_from_a_new_primary()
    {
        await RunAsync(old: _backup);
        await Until.TrueAsync(() => _backup.Newest > 2, "the backup has checkpoints", limitMs: 60_000);

        await LoseAsync();

        await EndsWellAsync();
    }

    public async ValueTask InitializeAsync()
    {
        _stepping = await Stepping.PrepareAsync();
        (_here, _backup) = (new("m0", _stepping.Work.Folder), new("m1", _stepping.Work.Folder));
    }

    public async ValueTask DisposeAsync()
    {
        await _backup.DisposeAsync();
        await _here.DisposeAsync();
        _stepping.Dispose();
    }

    private async Task RunAsync(Machine old)
    {
        old.Release = await Release.OfAsync(Release.Last);
        await _here.StartAsync(null);
        await _backup.StartAsync(_here);
        await _backup.KeepBackupAsync("--take-over", "2s", "--fence", _stepping.Fence);
        await _here.RunAsync(Stepping.Command, _backup);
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
