namespace Ccr.Health.Tests;

/// <summary>An ARTEMIS group reports to the node that it uses.</summary>
[Trait("Category", "Long")]
[Needs("checkpoints")]
public sealed class ArtemisTests(ITestOutputHelper output) : HealthTest(output)
{
    [Fact]
    public async Task A_group_is_reported_without_a_checkpoint_and_after_a_crash_but_not_after_a_stop()
    {
        Running node = await StartNodeAsync("tokyo");
        Views views = await WatchNodeAsync(node);
        string[] Artemis(string verb, params string[] more) =>
            ["--data", node.Data, "artemis", verb, "--dir", PathOf("groups"), .. more];
        Task ProtectedAsync() => Running.WaitAsync(
            async () => (await node.TryAsync(Artemis("status", "shop")[2..])).Code == 0, () => "it is protected");

        Running group = Start("ccrctl", Artemis("run", "--group", "shop", "--", "sleep", "999"));
        await node.PrintsAsync("groupProtected", "check", "--json");
        Assert.Contains("artemis status shop", await views.ShowAsync("Degraded", "artemis-unprotected"));
        Assert.Contains("group shop uses this node", await node.CcrctlAsync(1, "drain"));
        await Running.WaitAsync(
            async () => (await node.TryAsync(Artemis("checkpoint", "shop")[2..])).Code == 0, () => "a checkpoint");
        await ProtectedAsync();
        await views.HealthyAsync();

        await group.KillAsync();
        await views.ShowAsync("Degraded", "server-lost");
        group = Start("ccrctl", Artemis("restart", "shop"));
        await ProtectedAsync();
        await views.HealthyAsync();

        await node.CcrctlAsync(0, Artemis("stop", "shop")[2..]);
        await group.Process.Exited.WaitAsync(Running.Limit);
        await views.HealthyAsync();
    }
}
