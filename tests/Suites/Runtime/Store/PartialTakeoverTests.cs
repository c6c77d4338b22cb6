using System.Diagnostics;
using Ccr.CcrManager;
using Ccr.Resources.Databases;

namespace Ccr.Runtime.Tests;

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

    [Fact]
    public Task It_takes_the_slot_again_as_soon_as_it_has_one_more_of_its_databases() =>
        TakesItAgainAsync(addsDatabase: true, withinMs: 15_000);

    [Fact]
    public Task Otherwise_it_takes_the_slot_again_within_30_seconds() =>
        TakesItAgainAsync(addsDatabase: false, withinMs: 30_000);

    private async Task TakesItAgainAsync(bool addsDatabase, int withinMs)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Owner owner = await ClaimAsync(StoreIn(orders, stock, await DatabaseAsync("audit", isMariaDb: true)));
        string node = owner.Slot.Node;
        owner.Dispose();
        DatabasesOptions options = OptionsOf(orders);
        SqlSlotStore lacking = StoreIn(orders, options);
        await Until.TrueAsync(TakesAsync, "it has had the slot", 60_000);
        await Until.TrueAsync(async () => !await TakesAsync() && lacking.Problems.Any(), "it has given up", 60_000);

        if (addsDatabase)
        {
            options.Added.Add(OptionsOf(stock).Definitions[0]);
        }

        await Until.TrueAsync(TakesAsync, "it has the slot again", withinMs);

        async Task<bool> TakesAsync()
        {
            lacking.AskForOwner(node);
            using ISlot? slot = lacking.Abandoned.Contains(node)
                ? await lacking.TryTakeAsync(node, isOwn: false, Wait.Token())
                : null;
            return slot is not null;
        }
    }
}
