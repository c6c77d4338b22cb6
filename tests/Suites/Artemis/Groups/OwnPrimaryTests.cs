using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups;

/// <summary>A backup runs its checkpoints in a failover, so it takes none from a node that it only trusts.</summary>
[Trait("Category", "Long")]
public sealed class OwnPrimaryTests
{
    [Fact]
    public async Task A_new_backup_that_trusts_two_nodes_does_not_take_the_first_sender()
    {
        using Work work = new();
        await using Machine osaka = new("osaka", work.Folder);
        await using Machine tokyo = new("tokyo", work.Folder);
        await using Machine kyoto = new("kyoto", work.Folder);
        await osaka.StartAsync(null);
        await tokyo.StartAsync(osaka);
        await kyoto.StartAsync(osaka);

        (int code, string said) = await osaka.AskAsync("backup", "p");
        await osaka.KeepBackupAsync("--primary", "tokyo");
        await kyoto.RunAsync("sleep 700", osaka);

        Assert.Equal(1, code);
        Assert.Contains("--primary", said, StringComparison.Ordinal);
        await Until.TrueAsync(
            () => kyoto.Said.Contains("only from tokyo", StringComparison.Ordinal), "kyoto is told", limitMs: 90_000);
    }

    /// <param name="isUpgraded">Whether the backup's directory is as release 0.6.0 has left it.</param>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_backup_rejects_another_node_and_keeps_its_primary(bool isUpgraded)
    {
        using Work work = new();
        await using Machine osaka = new("osaka", work.Folder);
        await using Machine tokyo = new("tokyo", work.Folder);
        await using Machine kyoto = new("kyoto", work.Folder);
        await osaka.StartAsync(null);
        await tokyo.StartAsync(osaka);
        await kyoto.StartAsync(osaka);
        await osaka.KeepBackupAsync("--primary", "tokyo");
        await tokyo.RunAsync("sleep 600", osaka);
        await Until.TrueAsync(() => osaka.Newest > 0, "osaka has a checkpoint", limitMs: 90_000);
        await tokyo.KillServerAsync();
        await osaka.KillServerAsync();
        osaka.Group.Sender = isUpgraded ? null : osaka.Group.Sender;
        await osaka.KeepBackupAsync();

        await kyoto.RunAsync("sleep 700", osaka);

        await Until.TrueAsync(
            () => kyoto.Said.Contains("only from", StringComparison.Ordinal), "kyoto is told", limitMs: 90_000);
        Assert.Contains("only from tokyo", kyoto.Said, StringComparison.Ordinal);
        Assert.Equal(0, kyoto.Newest);
        await kyoto.LoseAsync();
        long before = osaka.Newest;
        tokyo.KillProgram();
        tokyo.Begin("restart", "p");
        await Until.TrueAsync(() => osaka.Newest > before + 1, "tokyo's checkpoints arrive", limitMs: 90_000);
    }
}
