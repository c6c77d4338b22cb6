using Ccr.Explorer.Nodes;
using Ccr.Explorer.World;

namespace Ccr.Explorer.Tests;

/// <summary>The real core with early votes and the notice "visible" (SEM-2, SEM-9).</summary>
public sealed class VisibleExplorationTests
{
    [Fact]
    [Trait("Category", "Integration")]
    public void OneSubordinate() => Explore(new WorldOptions { Name = "visible, 2 faults", Faults = 2 });

    [Fact]
    [Trait("Category", "Long")]
    public void OneSubordinateWithDecisionsByHand() => Explore(
        new WorldOptions { Name = "visible, by hand, 3 faults", Variants = new Variants { ByHand = true } });

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(true)]
    [InlineData(false)]
    public void ThreeNodes(bool isChain) => Explore(new WorldOptions
    {
        Name = $"visible, {(isChain ? "depth 3" : "2 subordinates")}, 2 faults",
        Nodes = 3,
        IsChain = isChain,
        Faults = 2,
    });

    private static void Explore(WorldOptions options)
    {
        Exploration done = Exploration.Run(options with { Variants = options.Variants with { Visible = true } });
        Assert.True(done.Result.Wrong is null, done.Result.ToString());
        Assert.True(done.Doomed.Count == 0, "V1 does not hold behind:\n  " + string.Join("\n  ", done.Doomed));
        Assert.True(done.Result.Complete);
    }
}
