using System.Globalization;
using Ccr.LocationServer.Tests.Support;
using Ccr.Protocol.Messages;
using Ccr.TestSupport;

namespace Ccr.LocationServer.Tests;

/// <summary>Who may ask where Servers are may not claim to be one (SEM-23).</summary>
public sealed class RightsTests
{
    [Fact]
    public async Task A_member_of_the_sockets_group_looks_up_and_registers_only_where_that_is_granted()
    {
        await using TestNode tokyo = await TestNode.StartAsync("tokyo", o => o.Access = AnotherUser.Access());
        await using LocationClient other = Connect(tokyo);
        LocationRefused refused = Assert.IsType<LocationRefused>(
            await other.RegisterAsync(LocationClient.At("tokyo", "accounts", 1)));
        Assert.Equal(RefusalCode.NotPermitted, refused.Refusal.Code);
        Assert.Contains("Access:Serve", refused.Refusal.Text, StringComparison.Ordinal);
        Assert.Empty(await other.ListAsync());

        await using TestNode osaka = await TestNode.StartAsync("osaka", o => o.Access = AnotherUser.Access(
            serve: AnotherUser.Id.ToString(CultureInfo.InvariantCulture)));
        await using LocationClient granted = Connect(osaka);
        Assert.IsType<PlaceRegistered>(await granted.RegisterAsync(LocationClient.At("osaka", "accounts", 1)));
        Assert.Single(await granted.ListAsync());
    }

    private static LocationClient Connect(TestNode node) =>
        LocationClient.On(AnotherUser.Connect(node.Layout.LocationSocket));
}
