using Ccr.CcrManager;
using Xunit.Abstractions;

namespace Ccr.Hosting.Tests;

/// <summary>What every store of slots promises. A new store gets a row in <see cref="Stores"/>.</summary>
public sealed class StoreContractTests(Servers servers, ITestOutputHelper output) : StoreTest(servers, output)
{
    public static TheoryData<string> Stores => ["directory", "postgresql", "mariadb", "etcd"];

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task Processes_that_start_together_get_different_slots_and_keep_them(string kind)
    {
        Db? database = await PlaceAsync(kind);
        ISlotStore[] stores = [StoreIn(database), StoreIn(database), StoreIn(database)];
        ISlot[] slots = await Task.WhenAll(stores.Select(one => Task.Run(() => one.ClaimAsync(null, Wait.Token()))));
        Owner[] owners = [.. slots.Select(slot => new Owner(slot))];

        Assert.Equal(3, owners.Select(one => one.Slot.Node).Distinct().Count());
        Assert.Equal(3, owners.Select(one => one.Log.Self.Log).Distinct().Count());
        Assert.Null(await stores[0].TryTakeOverAsync(slots[1].Node, Wait.Token()));
        Array.ForEach(owners, owner => owner.Dispose());
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task One_process_takes_over_and_finds_the_live_records_and_the_state_in_the_next_epoch(string kind)
    {
        Db? database = await PlaceAsync(kind);
        Owner first = await ClaimAsync(StoreIn(database));
        Assert.Null(first.State.Read("held"));
        first.Commit(1);
        first.State.Write("held", "old"u8);
        first.Commit(2);
        first.State.Write("held", [0, 39, 92, 255]);
        first.Commit(3);
        first.Forget(2);
        first.Dispose();
        ISlotStore[] others = [StoreIn(database), StoreIn(database), StoreIn(database)];
        await Until.TrueAsync(() => others.All(one => one.Abandoned.Contains(first.Slot.Node)), "it is abandoned");

        Owner next = await TakeOverAsync(first.Slot.Node, others);

        Assert.Equal(first.Log.Self with { Epoch = first.Log.Self.Epoch + 1 }, next.Log.Self);
        Assert.Equal([1ul, 3ul], next.Recovered);
        Assert.Equal(new byte[] { 0, 39, 92, 255 }, next.State.Read("held"));
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task A_settled_slot_is_not_taken_over_and_is_used_again(string kind)
    {
        Db? database = await PlaceAsync(kind);
        Owner first = await ClaimAsync(StoreIn(database));
        first.Settle();
        ISlotStore store = StoreIn(database);

        Assert.Null(await store.TryTakeOverAsync(first.Slot.Node, Wait.Token()));
        Assert.Empty(store.Abandoned);
        Assert.Equal(first.Log.Self with { Epoch = first.Log.Self.Epoch + 1 }, (await ClaimAsync(store)).Log.Self);
    }

    private async Task<Db?> PlaceAsync(string kind)
    {
        if (kind == "etcd")
        {
            Prerequisites.Require("etcd");
            await (Etcd = new(1) { Flags = ["--heartbeat-interval=20", "--election-timeout=100"] }).StartAsync();
        }

        return kind is "directory" or "etcd" ? null : await DatabaseAsync("orders", kind == "mariadb");
    }
}
