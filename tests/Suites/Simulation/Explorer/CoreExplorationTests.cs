using Ccr.Explorer.Nodes;
using Ccr.Explorer.World;

namespace Ccr.Explorer.Tests;

/// <summary>
/// The real core: deliveries, losses, crashes behind each output, deadlines, refusals, decisions by hand. Where it says
/// "all orders", these are all orders of steps at different nodes; elsewhere one of those that commute, and every other
/// one costs a fault (<see cref="WorldSpace"/>). What a run did not complete fails. With CCR_EXPLORER_DEPTH=deep there
/// are more faults.
/// </summary>
[Trait("Category", "Integration")]
public sealed partial class CoreExplorationTests : IClassFixture<CellsOfAllRuns>
{
    private static readonly bool IsDeep = Environment.GetEnvironmentVariable("CCR_EXPLORER_DEPTH") == "deep";

    [Fact]
    public void OnePhaseAtTheRootAlone() =>
        Explore(new WorldOptions { Name = "one phase, 3 faults", Nodes = 1, Faults = 3, Reduced = false });

    [Fact]
    public void OnePhaseAtOneSubordinate() => Explore(new WorldOptions
    {
        Name = "one phase below, 2 faults",
        RootServes = false,
        Faults = IsDeep ? 3 : 2,
    });

    [Fact]
    [Trait("Category", "Long")]
    public void OneSubordinateThatMayVoteNoChange() => Explore(new WorldOptions
    {
        Name = "1 subordinate, no change, 2 faults",
        Faults = IsDeep ? 3 : 2,
        Variants = new Variants { NoChange = true },
    });

    [Fact]
    public void OneSubordinate() => Explore(new WorldOptions { Name = "1 subordinate, 1 fault", Faults = 1 });

    /// <summary>Servers and peers know an old copy by what they have seen: nobody acts on its word (SEM-6).</summary>
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void AnOldCopyOfALogStarts(int nodes) => Explore(new WorldOptions
    {
        Name = $"{nodes - 1} subordinates, old copies start, 2 faults",
        Nodes = nodes,
        Faults = 2,
        Variants = new Variants { OldCopies = true },
    });

    [Fact]
    [Trait("Category", "Long")]
    public void AnIntermediate() => Explore(new WorldOptions
    {
        Name = "depth 3, 2 faults",
        Nodes = 3,
        IsChain = true,
        Faults = 2,
    });

    [Fact]
    [Trait("Category", "Long")]
    public void AnIntermediateAndThreeFaults()
    {
        Exploration done = Explore(new WorldOptions
        {
            Name = "depth 3, 3 faults",
            Nodes = 3,
            IsChain = true,
        });
        Assert.True(done.Result.Distinct > 500_000);
    }

    /// <summary>Damage is told outside of associations: so told, it may come twice (SEM-4).</summary>
    [Fact]
    [Trait("Category", "Long")]
    public void DecisionsByHandAndTwoFaults()
    {
        Exploration done = Explore(new WorldOptions
        {
            Name = "1 subordinate, by hand, 2 faults",
            Faults = 3,
            Variants = new Variants { ByHand = true },
        });
        Assert.True(done.Space.Repeated > 0);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void OneSubordinateAndThreeFaultsInAllOrders()
    {
        Exploration done = Explore(new WorldOptions
        {
            Name = "1 subordinate, 3 faults, all orders",
            Faults = IsDeep ? 4 : 3,
            Reduced = false,
            Variants = new Variants { AnyOrder = !IsDeep },
        });
        Assert.True(done.Result.Distinct > 1_000_000);
    }

    /// <summary>
    /// Three faults give 29 million states, which take seven minutes and 5 GB of memory. So only the soak has them,
    /// and only on a machine with that much memory.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void TwoSubordinatesInAllOrders()
    {
        const long Needed = 8L << 30;
        bool isSoak = Environment.GetEnvironmentVariable("CCR_SOAK") == "1";
        int faults = isSoak && GC.GetGCMemoryInfo().TotalAvailableMemoryBytes > Needed ? 3 : 2;
        Exploration done = Explore(new WorldOptions
        {
            Name = $"2 subordinates, {faults} faults, all orders",
            Nodes = 3,
            Faults = faults,
            Reduced = false,
        });
        Assert.True(done.Result.Distinct > (faults == 3 ? 10_000_000 : 500_000));
    }

    /// <summary>A node's own work too may wait for anything.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public void TwoSubordinatesWhoseOwnWorkWaits()
    {
        Exploration done = Explore(new WorldOptions
        {
            Name = $"2 subordinates, {(IsDeep ? "2 faults" : "1 fault")}, all orders, of own work too",
            Nodes = 3,
            Faults = IsDeep ? 2 : 1,
            Reduced = false,
            Variants = new Variants { AnyOrder = true },
        });
        Assert.True(done.Result.Distinct > 10_000);
    }

    private static Exploration Explore(WorldOptions options)
    {
        Exploration done = Exploration.Run(options with { Name = options.Name + (IsDeep ? ", deep" : "") });
        Assert.True(done.Result.Wrong is null, done.Result.ToString());
        Assert.True(done.Doomed.Count == 0, "V1 does not hold behind:\n  " + string.Join("\n  ", done.Doomed));
        Assert.True(done.Result.Complete);
        return done;
    }
}

/// <summary>Notes which cells of the tables were taken, and writes it down when all runs are over.</summary>
public sealed class CellsOfAllRuns : IDisposable
{
    /// <summary>Before the first run.</summary>
    public CellsOfAllRuns() => Cells.Note();

    /// <inheritdoc/>
    public void Dispose()
    {
        Cells.Write();
        ReportCells.Write();
    }
}
