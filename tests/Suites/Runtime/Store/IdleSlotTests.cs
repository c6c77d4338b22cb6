using Ccr.CcrManager;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;

namespace Ccr.Runtime.Tests;

/// <summary>Slots without an owner, after a change of the store or of the program's databases.</summary>
public sealed class IdleSlotTests(Servers servers, ITestOutputHelper output) : StoreTest(servers, output)
{
    private const string First = "shop-r1";

    [Fact]
    public async Task A_free_slot_in_a_copy_keeps_its_log_for_its_peers()
    {
        Db orders = await DatabaseAsync("orders");
        Owner stopped = await ClaimAsync(StoreIn(orders));
        stopped.State.Write("peers", "depot-r1"u8);
        stopped.Settle();
        await RestoreAsync(orders);
        SqlSlotStore store = StoreIn(orders);

        Assert.Equal("shop-r2", (await ClaimAsync(store)).Slot.Node);

        Assert.Empty(store.Problems);
        store.AskForOwner(First);
        Assert.Equal(stopped.Log.Self, store.FinishedStartOf(First));
        Assert.Empty(store.Abandoned);
        store.Finished.AskLimit = TimeSpan.FromSeconds(2);
        await Until.TrueAsync(
            async () =>
            {
                store.AskForOwner(First); // this peer has a transaction of a later start
                return await store.TryTakeAsync(First, false, Wait.Token()) is null
                    && store.Problems.Any(one => one.Kind == StoreProblemKind.SlotInOldCopy);
            },
            "a peer that keeps asking is reported", 60_000);
        await AcceptAsync(orders);
        Assert.Equal(stopped.Log.Self.Log, (await TakeOverAsync(First, store)).Log.Self.Log);
    }

    [Fact]
    public async Task A_free_slot_keeps_its_log_for_its_peers_when_a_database_is_removed()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Owner stopped = await ClaimWithPlacesAsync(orders, stock);
        stopped.State.Write("peers", "depot-r1"u8);
        stopped.Settle();

        Owner next = await ClaimAsync(StoreIn(orders));

        Assert.Equal((First, stopped.Log.Self.Log), (next.Slot.Node, next.Log.Self.Log));
        Assert.DoesNotContain("stock", await orders.AskAsync("SELECT resources FROM ccr.slots"));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_slot_in_a_copy_is_freed_when_nothing_is_unfinished(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb);
        Owner stopped = await ClaimWithPlacesAsync(orders, stock);
        stopped.Commit(1);
        stopped.Dispose();
        await RestoreAsync(orders);
        SqlSlotStore store = StoreIn(orders, stock);

        Assert.Null(await store.TryTakeAsync(First, false, Wait.Token()));

