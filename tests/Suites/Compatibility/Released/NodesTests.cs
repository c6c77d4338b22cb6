using Ccr.TestSupport;

namespace Ccr.Released.Tests;

/// <summary>What a released version stored is opened whole by every later one.</summary>
[Trait("Category", "Integration")]
public sealed class NodesTests
{
    /// <summary>The files are copies in another folder: neither inodes nor paths are what they were.</summary>
    [Fact]
    public async Task An_action_in_doubt_is_committed_whole_on_nodes_that_were_copied_to_another_folder()
    {
        using StoredNodes stored = await StoredNodes.UnpackAsync();
        await using RunningNode osaka = await RunningNode.StartAsync("osaka", stored.Osaka, stored.OsakaAddress);
        await using RunningNode tokyo = await RunningNode.StartAsync("tokyo", stored.Tokyo, stored.TokyoAddress);

        await Until.TrueAsync(
            async () => (await tokyo.ActionsAsync()).Total + (await osaka.ActionsAsync()).Total == 0,
            "nothing is open at either node");
        Assert.Equal(("68", "82"), (tokyo["accounts/alice"].Trim(), osaka["accounts/bob"].Trim()));
    }
}
