using Ccr.AtomicActions.Contract;
using Ccr.Ccrctl;
using Ccr.Ccrctl.Store;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>A report or pg_dump holds a snapshot of the store's database while the log is written.</summary>
public sealed class OldSnapshotTests(Servers servers, ITestOutputHelper output) : StoreTest(servers, output)
{
    private const string Fill = "UPDATE ccr.log", Empty = "SELECT count(*) FROM ccr.log WHERE batch = ''";

    private readonly List<IDisposable> _parts = [];
    private ulong _counter = 100;

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _parts.ForEach(one => one.Dispose());
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task The_row_of_the_slot_gets_few_versions_and_the_log_is_whole()
    {
        Db orders = await DatabaseAsync("orders");
        Owner owner = await ClaimAsync(StoreIn(orders));
        await using NpgsqlConnection report = await HoldSnapshotAsync(orders);
        owner.Commit(1);
        WriteMore(owner, 300);
        const string Pages = "SELECT pg_relation_size('ccr.slots') / 8192";
        int before = int.Parse(await orders.AskAsync(Pages), provider: null);

        WriteMore(owner, 800);
        owner.Commit(2);

        Assert.InRange(int.Parse(await orders.AskAsync(Pages), provider: null), before, before + 10);
        Assert.Equal("513", await orders.AskAsync("SELECT count(*) FROM ccr.log"));
        Assert.Equal([1ul, 2ul], (await SuspectAsync(orders, owner)).Recovered.Order());
        Assert.Throws<LogFailedException>(() => owner.Commit(3));
        owner.Dispose();
        Assert.Equal(Outcome.RolledBack, owner.OutcomeOf(3));
    }

