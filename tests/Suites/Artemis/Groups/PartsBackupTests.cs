using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>A group on two nodes whose backup is a third: that keeps both parts, and can run both.</summary>
[Trait("Category", "Long")]
public sealed class PartsBackupTests : IAsyncLifetime
{
    private readonly Work _work = new();
    private readonly Machine _tokyo;
    private readonly Machine _nara;
    private readonly Machine _osaka;

    public PartsBackupTests() =>
        (_tokyo, _nara, _osaka) = (new("tokyo", _work.Folder), new("nara", _work.Folder), new("osaka", _work.Folder));

    private string Said => $"{_work.Said()}\n{_nara.Said}\n{_osaka.Said}";

    [Fact]
    public async Task A_ring_goes_on_at_the_backup_when_its_home_is_lost_and_the_part_that_is_left_ends()
    {
        string ring = $"exec python3 {Rounds.Named("far_ring.py")}";
        await _osaka.KeepBackupAsync("--primary", "tokyo", "--take-over", "2s", "--fence", _tokyo.Fence);
        await RunAsync("--", "sh", "-c", $"{ring} home > output 2>&1");
        _nara.Begin("join", "p", "--", "sh", "-c", $"{ring} part > far 2>&1");
        await Rounds.GoOnAsync(_work);
        await HasMoreAsync();

        await _tokyo.LoseAsync();

        Assert.Equal(1, await _nara.EndAsync());
        Assert.Contains("osaka has taken the group 'p' over", _nara.Said, StringComparison.Ordinal);
        Assert.Null(_nara.Group.Member);
        await HasMoreAsync();
        await Rounds.EndWellAsync(_work, _osaka.EndAsync);
        Assert.Equal("", await File.ReadAllTextAsync(Path.Combine(_work.Folder, "far")));
    }

    [Fact]
    public async Task Parts_come_and_go_at_one_address_and_those_that_the_backup_could_not_run_are_refused()
    {
        await _osaka.KeepBackupAsync("--primary", "tokyo");
        await RunAsync("--files", "data", "--", "sleep", "600");

        (int code, string said) = await _nara.AskAsync("join", "p", "--files", "data/deep", "--", "true");
        Assert.True(code == 1 && said.Contains("would overlap on the backup osaka", StringComparison.Ordinal), said);
        (code, said) = await _nara.AskAsync("join", "q", "--", "true");
        Assert.True(code == 1 && said.Contains("'q' is not running here, nor with", StringComparison.Ordinal), said);

        (code, said) = await _osaka.AskAsync("join", "p", "--at", "tokyo", "--anew", "--", "true");
        Assert.True(code == 1 && said.Contains("may be its backup", StringComparison.Ordinal), said);

        GroupFolder[] before = [];
        for (int part = 0; part < 2; part++)
        {
            _nara.Begin("join", "p", "--", "sh", "-c", $"until test -e end{part}; do sleep 0.1; done");
            await HoldsAsync(
                () => _osaka.Group.PartFolders is [var only] && !before.Any(one => one.Root == only.Root)
                    && GroupReport.Read(only).Checkpoints.Count(one => one.Status == CheckpointStatus.Committed) > 2,
                "the backup keeps this part, and no other");
            before = _osaka.Group.PartFolders;
            _work.Write($"end{part}", "");
            Assert.Equal(0, await _nara.EndAsync());
            _nara.Group.Remove(); // the next one counts from 1 again
        }

        await HoldsAsync(() => _osaka.Group.PartFolders.Length == 0, "the backup keeps no part");
    }

    [Fact]
    public async Task A_part_that_is_damaged_at_the_backup_is_found_by_verify_and_named_by_a_restart()
    {
        await _osaka.KeepBackupAsync("--primary", "tokyo");
        await RunAsync("--", "sleep", "600");
        _nara.Begin("join", "p", "--", "sleep", "600");
        await HoldsAsync(() => _osaka.Group.PartFolders.Length > 0, "the backup has room for the part");
        await HasMoreAsync();
        _tokyo.KillProgram();
        await _tokyo.EndAsync();
        await _osaka.KillServerAsync();
        Assert.Equal(0, (await _osaka.AskAsync("verify", "p")).Code);

        foreach (string segment in Directory.GetFiles(_osaka.Group.PartFolders[0].Segments))
        {
            await File.WriteAllBytesAsync(segment, new byte[new FileInfo(segment).Length]);
        }

        (int code, string said) = await _osaka.AskAsync("verify", "p");
        Assert.Matches($@"(?s)parts/02\w+/segments: .*that cannot be restored: .*\b{_osaka.Newest}\b", said);
        Assert.NotEqual(0, code);
        (code, said) = await _osaka.AskAsync("restart", "p");
        Assert.True(code == 1 && said.Contains("cannot be restarted", StringComparison.Ordinal), said);
        await HoldsAsync(() => _osaka.Group.AnyMember is null, "nothing runs without the part");
    }

    public async ValueTask InitializeAsync()
    {
        await _osaka.StartAsync(null);
        await _tokyo.StartAsync(_osaka);
        await _nara.StartAsync(_tokyo, also: _osaka);
    }

    public async ValueTask DisposeAsync()
    {
        await _nara.DisposeAsync();
        await _tokyo.DisposeAsync();
        await _osaka.DisposeAsync();
        _work.Dispose();
    }

    private Task RunAsync(params string[] words)
    {
        _tokyo.Begin(
            "run", ["--group", "p", "--listen", "127.0.0.1:0", "--every", "100ms", "--backup", "osaka", .. words]);
        return HoldsAsync(() => _tokyo.Group.Member is not null, "the group runs");
    }

    /// <summary>More than can have been on its way.</summary>
    private Task HasMoreAsync()
    {
        long last = _osaka.Newest;
        return HoldsAsync(() => _osaka.Newest > last + 2, "osaka has further checkpoints");
    }

    private async Task HoldsAsync(Func<bool> condition, string what)
    {
        Exception? late = await Record.ExceptionAsync(() => Until.TrueAsync(condition, what, limitMs: 60_000));
        Assert.True(late is null, $"{what}: {late?.Message} {Said}\n{(_tokyo.Serves ? _tokyo.Said : "")}");
    }
}
