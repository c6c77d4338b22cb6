using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Tests.Groups;

/// <summary>Refusals that concern another node than the group's own.</summary>
[Trait("Category", "Long")]
public sealed class OtherNodeTests : IAsyncLifetime
{
    private readonly Work _work = new();
    private readonly Machine _tokyo;
    private readonly Machine _osaka;

    public OtherNodeTests() => (_tokyo, _osaka) = (new("tokyo", _work.Folder), new("osaka", _work.Folder));

    [Fact]
    public async Task A_client_of_its_file_Server_learns_that_the_keys_are_hidden()
    {
        string[] step = ["run", "osaka.files:a write 1"];
        _osaka.ServeFiles();
        await Until.TrueAsync(
            async () => (await _tokyo.CcrctlAsync(step)).Code == 0, () => _tokyo.Said, TimeSpan.FromMinutes(1));

        string ccrctl = Path.Combine(AppContext.BaseDirectory, "ccrctl");
        (int code, string said) =
            await _tokyo.AskAsync("run", ["--group", "p", "--", ccrctl, "--data", _tokyo.Data, .. step]);

        Assert.NotEqual(0, code);
        Assert.Contains("ARTEMIS hides this node's keys", said, StringComparison.Ordinal);
        Assert.DoesNotContain("Retry", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_loss_of_its_part_stops_a_restart_until_it_is_accepted()
    {
        string ledger = Path.Combine(_work.Folder, "ledger");
        _work.Write("ledger", "before");
        _tokyo.Begin("run", "--group", "p", "--listen", "127.0.0.1:0", "--", "sleep", "600");
        await Until.TrueAsync(() => _tokyo.Group.Member is not null, "the group runs", limitMs: 60_000);
        _osaka.Begin(
            "join", "p", "--at", "tokyo", "--", "sh", "-c",
            "touch ready; until [ -e go ]; do sleep 0.1; done; echo after >>ledger; exec sleep 600");
        await Until.TrueAsync(() => File.Exists(Path.Combine(_work.Folder, "ready")), "it has joined", limitMs: 60_000);
        Assert.Equal(0, (await _tokyo.AskAsync("checkpoint", "p")).Code);
        _work.Write("go", "");
        await Until.TrueAsync(() => new FileInfo(ledger).Length > "before".Length, "the part has written");
        _tokyo.KillProgram();
        await _tokyo.EndAsync();
        _work.Write("other", "another program's");
        File.Move(Path.Combine(_work.Folder, "other"), ledger, overwrite: true);

        (int code, string said) = await _tokyo.AskAsync("restart", "p");
        _tokyo.Begin("restart", "p", "--accept-loss");

        Assert.Equal(1, code);
        Assert.Matches("part on osaka.*ledger.*--accept-loss", said);
        await Until.TrueAsync(() => _osaka.Group.Member is not null, "the part runs again", limitMs: 60_000);
    }

    public async ValueTask InitializeAsync()
    {
        await _tokyo.StartAsync(null);
        await _osaka.StartAsync(_tokyo);
    }

    public async ValueTask DisposeAsync()
    {
        await _osaka.DisposeAsync();
        await _tokyo.DisposeAsync();
        _work.Dispose();
    }
}
