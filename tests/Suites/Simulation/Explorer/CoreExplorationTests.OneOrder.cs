using Ccr.Explorer.Nodes;
using Ccr.Explorer.Search;
using Ccr.Explorer.World;

namespace Ccr.Explorer.Tests;

/// <content>
/// One order of steps that commute stands for all (why: WorldSpace.Turns.cs). Here it is held against all orders, where
/// these can be searched as well.
/// </content>
public sealed partial class CoreExplorationTests
{
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(2)]
    [InlineData(3)]
    public void WithOneFaultOneOrderFindsTheEndsThatAllOrdersFind(int nodes)
    {
        var options = new WorldOptions { Name = $"{nodes - 1} subordinates, 1 fault", Nodes = nodes, Faults = 1 };
        Exploration one = Explore(options);
        Exploration all = Explore(options with { Name = options.Name + ", all orders", Reduced = false });
        Assert.True(one.Result.Distinct > 500);
        Assert.True(one.Result.Distinct * 10 < all.Result.Distinct * 9, "the reduction reduces");
        Assert.True(one.Ends.Count > 10);
        Assert.Equal(all.Ends.Keys, one.Ends.Keys);
        Assert.Null(all.Space.CompareMerges(out int compared));
        Assert.True(compared > 50, $"{compared} inputs were given to two lanes");
    }

    /// <summary>How many nodes; three of them in the soak alone.</summary>
    public static TheoryData<int> NodesWithTwoFaults() => IsDeep ? [2, 3] : [2];

    /// <summary>
    /// Some orders need a node that is late, which is a fault: so with several faults, one more is needed to find the
    /// ends that all orders find.
    /// </summary>
    [Theory]
    [Trait("Category", "Long")]
    [MemberData(nameof(NodesWithTwoFaults))]
    public void WithOneFaultMoreOneOrderFindsTheEndsThatAllOrdersFind(int nodes)
    {
        var options = new WorldOptions { Name = $"{nodes - 1} subordinates, one order, 3 faults", Nodes = nodes };
        Exploration all = Explore(options with
        {
            Name = $"{nodes - 1} subordinates, one order held against all, 2 faults",
            Faults = 2,
            Reduced = false,
        });
        Exploration one = Explore(options);
        Assert.True(all.Ends.Count > 50);
        Assert.Empty(all.Ends.Keys.Except(one.Ends.Keys));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(Mistake.NothingWaits, 2)]
    [InlineData(Mistake.NothingWaits, 3)]
    [InlineData(Mistake.PromisesAreUndone, 2)]
    [InlineData(Mistake.PromisesAreUndone, 3)]
    public void OneOrderSeesEveryRuleBrokenThatAllOrdersSeeBroken(Mistake mistake, int nodes)
    {
        SortedSet<string> all = RulesBroken(mistake, nodes, reduced: false);
        Assert.NotEmpty(all);
        Assert.Equal(all, RulesBroken(mistake, nodes, reduced: true));
    }

    /// <summary>A copy may start at any time, also while others wait: one order sees less of what it breaks.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(2)]
    [InlineData(3)]
    public void AnOldCopyThatIsBelievedBreaksRulesInOneOrderToo(int nodes)
    {
        SortedSet<string> one = RulesBroken(Mistake.OldCopyIsBelieved, nodes, reduced: true);
        Assert.NotEmpty(one);
        Assert.Subset(RulesBroken(Mistake.OldCopyIsBelieved, nodes, reduced: false), one);
    }

    private static SortedSet<string> RulesBroken(Mistake mistake, int nodes, bool reduced)
    {
        var space = new WorldSpace(new WorldOptions
        {
            Name = mistake.ToString(),
            Nodes = nodes,
            Faults = 1,
            Reduced = reduced,
            Variants = new Variants { Mistake = mistake },
        });
        SearchResult result = new BreadthFirst(space) { GoesOn = true }.Run();
        Assert.True(result.Complete);
        return result.AllWrong;
    }
}