    [Fact]
    public async Task A_write_waits_for_a_takeover_in_progress_and_is_rejected()
    {
        (Db orders, _, _, Owner owner) = await ReserveAsync();
        string empty = await orders.AskAsync(Empty);
        await using NpgsqlConnection takeover = await RunAsync(
            orders, "BEGIN; UPDATE ccr.slots SET mark = 2, epoch = epoch + 1");

        Task write = Task.Run(() => owner.Commit(1));
        await Until.TrueAsync(
            async () => write.IsCompleted || await orders.AskAsync(
                $"SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND query ~ '{Fill}'") != "0",
            "the write waits");
        await using NpgsqlCommand commit = new("COMMIT", takeover);
        await commit.ExecuteNonQueryAsync();

        await Assert.ThrowsAsync<LogFailedException>(() => write);
        Assert.Equal(empty, await orders.AskAsync(Empty));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_whose_reply_is_lost_counts_once_and_is_never_called_rolled_back(bool isTakenOver)
    {
        (Db orders, TcpProxy gate, _, Owner owner) = await ReserveAsync();
        string empty = await orders.AskAsync(Empty);
        Task lost = gate.LoseAnswerAsync(Fill), write = Task.Run(() => owner.Commit(1));
        await lost;
        await Until.TrueAsync(async () => await orders.AskAsync(Empty) != empty, "the write is stored");

        Owner? next = isTakenOver ? await SuspectAsync(orders, owner) : null;
        gate.Open();

        Assert.Equal(isTakenOver, await Record.ExceptionAsync(() => write) is LogFailedException);
        Assert.Equal([1ul], (next ?? await SuspectAsync(orders, owner)).Recovered);
        owner.Dispose();
        Assert.Equal(isTakenOver ? Outcome.InDoubt : Outcome.Committed, owner.OutcomeOf(1));
    }

    [Fact]
    public async Task A_reservation_that_arrives_again_empties_no_batch()
    {
        (Db orders, _, SqlSlotStore store, Owner owner) = await ReserveAsync();
        SqlSlot slot = (SqlSlot)owner.Slot;
        owner.Commit(1);
        long at = slot.LastFilled - 1;
        string hex = await orders.AskAsync($"SELECT encode(batch, 'hex') FROM ccr.log WHERE position = {at}");
        BatchWrite late = new(slot.Node, slot.Mark, at - 1, slot.Position, Convert.FromHexString(hex), null)
        {
            Reserves = (int)(slot.Position - at),
        };

        Assert.True(store.Table.TryWrite(late, Wait.Token()));

        Assert.Equal([1ul], (await SuspectAsync(orders, owner)).Recovered);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("heartbeat")]
    [InlineData("write")]
    [InlineData("snapshot")]
    public async Task A_lost_write_is_reported_and_written_again(string next)
    {
        (Db orders, _, SqlSlotStore store, Owner owner) = await ReserveAsync();
        owner.Commit(1);
        await orders.AskAsync($"UPDATE ccr.log SET batch = '' WHERE position = {((SqlSlot)owner.Slot).LastFilled}");

        Action step = next switch
        {
            "heartbeat" => store.Heartbeat.Beat,
            "write" => () => WriteMore(owner, 1),
            _ => () => owner.State.Write("value", [1]),
        };
        step();

        Assert.Equal(StoreProblemKind.OldCopy, Assert.Single(store.Problems).Kind);
        store.Heartbeat.Beat();
        store.Heartbeat.Beat();
        Assert.Contains(1ul, (await SuspectAsync(orders, owner)).Recovered);
    }

    /// <summary>The row does not show a write that came after the log was read.</summary>
    [Fact]
    public async Task A_slot_is_fenced_before_it_is_retired()
    {
        (Db orders, _, SqlSlotStore store, Owner owner) = await ReserveAsync();
        SlotRow seen = store.Table.Find(owner.Slot.Node, Wait.Token())!;
        owner.Commit(1);

        store.Retirement.Free(seen, Wait.Token());

        Assert.Equal(SlotRow.Unfinished, await orders.AskAsync("SELECT status FROM ccr.slots"));
        Assert.Throws<LogFailedException>(() => owner.Commit(2));
        owner.Dispose();
        Assert.Equal(Outcome.RolledBack, owner.OutcomeOf(2));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Ccrctl_discards_no_decision_that_it_has_not_shown()
    {
        (Db orders, _, _, Owner owner) = await ReserveAsync();
        await orders.AskAsync("UPDATE ccr.slots SET status = 'unfinished'");
        Terminal terminal = new(TextWriter.Null, TextWriter.Null, TextReader.Null, interactive: false);
        StoreRecovery recovery = new(new StoreRequest(terminal, orders.Text, null), discards: true);

        CommandFailedException refused = await Assert.ThrowsAsync<CommandFailedException>(
            () => recovery.RunAsync((_, _, _) => owner.Commit(1), Wait.Token()));

        Assert.Contains("has changed meanwhile", refused.Message);
        owner.Commit(2);
        await recovery.RunAsync((_, _, _) => { }, Wait.Token());
        Assert.Equal("0", await orders.AskAsync("SELECT count(*) FROM ccr.slots"));
    }

    internal static Task<NpgsqlConnection> HoldSnapshotAsync(Db database) =>
        RunAsync(database, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1");

    private static async Task<NpgsqlConnection> RunAsync(Db database, string sql)
    {
        NpgsqlConnection connection = new($"{database.Text};Pooling=false");
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(sql, connection);
        await command.ExecuteNonQueryAsync();
        return connection;
    }

    private void WriteMore(Owner owner, int count)
    {
        for (int i = 0; i < count; i++)
        {
            owner.Commit(++_counter);
            owner.Forget(_counter);
        }
    }

    /// <summary>The owner's next write fills a reserved batch. It sends no heartbeat by itself.</summary>
    private async Task<(Db Orders, TcpProxy Gate, SqlSlotStore Store, Owner Owner)> ReserveAsync()
    {
        Db orders = await DatabaseAsync("orders");
        TcpProxy gate = new(orders.Gate.Port);
        _parts.AddRange([gate, await HoldSnapshotAsync(orders)]);
        StoreDatabases databases = new(OptionsOf(orders with { Gate = gate }), orders.Name);
        SqlSlotStore store = Keep(
            new SqlSlotStore(databases, "shop", Seen.CreateLogger("store"), TimeProvider.System)
            {
                RunLater = work => work(),
            });
        store.Heartbeat.Beat();
        Owner owner = await ClaimAsync(store);
        while (((SqlSlot)owner.Slot).LastFilled == 0)
        {
            Assert.InRange(_counter, 0ul, 2_000ul);
            WriteMore(owner, 1);
        }

        return (orders, gate, store, owner);
    }
}
