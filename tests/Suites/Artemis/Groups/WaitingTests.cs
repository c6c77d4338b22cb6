using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>Signals are the program's only once there is one.</summary>
[Trait("Category", "Long")]
public sealed class WaitingTests
{
    [Fact]
    public async Task A_restart_that_waits_for_its_witness_can_be_ended()
    {
        using Work work = new();
        await using Machine tokyo = new("tokyo", work.Folder);
        await tokyo.StartAsync(null);
        tokyo.Begin(
            "run", "--group", "p", "--listen", "127.0.0.1:0", "--every", "1s", "--backup", "osaka",
            "--witness", "kyoto", "--", "sleep", "600");
        await Until.TrueAsync(() => tokyo.Group.Member is not null, "the program runs", limitMs: 60_000);
        await tokyo.KillServerAsync();
        tokyo.KillProgram();
        await Until.TrueAsync(() => tokyo.Group.Member is null, "the killed program is gone");
        tokyo.Begin("restart", "p");
        await Until.TrueAsync(
            () => tokyo.Said.Contains("Waiting for the witness", StringComparison.Ordinal) || !tokyo.Serves,
            "it waits", limitMs: 60_000);
        Assert.True(tokyo.Serves, tokyo.Said);

        tokyo.AskToEnd();

        Assert.Equal(128 + Signals.Terminate, await tokyo.EndAsync());
    }
}
