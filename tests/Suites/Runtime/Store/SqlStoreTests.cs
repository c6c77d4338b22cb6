using System.Globalization;
using Ccr.CcrManager;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>What the store in a database does beyond <see cref="StoreContractTests"/>.</summary>
public sealed class SqlStoreTests(Servers servers, ITestOutputHelper output) : StoreTest(servers, output)
{
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_living_owner_writes_again_what_the_store_has_lost(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        SqlSlotStore store = StoreIn(orders);
        Owner owner = await ClaimAsync(store);
        owner.Commit(1);
        await orders.AskAsync(
            $"BEGIN; DELETE FROM {Log(orders)} WHERE position = {await PositionAsync(orders)}; "
            + $"UPDATE {Slots(orders)} SET position = position - 1; COMMIT");

        owner.Commit(2);

        Assert.Equal(StoreProblemKind.OldCopy, Assert.Single(store.Problems).Kind);
        await Until.TrueAsync(
            async () => !store.Heartbeat.HasPendingOldCopyMark
                && await orders.AskAsync($"SELECT origin FROM {Slots(orders)}") != "old copy",
            "the owner has written its log again");
        Assert.Equal([1ul, 2ul], (await SuspectAsync(orders, owner)).Recovered);
    }

    /// <summary>A scan would report a database's prepared branch, but not that of another Server.</summary>
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("orders", false)]
    [InlineData("files", true)]
    public async Task A_store_may_be_emptied_before_a_commit_of_databases_is_forgotten(string server, bool isReported)
    {
        Db orders = await DatabaseAsync("orders");
        SqlSlotStore store = StoreIn(orders);
        Owner owner = await ClaimAsync(store);
        BranchId branch = new(AeTitle.Of(owner.Log.Self.Node), Suffix.OfCounter(1, 1));
        owner.Log.Append(new LogCommit(owner.Action(1), null, null, [], [new ServerBranch(server, branch)]));
        owner.Log.Force();
        await Until.TrueAsync(() => store.Heartbeat.HasSeenNoOrphan, "a heartbeat has ended");

        await orders.AskAsync($"DELETE FROM {Slots(orders)}");

        await Until.TrueAsync(() => ((SqlSlot)owner.Slot).IsLost, "the slot is lost");
        Assert.Equal(isReported, store.Problems.Any(one => one.Kind == StoreProblemKind.OldCopy));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_tables_stay_small(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        SqlSlotStore store = StoreIn(orders);
        for (int start = 0; start < 3; start++)
        {
            (await ClaimAsync(store)).Settle();
        }

        Owner owner = await ClaimAsync(store);
        owner.Commit(1);
        for (ulong counter = 2; counter < 600; counter++)
        {
            owner.Commit(counter);
            owner.Forget(counter);
        }

        owner.Dispose();
        Assert.Equal("1", await orders.AskAsync($"SELECT count(*) FROM {Slots(orders)}"));
        Assert.InRange(await NumberAsync(orders, $"SELECT count(*) FROM {Log(orders)}"), 1, 513);
        Assert.Equal([1ul], (await TakeOverAsync(owner.Slot.Node, StoreIn(orders))).Recovered);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("DELETE FROM ccr.log WHERE position = 2", "SlotDamaged")]
    [InlineData("UPDATE ccr.log SET batch = set_byte(batch, 9, 255 - get_byte(batch, 9))", "SlotDamaged")]
    [InlineData("UPDATE ccr.slots SET format = 2", "LaterFormat")]
    [InlineData("UPDATE ccr.slots SET resources = resources || ' stock=1-2-3'", "DatabaseMissing")]
    public async Task A_slot_that_cannot_be_recovered_here_is_left_alone_and_reported(string change, string kind)
    {
        Db orders = await DatabaseAsync("orders");
        Owner first = await ClaimAsync(StoreIn(orders));
        first.Commit(1);
        first.Commit(2);
        first.Dispose();
        await orders.AskAsync(change);
        SqlSlotStore store = StoreIn(orders);

        Assert.Equal("shop-r2", (await ClaimAsync(store)).Slot.Node);

        await Until.TrueAsync(
            async () =>
            {
                Assert.Null(await store.TryTakeAsync("shop-r1", false, Wait.Token()));
                return store.Problems.Any(one => one.Kind == Enum.Parse<StoreProblemKind>(kind));
            },
            "it is reported");
    }

    [Fact]
    public async Task The_addresses_in_a_copied_slot_are_not_used()
    {
        Db original = await DatabaseAsync("orders"), clone = await DatabaseAsync("orders");
        Owner production = await ClaimAsync(StoreIn(original));
        production.State.Write("address", "production"u8);
        await StoreIn(clone).Heartbeat.First;
        string rows = await original.AskAsync("SELECT json_agg(one)::text FROM ccr.slots one");
        await clone.AskAsync($"INSERT INTO ccr.slots SELECT * FROM json_populate_recordset(NULL::ccr.slots, '{rows}')");

        SharedSlot sibling = (SharedSlot)(await ClaimAsync(StoreIn(original))).Slot;
        SharedSlot staging = (SharedSlot)(await ClaimAsync(StoreIn(clone))).Slot;

        Assert.Equal([production.Log.Self], sibling.Owners);
        Assert.NotNull(sibling.ReadStateOf(production.Log.Self.Node, "address"));
        Assert.Empty(staging.Owners);
        Assert.Null(staging.ReadStateOf(production.Log.Self.Node, "address"));
    }

    [Fact]
    public async Task A_flush_is_durable_and_works_whatever_the_defaults_of_the_session_are()
    {
        Db orders = await DatabaseAsync("orders");
        (await ClaimAsync(StoreIn(orders))).Settle();
        await orders.AskAsync($"""
            CREATE TABLE seen (setting text);
            CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
                'BEGIN INSERT INTO seen VALUES (current_setting(''synchronous_commit'')); RETURN NULL; END';
            CREATE TRIGGER note AFTER UPDATE ON ccr.slots FOR EACH ROW EXECUTE FUNCTION note()
            """);
        Db odd = orders with
        {
            User = "ccr;Options=-c synchronous_commit=off -c default_transaction_read_only=on "
                + "-c default_transaction_isolation=serializable",
        };

        (await ClaimAsync(StoreIn(odd))).Commit(1);

        Assert.Equal("on", await orders.AskAsync("SELECT string_agg(DISTINCT setting, ',') FROM seen"));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task The_old_decisions_of_a_free_slot_are_deleted_and_no_others()
    {
        Db orders = await DatabaseAsync("orders");
        SqlSlotStore store = StoreIn(orders);
        Owner living = await ClaimAsync(store), stopped = await ClaimAsync(StoreIn(orders));
        string Row(Owner owner, ulong counter, string age) =>
            $"('{AssistedName.For(owner.Log.Self, owner.Action(counter))}', true, now() - interval '{age}')";
        await orders.AskAsync(
            "CREATE TABLE ccr.decisions (action uuid PRIMARY KEY, committed boolean, at timestamptz, forced text); "
            + "INSERT INTO ccr.decisions "
            + $"VALUES {Row(stopped, 1, "1 day")}, {Row(stopped, 2, "-1 hour")}, {Row(living, 1, "1 day")}");
        await using NpgsqlConnection connection = new(orders.Text);
        await connection.OpenAsync();
        await FormerIdentities.RecordAsync(connection, orders.Name, stopped.Log.Self.Log, 1);
        await FormerIdentities.RecordAsync(connection, orders.Name, living.Log.Self.Log, 2);
        await FormerIdentities.RecordAsync(connection, orders.Name, null, 3);
        await FormerIdentities.DeleteAsync(connection, orders.Name, living.Log.Self.Log, () => false, default);
        stopped.Settle();

        await Until.TrueAsync(
            async () =>
            {
                await new FreeSlotCleanup(store).RunAsync(Wait.Token());
                return await NumberAsync(orders, "SELECT count(*) FROM ccr.decisions WHERE committed") < 3;
            },
            "a decision is deleted", 60_000);

        Assert.Equal(2, await NumberAsync(orders, "SELECT count(*) FROM ccr.decisions WHERE committed"));
        Assert.Equal([2UL, 3UL], (await FormerIdentities.ReadAsync(connection, orders.Name, default)).Order());
    }

    private static Task<long> PositionAsync(Db database) =>
        NumberAsync(database, $"SELECT position FROM {Slots(database)}");

    private static async Task<long> NumberAsync(Db database, string query) =>
        long.Parse(await database.AskAsync(query), CultureInfo.InvariantCulture);
}
