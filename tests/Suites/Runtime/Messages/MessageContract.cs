using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using System.Transactions;
using Ccr.Messaging;

namespace Ccr.Runtime.Tests;

/// <summary>What the inbox and the outbox promise in each kind of database.</summary>
public abstract partial class MessageContract(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    protected abstract Task<Db> NewAsync(string name);

    /// <summary>Gives the second database a copy of the first one's outbox.</summary>
    protected virtual async Task CopyAsync(Db original, Db clone)
    {
        foreach (string table in (string[])["message_tables", "outbox", "outbox_keys", "outbox_servers"])
        {
            await clone.AskAsync($"CREATE TABLE ccr_{table} LIKE {original.Own}.ccr_{table}; "
                + $"INSERT INTO ccr_{table} SELECT * FROM {original.Own}.ccr_{table}");
        }
    }

    [Fact]
    public async Task Only_committed_messages_are_sent_with_their_content_and_trace()
    {
        Db orders = await NewAsync("orders"), stock = await NewAsync("stock");
        CcrRuntime ccr = await StartShopAsync(Broker, orders, stock);
        using Activity request = new Activity("request") { TraceStateString = "a=b" }.Start();
        byte[] body = new byte[1 << 20];
        new Random(1).NextBytes(body);
        OutboxMessage sent = new("q'; -- \\ 東京", body)
        {
            Id = "Ä '@id",
            Key = "k\\'",
            Headers = new Dictionary<string, string> { ["n\"é"] = "v\0'😀" },
        };
        using (Scope())
        {
            await SendAsync(ccr, "rolled back");
        }

        using (TransactionScope scope = Scope())
        {
            await using (DbTransaction part = await (await ccr.OpenAsync("orders")).BeginTransactionAsync())
            {
                await SendAsync(ccr, "undone by a savepoint");
                await part.RollbackAsync();
            }

            await ccr.Outbox.SendAsync(sent);
            await InsertAsync(await ccr.OpenAsync("stock"), 1);
            scope.Complete();
        }

        await HasRowsAsync(orders, "outbox", 0);
        OutboxMessage got = Assert.Single(Broker.Messages);
        Assert.Equal((sent.Id, sent.Destination, sent.Key), (got.Id, got.Destination, got.Key));
        Assert.True(got.Body.Span.SequenceEqual(body));
        Assert.Equal(("v\0'😀", "a=b"), (got.Headers["n\"é"], got.Headers["tracestate"]));
        Assert.Equal(request.TraceId, ActivityContext.Parse(got.Headers["traceparent"], null).TraceId);
        Assert.Equal("0", await stock.AskAsync(CountOf(stock, "%outbox%")));
    }

    [Fact]
    public async Task A_message_waits_until_its_data_is_visible_in_every_database()
    {
        Db orders = await NewAsync("orders"), stock = await NewAsync("stock");
        CcrRuntime ccr = await StartShopAsync(Broker, orders, stock);
        await WriteAsync(ccr, 0, orders, stock);
        bool wasEarly = false;
        Broker.Before = async bodies => wasEarly |= bodies.Contains("sold") && !await stock.HasAsync(1);
        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task sale = Task.Run(async () =>
        {
            using TransactionScope scope = Scope();
            await SendAsync(ccr, "sold", "k");
            await InsertAsync(await ccr.OpenAsync("stock"), 1);
            scope.Complete();
        });
        await held;
        await HasRowsAsync(orders, "outbox", 1);

        await CommitAsync(ccr, "next", "k");
        Assert.Empty(await SweepAsync(orders));

        stock.Gate.Shut();
        stock.Gate.Open();
        await sale;
        await Broker.HasAsync(3);
        Assert.Equal(["swept", "sold", "next"], Broker.Bodies);
        Assert.False(wasEarly);
    }

    [Fact]
    public async Task The_messages_of_a_key_first_arrive_in_commit_order_from_two_replicas()
    {
        Db orders = await NewAsync("orders"), stock = await NewAsync("stock");
        CcrRuntime[] replicas =
            [await StartShopAsync(Broker, orders, stock), await StartShopAsync(Broker, orders, stock)];
        ConcurrentQueue<string> committed = [];
        ConcurrentDictionary<string, bool> open = [];
        int calls = 0;
        Broker.Before = _ =>
            Interlocked.Increment(ref calls) % 17 == 0 ? throw new TimeoutException() : Task.CompletedTask;
        await CommitAsync(replicas[0], "first", "0");
        await CommitAsync(replicas[0], "second", "1");

        await Task.WhenAll(Enumerable.Range(0, 6).Select(client => Task.Run(async () =>
        {
            for (int i = 0; i < 15; i++)
            {
                (CcrRuntime ccr, string key) = (replicas[client % 2], $"{(client + i) % 2}");
                using TransactionScope scope = Scope();
                await SendAsync(ccr, $"{key}/{client}/{i}", key);
                Assert.True(open.TryAdd(key, true));
                committed.Enqueue($"{key}/{client}/{i}");
                await InsertAsync(await ccr.OpenAsync("stock"), i);
                Assert.True(open.TryRemove(key, out _));
                scope.Complete();
            }
        })));

        await Broker.HasAsync(92);
        Assert.Equal(
            committed.OrderBy(one => one[0]), Broker.Bodies.Where(one => one[1] == '/').OrderBy(one => one[0]));
    }

    /// <summary>The sweep passes a transaction's first message before its commit, and the second after it.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task A_commit_during_a_long_sweep_keeps_the_order()
    {
        Db orders = await NewAsync("orders");
        Broker.IsDown = true;
        CcrRuntime ccr = await StartShopAsync(Broker, orders);
        CcrRuntime other = await StartShopAsync(new Broker { IsDown = true }, orders);
        TaskCompletionSource wroteFirst = new(), filled = new(), wroteSecond = new(), swept = new();
        Task slow = Task.Run(async () =>
        {
            using TransactionScope scope = Scope();
            await SendAsync(other, "first", "k");
            _ = Task.Run(wroteFirst.SetResult);
            await filled.Task;
            await SendAsync(other, "second", "k");
            _ = Task.Run(wroteSecond.SetResult);
            await swept.Task;
            scope.Complete();
        });
        await await Task.WhenAny(slow, wroteFirst.Task);
        await FillAsync(ccr, 1_100);
        filled.SetResult();
        await await Task.WhenAny(slow, wroteSecond.Task);
        await CommitAsync(ccr, "last");
        int failures = Broker.Failures;
        await Until.TrueAsync(() => Broker.Failures > failures + 4, "a sweep begins after the last commit");

        Broker.Before = _ => Task.WhenAll(Task.Run(() => swept.TrySetResult()), slow);
        Broker.IsDown = false;

        await Broker.HasAsync(1_103);
        Assert.Equal(["first", "second"], Broker.Bodies.Where(one => one is "first" or "second"));
        Assert.All(
            Broker.Bodies.Where(one => char.IsDigit(one[0])).Select(int.Parse).GroupBy(number => number % 7),
            key => Assert.Equal(key.Order(), key));
    }

    [Fact]
    public async Task Concurrent_duplicates_take_effect_once()
    {
        Db orders = await NewAsync("orders"), stock = await NewAsync("stock");
        CcrRuntime ccr = await StartShopAsync(Broker, orders, stock);
        using (Scope())
        {
            Assert.True(await ccr.Inbox.TryAddAsync("billing", "M"));
        }

        // None of these is the message below, whatever the database's collation is.
        (string, string)[] others = [("billing", "M"), ("billing", "m "), ("Billing", "m")];
        foreach ((string consumer, string id) in others)
        {
            Assert.True(await ccr.RunAsync(async cancel => await ccr.Inbox.TryAddAsync(consumer, id, cancel)));
        }

        bool[] handled = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Task.Run(async () =>
        {
            using TransactionScope scope = Scope();
            bool isNew = await ccr.Inbox.TryAddAsync("billing", "m");
            await InsertAsync(await ccr.OpenAsync(isNew ? "stock" : "orders"), isNew ? 1 : 2);
            scope.Complete();
            return isNew;
        })));

        Assert.Single(handled, isNew => isNew);
        await AssertEndedAsync(1, isThere: true, stock);
        Assert.Equal("7", await orders.AskAsync("SELECT count(*) FROM t WHERE id = 2"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Only_inbox_rows_past_their_own_retention_are_deleted()
    {
        Db orders = await NewAsync("orders");
        await using (CcrRuntime usual = await StartAlongAsync(null))
        {
            Assert.True(await usual.RunAsync(async cancel => await usual.Inbox.TryAddAsync("a", "kept", cancel)));
        }

        await using CcrRuntime ccr = await StartAlongAsync(TimeSpan.FromSeconds(1));
        Assert.True(await ccr.RunAsync(async cancel => await ccr.Inbox.TryAddAsync("a", "brief", cancel)));

        await HasRowsAsync(orders, "inbox", 1);
        Assert.False(await ccr.RunAsync(async cancel => await ccr.Inbox.TryAddAsync("a", "kept", cancel)));
        Assert.Equal("0", await orders.AskAsync(CountOf(orders, "%outbox%")));

        Task<CcrRuntime> StartAlongAsync(TimeSpan? retention) =>
            StartAsync([orders], ccr => ccr.AddInbox("orders", retention));
    }

    private static string CountOf(Db database, string tables) =>
        $"SELECT count(*) FROM information_schema.tables WHERE table_name LIKE '{tables}' "
        + $"AND table_schema = {(database.IsMariaDb ? "DATABASE()" : "'ccr'")}";

    /// <summary>Commits numbered messages with seven keys.</summary>
    private static async Task FillAsync(CcrRuntime ccr, int count)
    {
        using TransactionScope scope = Scope();
        for (int i = 0; i < count; i++)
        {
            await SendAsync(ccr, $"{i}", $"{i % 7}");
        }

        scope.Complete();
    }
}
