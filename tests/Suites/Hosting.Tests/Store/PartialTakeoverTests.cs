using System.Diagnostics;
using Ccr.CcrManager;
using Ccr.Resources.Databases;
using Xunit.Abstractions;

namespace Ccr.Hosting.Tests;

/// <summary>A replica that lacks one of a slot's databases competes with one that has all.</summary>
[Trait("Category", "Long")]
public sealed class PartialTakeoverTests(Servers servers, ITestOutputHelper output) : StoreTest(servers, output)
{
    [Fact]
    public async Task It_leaves_an_unfinished_slot_to_the_others_for_two_heartbeats()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Owner owner = await ClaimAsync(StoreIn(orders, stock));
        owner.Commit(1);
        owner.Dispose();
        SqlSlotStore lacking = StoreIn(orders);
        await Until.TrueAsync(
            () => lacking.Seen.Any(one => one.Status == SlotStatus.Unfinished), "it sees the slot", 60_000);
        lacking.AskForOwner(owner.Slot.Node);
        long since = Stopwatch.GetTimestamp();

        Owner next = await TakeOverAsync(owner.Slot.Node, lacking);

        Assert.True(next.Slot.LacksDatabases);
        Assert.InRange(Stopwatch.GetElapsedTime(since), TimeSpan.FromSeconds(2.4), TimeSpan.MaxValue);
    }
}
