using System.Text.Json.Nodes;
using Ccr.Windows.Support;

namespace Ccr.Windows;

/// <summary>It takes as long as all other tests together: so it runs beside them, on a Windows of its own.</summary>
[Trait("Category", "Long")]
public sealed class DemoTests(Wine wine) : IClassFixture<Wine>
{
    [Fact]
    public async Task The_demonstration_loses_no_money_in_seven_kills()
    {
        using Running demo = wine.Start(["ccr-demo", "--json"], ("CCR_NATIVE", Wine.OnWindows(Published.Node)));
        await demo.EndsAsync(limitMs: 4 * Running.LimitMs);

        JsonNode report = JsonNode.Parse(await demo.SaysAsync("\"totalAfter\""))!;
        Assert.Equal((1140, 7, 0), ((int)report["committed"]!, (int)report["kills"]!, (int)report["inDoubt"]!));
        Assert.Equal((long)report["totalBefore"]!, (long)report["totalAfter"]!);
    }
}
