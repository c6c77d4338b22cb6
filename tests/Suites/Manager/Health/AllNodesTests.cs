using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>ccrctl check --all.</summary>
[Trait("Category", "Integration")]
public sealed class AllNodesTests : TwoCheckedNodes
{
    [Fact]
    public async Task It_shows_the_problems_of_each_node()
    {
        await StartLinkedAsync();
        Assert.Equal((0, "OK tokyo, osaka: no problems\n"), await Tokyo.CcrctlAsync("check", "--all"));

        await Osaka.CcrctlAsync("drain");
        Assert.Equal(0, (await Tokyo.CcrctlAsync("check")).Code);
        (int code, string text) = await Tokyo.CcrctlAsync("check", "--all");
        Assert.Equal(1, code);
        Assert.Contains("warning: draining at osaka", text, StringComparison.Ordinal);

        await Tokyo.CcrctlAsync("drain"); // the same words at two nodes are two problems
        Assert.Matches("(?s)draining at osaka.*draining at tokyo", (await Osaka.CcrctlAsync("check", "--all")).Text);
    }

    [Fact]
    public async Task A_node_that_is_down_is_not_taken_for_healthy()
    {
        await StartLinkedAsync();
        Osaka.Firewall["Manager"].Shut();
        Tokyo.Firewall["Manager"].Shut();
        await Tokyo.ReportsAsync("peer-unreachable");

        (int code, string text) = await Tokyo.CcrctlAsync("check", "--all");

        Assert.Equal(3, code);
        Assert.Contains("osaka cannot be reached, so it was not checked", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_peer_of_an_earlier_release_is_named_and_not_asked()
    {
        await Tokyo.StartAsync();
        using TcpProxy down = new(Demo.KeptPort.Take()) { Refuses = true };
        await using RawPeer<LinkMessage> old = await Tokyo.Manager.LinkAsync();
        old.Say(RawPeers.HelloOf("kyoto", 7, 1, address: $"127.0.0.1:{down.Port}") with { Release = "0.5.0" });
        await old.UntilAsync<Announce>();

        (int code, string text) = await Tokyo.CcrctlAsync("check", "--all");

        Assert.Equal(3, code);
        Assert.Contains("kyoto runs 0.5.0, which does not support --all", text, StringComparison.Ordinal);
    }
}
