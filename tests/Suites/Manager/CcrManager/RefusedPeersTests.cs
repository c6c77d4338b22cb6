using Ccr.Protocol.Messages;
using Ccr.TestSupport;

namespace Ccr.CcrManager.Tests;

/// <summary>A peer that is refused tries on and on, and the log stays short.</summary>
public sealed class RefusedPeersTests
{
    [Fact]
    public async Task ALinkThatIsRefusedAgainAndAgainHasOneLine()
    {
        await using ManagerFixture manager = await ManagerFixture.StartAsync("tokyo");
        for (int attempt = 0; attempt < 20; attempt++)
        {
            await using RawPeer<LinkMessage> namesake = await manager.LinkAsync();
            namesake.Say(RawPeers.HelloOf("tokyo", 7, 1));
            await namesake.ExpectAsync<LinkRefused>();
        }

        Assert.Single(manager.Log.Lines(), line => line.Contains("is this node's own", StringComparison.Ordinal));
    }
}