        Assert.Equal(
            $"free {stopped.Log.Self.Log}", await orders.AskAsync("SELECT status || ' ' || log_id FROM ccr.slots"));
        Assert.Empty(store.Problems);
        await Until.TrueAsync(() => store.Seen.Any(one => one.Status == SlotStatus.Free), "a heartbeat has seen it");
        store.AskForOwner(First);
        await ReportedAsync(store, StoreProblemKind.SlotInOldCopy);
        Assert.Null(store.FinishedStartOf(First)); // the copy may lack its owner's last records
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("branch")]
    [InlineData("vote")]
    [InlineData("database down")]
    [InlineData("database unknown")]
    public async Task A_slot_in_a_copy_is_reported_while_something_may_be_unfinished(string reason)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Owner stopped = await ClaimWithPlacesAsync(orders, stock);
        string branch = $"{AssistedName.For(stopped.Log.Self, stopped.Action(1))}/1";
        if (reason == "vote")
        {
            BranchId id = new(AeTitle.Of(stopped.Log.Self.Node), Suffix.OfCounter(1, 1));
            stopped.Log.Append(new LogReady(stopped.Action(1), id, stopped.Log.Self, "", [], []));
        }

        stopped.Dispose();
        await RestoreAsync(orders);
        await stock.AskAsync(reason == "branch" ? $"BEGIN; PREPARE TRANSACTION '{branch}'" : "SELECT");
        if (reason == "database down")
        {
            stock.Gate.Shut();
        }

        await ReportedAsync(
            reason == "database unknown" ? StoreIn(orders) : StoreIn(orders, stock), StoreProblemKind.SlotInOldCopy);

        Assert.Equal("unfinished", await orders.AskAsync("SELECT status FROM ccr.slots"));
        await stock.AskAsync(reason == "branch" ? $"ROLLBACK PREPARED '{branch}'" : "SELECT");
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_slot_is_freed_when_its_missing_database_was_dropped(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock", isMariaDb);
        Owner stopped = await ClaimWithPlacesAsync(orders, stock with { Gate = orders.Gate });
        stopped.State.Write("any", "a manager writes its state when it starts"u8);
        stopped.Dispose();
        await orders.AskAsync($"DROP DATABASE {stock.Own}{(isMariaDb ? "" : " WITH (FORCE)")}");

        Assert.Null(await StoreIn(orders).TryTakeAsync(First, false, Wait.Token()));

        Assert.Equal("free", await orders.AskAsync($"SELECT status FROM {Slots(orders)}"));
    }

    [Fact]
    public async Task A_clone_frees_its_slot_while_the_original_has_a_branch_on_the_same_server()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        Owner stopped = await ClaimWithPlacesAsync(orders, stock);
        string branch = $"{AssistedName.For(stopped.Log.Self, stopped.Action(1))}/1";
        stopped.Dispose();
        await RestoreAsync(orders);
        Db copy = await DatabaseAsync("copy");
        await stock.AskAsync($"BEGIN; PREPARE TRANSACTION '{branch}'");
        SqlSlotStore clone = StoreIn(orders with { Gate = copy.Gate }, copy with { Name = "stock" });

        Assert.Null(await clone.TryTakeAsync(First, false, Wait.Token()));

        await stock.AskAsync($"ROLLBACK PREPARED '{branch}'"); // it is still there
        Assert.Equal("free", await orders.AskAsync("SELECT status FROM ccr.slots"));
    }

    /// <summary>An upgraded server has a new identity at the old address.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task Only_a_replica_that_has_run_through_an_upgrade_knows_the_new_server()
    {
        await using PostgreSqlCluster upgraded = await PostgreSqlCluster.StartNewAsync();
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", cluster: upgraded);
        (await ClaimWithPlacesAsync(orders, stock)).Dispose();
        SqlSlotStore survivor = StoreIn(orders, stock);
        await survivor.Databases.ScanAsync(Wait.Token());

        await upgraded.UpgradeAsync();

        await ReportedAsync(StoreIn(orders, stock), StoreProblemKind.DatabaseMoved);
        Assert.False((await TakeOverAsync(First, survivor)).Slot.LacksDatabases);
    }

    [Theory]
    [InlineData(114, 50, 77)]
    [InlineData(122, 58, 77)] // PostgreSQL 19
    [InlineData(140, 58, 0)]
    public void A_shutdown_checkpoint_is_recognized_wherever_a_page_divides_it(byte size, int nextXidAt, uint nextXid)
    {
        const int Page = 8192, Header = 24;
        for (long start = Page - 152; start < Page; start += 8)
        {
            byte[] record = new byte[(size + 7) / 8 * 8];
            record[0] = size;
            BitConverter.GetBytes(start).CopyTo(record, 26);
            (record[34], record[nextXidAt]) = (3, 77);
            int before = (int)Math.Min(record.Length, Page - start);
            byte[] stored = before == record.Length
                ? record
                : [.. record[..before], .. new byte[Header], .. record[before..]];
            byte[] wal = [.. new byte[288 - stored.Length], .. stored];

            Assert.Equal(new(3, nextXid), PostgreSqlShutdown.Parse(wal, start + stored.Length, Page));
            Assert.Null(PostgreSqlShutdown.Parse(wal, start + stored.Length + Page, Page));
        }
    }

    /// <summary>The same rows in a new table, as from a dump.</summary>
    private static Task<string> RestoreAsync(Db store) => store.AskAsync(
        "CREATE TABLE ccr.copy (LIKE ccr.log INCLUDING ALL); INSERT INTO ccr.copy TABLE ccr.log; "
        + "DROP TABLE ccr.log; ALTER TABLE ccr.copy RENAME TO log");

    private static Task<string> AcceptAsync(Db store) =>
        store.AskAsync($"UPDATE ccr.slots SET origin = 'accepted' WHERE node = '{First}'");

    private static Task ReportedAsync(SqlSlotStore store, StoreProblemKind kind) => Until.TrueAsync(
        async () =>
        {
            Assert.Null(await store.TryTakeAsync(First, false, Wait.Token()));
            return store.Problems.Any(one => one.Kind == kind);
        },
        $"{kind} is reported", 60_000);

    /// <summary>The slot records the identity of each database.</summary>
    private async Task<Owner> ClaimWithPlacesAsync(Db orders, Db stock)
    {
        SqlSlotStore store = StoreIn(orders, stock);
        await store.Databases.ScanAsync(Wait.Token());
        return await ClaimAsync(store);
    }
}
