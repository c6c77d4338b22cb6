using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>'stop --terminate' in a group on two nodes, one of which has had an earlier release.</summary>
[Collection(nameof(Release))]
[Trait("Category", "Long")]
public sealed class MixedReleasePartsTests : IAsyncLifetime
{
    private const string Warning = "The part on osaka may still be running";

    private readonly Work _work = new();
    private readonly Machine _home;
    private readonly Machine _part;

    public MixedReleasePartsTests() => (_home, _part) = (new("tokyo", _work.Folder), new("osaka", _work.Folder));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_part_is_signalled_whichever_node_is_old(bool isHomeOld)
    {
        await StartAsync(Release.Last, old: isHomeOld ? _home : _part);

        Assert.DoesNotContain(Warning, await TerminateAsync(), StringComparison.Ordinal);

        Assert.Equal(7, await _part.EndAsync());
    }

    [Fact]
    public async Task An_upgraded_node_signals_a_part_with_the_old_jacket()
    {
        await StartAsync(Release.Third, old: _part);
        Assert.Equal(0, (await _home.AskAsync("checkpoint", "p")).Code);
        _part.Release = null;
        await _part.RebootAsync(_home);
        _part.Begin("restart", "p");
        Assert.Equal(137, await _home.EndAsync());
        _work.Write("restarted", "");
        _home.Begin("restart", "p");
        await Until.TrueAsync(() => _work.Said() == "again\n", "the part runs again", limitMs: 60_000);

        Assert.DoesNotContain(Warning, await TerminateAsync(), StringComparison.Ordinal);

        Assert.Equal(7, await _part.EndAsync());
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _part.DisposeAsync();
        await _home.DisposeAsync();
        _work.Dispose();
    }

    private async Task StartAsync(string commit, Machine old)
    {
        old.Release = await Release.OfAsync(commit);
        await _home.StartAsync(null);
        await _part.StartAsync(_home);
        _work.Write("part", """
            trap 'exit 7' TERM; echo up > output
            while :; do sleep 0.05; [ ! -e restarted ] || echo again > output; done
            """);
        _home.Begin("run", "--group", "p", "--listen", "127.0.0.1:0", "--", "sleep", "600");
        await Until.TrueAsync(() => _home.Group.Member is not null, "the group runs", limitMs: 60_000);
        _part.Begin("join", "p", "--at", "tokyo", "--", "sh", "part");
        await Until.TrueAsync(() => _work.Said() == "up\n", "the part runs", limitMs: 60_000);
    }

    private async Task<string> TerminateAsync()
    {
        (int code, string said) = await _home.AskAsync("stop", "p", "--terminate");
        Assert.True(code == 0, said + _home.Said + _part.Said);
        await _home.EndAsync();
        return said;
    }
}
