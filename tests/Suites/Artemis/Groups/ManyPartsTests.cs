using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>A home with two parts that talk to each other, too, and a fourth node as their backup.</summary>
[Trait("Category", "Long")]
public sealed class ManyPartsTests : IAsyncLifetime
{
    private readonly Work _work = new();
    private readonly Machine _tokyo;
    private readonly Machine _nara;
    private readonly Machine _kobe;
    private readonly Machine _osaka;

    public ManyPartsTests() => (_tokyo, _nara, _kobe, _osaka) = (
        new("tokyo", _work.Folder), new("nara", _work.Folder), new("kobe", _work.Folder), new("osaka", _work.Folder));

    [Fact]
    public async Task Three_nodes_go_back_together_where_they_are_and_at_their_backup()
    {
        await _osaka.KeepBackupAsync("--primary", "tokyo");
        _tokyo.Begin("run", [
            "--group", "p", "--listen", "127.0.0.1:0", "--every", "100ms", "--backup", "osaka", .. At(1, "output")]);
        await HoldsAsync(() => _tokyo.Group.Member is not null, "the group runs");
        _nara.Begin("join", ["p", "--as", "198.18.0.2", .. At(2, "second")]);
        _kobe.Begin("join", ["p", "--as", "198.18.0.3", .. At(3, "third")]);
        await GoesOnAsync();

        _kobe.KillProgram();
        Assert.Equal(137, await _tokyo.EndAsync());
        _tokyo.Begin("restart", "p");
        await GoesOnAsync();

        await _tokyo.LoseAsync();
        await _osaka.KillServerAsync();
        _osaka.Begin("restart", "p");
        Assert.Equal((1, 1), (await _nara.EndAsync(), await _kobe.EndAsync()));
        await GoesOnAsync();
        Assert.Equal(["198.18.0.2", "198.18.0.3"], GroupReport.Read(_osaka.Group).Parts);
        await Rounds.EndWellAsync(_work, _osaka.EndAsync);
        Assert.Equal("", await File.ReadAllTextAsync(Path.Combine(_work.Folder, "second")));
        Assert.Equal("", await File.ReadAllTextAsync(Path.Combine(_work.Folder, "third")));
    }

    public async ValueTask InitializeAsync()
    {
        await _osaka.StartAsync(null);
        await _tokyo.StartAsync(_osaka);
        await Task.WhenAll(_nara.StartAsync(_tokyo, also: _osaka), _kobe.StartAsync(_tokyo, also: _osaka));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Machine machine in new[] { _kobe, _nara, _tokyo, _osaka })
        {
            await machine.DisposeAsync();
        }

        _work.Dispose();
    }

    private static string[] At(int place, string output) =>
        ["--", "sh", "-c", $"exec python3 {Rounds.Named("far_circle.py")} {place} 3 > {output} 2>&1"];

    /// <summary>The token has gone round, and the backup has more checkpoints than were on their way.</summary>
    private async Task GoesOnAsync()
    {
        await WithSaidAsync(Rounds.GoOnAsync(_work));
        long last = _osaka.Newest;
        await HoldsAsync(() => _osaka.Newest > last + 2, "osaka has further checkpoints");
    }

    private Task HoldsAsync(Func<bool> condition, string what) =>
        WithSaidAsync(Until.TrueAsync(condition, what, limitMs: 60_000));

    private async Task WithSaidAsync(Task waiting)
    {
        if (await Record.ExceptionAsync(() => waiting) is { } late)
        {
            string home = _tokyo.Serves ? _tokyo.Said : "";
            Assert.Fail($"{late.Message}\n{home}\n{_nara.Said}\n{_kobe.Said}\n{_osaka.Said}");
        }
    }
}
