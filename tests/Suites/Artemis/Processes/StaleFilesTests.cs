using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Processes;

/// <summary>A restart refuses to resume a program with files of another time than its memory.</summary>
[Trait("Category", "Long")]
public sealed class StaleFilesTests
{
    [Fact]
    public async Task A_file_that_cannot_be_restored_stops_a_restart_unless_it_is_ignored()
    {
        await using Scripted script = new();
        await script.StartAsync("open('ledger', 'w').write('before')");
        await script.AskAsync("open('ledger', 'a').write(' after')");
        await script.Program.KillAsync();
        await File.WriteAllTextAsync(script.PathOf("other"), "another program's");
        File.Move(script.PathOf("other"), script.PathOf("ledger"), overwrite: true);

        Assert.Matches("ledger' in another state.*--accept-loss", await RefusalAsync(script));

        script.Program.Settings = new GroupSettings { Ignored = [script.PathOf("ledger")] };
        await script.Program.RestartAsync();
        Assert.Equal("1", await script.AskAsync("1"));
    }

    [Fact]
    public async Task A_helper_without_the_jacket_stops_a_restart_from_an_earlier_checkpoint()
    {
        await using Scripted script = new();
        await script.StartAsync("pass");
        string helper = Path.Combine(AppContext.BaseDirectory, "programs", "helper");
        await script.AskAsync($"os.system('CCR_ARTEMIS_ALLOW=untracked \"{helper}\" write')");
        await Until.TrueAsync(
            () => GroupStatus.Read(script.Program.Folder, DateTimeOffset.UtcNow).Has(StatusProblem.UnrecordedWrites),
            "the group is not protected", limitMs: 60_000);
        await script.Program.KillAsync();

        Assert.Matches("could not be recorded.*--accept-loss", await RefusalAsync(script));

        script.Program.AcceptsLoss = true;
        await script.Program.RestartAsync();
        Assert.Equal("1", await script.AskAsync("1"));
    }

    private static async Task<string> RefusalAsync(Scripted script) =>
        (await Assert.ThrowsAsync<CheckpointFailedException>(() => script.Program.RestartAsync())).Message;
}
