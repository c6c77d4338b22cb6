using System.Collections.Concurrent;
using System.Text;
using Ccr.Client;
using Ccr.Messaging;
using Ccr.Resources.Databases;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Trouble with one destination, options of messages, and large amounts of messages or keys.</summary>
[Trait("Category", "Long")]
public sealed class DestinationTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    private readonly ConcurrentQueue<OutboxMessage> _taken = [];

    [Fact]
    public async Task A_slow_sender_gets_small_batches_and_each_message_once()
    {
        Db orders = await DatabaseAsync("orders");
        int largest = 0;
        await using CcrRuntime ccr = await StartWithAsync(orders, false, async (batch, cancel) =>
        {
            largest = Math.Max(largest, batch.Count);
            await Task.Delay(batch.Count * TimeSpan.FromMilliseconds(100), cancel);
            return [];
        });

        await SendAllAsync(ccr, 60, "slow");

        await HasRowsAsync(orders, "outbox", 0);
        Assert.Equal(60, _taken.Count);
        Assert.InRange(largest, 1, 52);
    }

    [Theory]
    [InlineData(false, "fails")]
    [InlineData(false, "hangs")]
    [InlineData(true, "fails")]
    [InlineData(true, "hangs")]
    public async Task A_destination_that_is_down_delays_only_its_own_keys(bool isConcurrent, string how)
    {
        Db orders = await DatabaseAsync("orders");
        TaskCompletionSource up = new();
        await using CcrRuntime ccr = await StartWithAsync(orders, isConcurrent, async (batch, cancel) =>
        {
            if (!up.Task.IsCompleted && batch.Any(one => one.Destination == "down"))
            {
                await (how == "hangs" ? up.Task.WaitAsync(cancel) : throw new IOException("No route"));
            }

            return [];
        });

        await SendAllAsync(ccr, 600, "down", i => $"key {i}");
        await SendAllAsync(ccr, 1, "up", _ => "key 0");
        await SendAllAsync(ccr, 20, "up", i => $"other {i}");

        await HasRowsAsync(orders, "outbox", 601, "attempts = 0");
        await HasRowsAsync(orders, "outbox", 601);
        Assert.Equal(20, _taken.Count);
        up.SetResult();
        await HasRowsAsync(orders, "outbox", 0);
        Assert.Equal(["down", "up"], _taken.Where(one => one.Key == "key 0").Select(one => one.Destination).Distinct());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_message_that_is_to_be_tried_later_is_reported_and_never_a_dead_letter(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        string outbox = Table(orders, "outbox");
        int calls = 0;
        await using CcrRuntime ccr = await StartWithAsync(orders, false, (batch, _) =>
        {
            Interlocked.Increment(ref calls);
            return Task.FromResult<RejectedMessage[]>([new(batch[0], "満杯 😀") { TryLater = true }]);
        });
        string id = await CommitAsync(ccr, "full", "k");

        await Until.TrueAsync(
            async () =>
            {
                await orders.AskAsync($"UPDATE {outbox} SET attempts = 6, retry_at = NULL, created_at = '2020-01-01' "
                    + "WHERE NOT dead AND attempts > 0");
                return Volatile.Read(ref calls) > 3;
            },
            "it is tried again and again");

        await ProblemAsync(ccr, ProblemKinds.OutboxBacklog, "for shipping at the moment: 満杯 😀.");
        var listed = (await CcrctlAsync(0, orders, "list"))!["messages"]![0]!;
        Assert.Equal("delayed Try later: 満杯 😀", $"{listed["state"]} {(string?)listed["error"]}");
        await CcrctlAsync(0, orders, "discard", id, "--yes", "--i-know");
        await HasRowsAsync(orders, "outbox", 0);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Of_two_messages_with_one_ID_only_the_rejected_one_is_retried(bool returnsCopy)
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartWithAsync(orders, false, (batch, _) => Task.FromResult(batch
            .Where(one => one.Destination == "missing")
            .Select(one => new RejectedMessage(returnsCopy ? one with { } : one, "No queue")).ToArray()));

        await ccr.RunAsync(async cancel =>
        {
            await ccr.Outbox.SendAsync(new OutboxMessage("missing", default) { Id = "7" }, cancel);
            await ccr.Outbox.SendAsync(new OutboxMessage("shipping", default) { Id = "7" }, cancel);
        });

        await HasRowsAsync(orders, "outbox", 1, "attempts > 1");
        Assert.Equal(1, _taken.Count(one => one.Destination == "shipping"));
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(false, "k")]
    [InlineData(true, "k")]
    public async Task Options_are_stored_so_that_only_a_relay_that_knows_them_sends_them(bool isMariaDb, string? key)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        OutboxMessage sent = new("q", default)
        {
            Key = key,
            Exchange = "sålg",
            Mandatory = false,
            CorrelationId = "c",
            ReplyTo = "r",
            Type = "t",
            TimeToLive = TimeSpan.FromHours(1),
        };
        await using (CcrRuntime first = await StartAloneAsync(new Broker { Rejects = _ => true }, orders))
        {
            await first.RunAsync(async cancel => await first.Outbox.SendAsync(sent, cancel));
        }

        // The relay of 0.3.0 sends a row that is due, and whose headers are a JSON object.
        await HasRowsAsync(orders, "outbox", 1, "retry_at > '2080-01-01' AND headers LIKE '[2,{%'");
        await StartShopAsync(Broker, orders);
        await Broker.HasAsync(1);
        Assert.Equal(sent, Broker.Messages.First() with { Body = sent.Body, Headers = sent.Headers });
    }

    [Fact]
    public async Task A_program_that_stops_sends_the_messages_that_waited_for_their_keys()
    {
        Db orders = await DatabaseAsync("orders");
        for (int run = 0; run < 6; run++)
        {
            await using (CcrRuntime ccr = await StartAloneAsync(Broker, orders))
            {
                await Parallel.ForAsync(
                    0, 100, new ParallelOptions { MaxDegreeOfParallelism = 8 },
                    async (i, _) => await SendAllAsync(ccr, 1, "q", _ => $"{i % 3}"));
            }

            Assert.Equal("0", await orders.AskAsync("SELECT count(*) FROM ccr.outbox"));
        }
    }

    [Fact]
    public async Task A_transaction_with_more_keys_than_the_server_has_locks_commits_and_keeps_their_order()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync(
            "max_locks_per_transaction=10", "max_connections=30", "max_prepared_transactions=10");
        Db orders = await DatabaseAsync("orders", cluster: server);
        await using CcrRuntime ccr = await StartAloneAsync(Broker, orders);
        Task later = Task.CompletedTask;

        await ccr.RunAsync(async _ =>
        {
            await SendAllAsync(ccr, 5_000, "q", i => $"{i}");
            using (ExecutionContext.SuppressFlow())
            {
                later = Task.Run(() => CommitAsync(ccr, "later", "4999"), CancellationToken.None);
            }

            await Until.TrueAsync(
                async () => await server.ScalarAsync("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1",
                "the other transaction waits");
        }, new CcrRunOptions { Timeout = TimeSpan.FromMinutes(5) }); // 5,000 round trips on a busy machine

        await later;
        await Broker.HasAsync(5_001);
        Assert.Equal(["4999", "later"], Broker.Bodies.Where(body => body is "4999" or "later"));
    }

    [Fact]
    public async Task During_a_long_snapshot_a_new_message_does_not_read_the_deleted_ones_of_its_key()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAloneAsync(Broker, orders);
        await CommitAsync(ccr, "first");
        await OpenAllConnectionsAsync(ccr.Parts.Messages!.Outbox!);
        await using NpgsqlConnection report = new(orders.Text);
        await report.OpenAsync();
        await ExecuteAsync(report, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t");
        await SendAllAsync(ccr, 1_000, "q", _ => "hot");
        await HasRowsAsync(orders, "outbox", 0);
        await CommitAsync(ccr, "second"); // the relay records a deletion after its commit, and before the next one
        await HasRowsAsync(orders, "outbox", 0);

        long read = await ccr.RunAsync(async cancel =>
        {
            await using var count = (await ccr.OpenAsync("orders", cancel)).CreateCommand();
            count.CommandText = "SELECT pg_stat_get_xact_tuples_returned('ccr.outbox_key'::regclass)";
            long before = (long)(await count.ExecuteScalarAsync(cancel))!;
            await SendAsync(ccr, "last", "hot");
            return (long)(await count.ExecuteScalarAsync(cancel))! - before;
        });

        Assert.InRange(read, 0, 500);
    }

    [Fact]
    public void A_page_is_not_much_longer_than_what_was_sent_of_the_last_one()
    {
        List<OutboxRow> page =
            [.. Enumerable.Range(1, 500).Select(i => new OutboxRow { Seq = i, BodyBytes = 900_000 })];
        OutboxPass pass = new(0, 500, null);
        Delivered result = new();
        result.Confirmed.UnionWith(OutboxPass.Fitting(page).Select(row => row.Seq));

        pass.Advance(page, page, result);

        Assert.Equal((9, 18), (pass.After, pass.PageRows));
    }

    /// <summary>The clone has the original's address, directory and names, and runs while that is down.</summary>
    [Fact]
    public async Task With_a_declared_volume_a_restart_at_a_new_address_sends_and_a_clone_holds()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await server.StopAsync();
        await StartOnAsync("first");
        Db orders = await DatabaseAsync("orders", cluster: server);
        await using (CcrRuntime production = await StartAloneAsync(new Broker { IsDown = true }, orders))
        {
            await CommitAsync(production, "pending");
        }

        await using PostgreSqlCluster copy = await server.CopyAsync();
        await server.StopAsync();
        Directory.Move(server.DataFolder, $"{server.DataFolder}.original");
        Directory.Move(copy.DataFolder, server.DataFolder);
        await StartOnAsync("second");
        await using (CcrRuntime staging = await StartAloneAsync(Broker, orders))
        {
            Assert.Equal(1, await ReadingAsync(staging, ReadingNames.OutboxHeld));
        }

        Assert.Empty(Broker.Bodies);
        await server.StopAsync();
        Directory.Move(server.DataFolder, copy.DataFolder);
        Directory.Move($"{server.DataFolder}.original", server.DataFolder);
        await StartOnAsync("first");
        using TcpProxy moved = new(server.Port);
        await using CcrRuntime restarted = await StartAloneAsync(Broker, orders with { Gate = moved });
        await Broker.HasAsync("pending");

        async Task StartOnAsync(string volume)
        {
            await File.AppendAllTextAsync($"{server.DataFolder}/postgresql.conf", $"ccr.volume = '{volume}'\n");
            await server.StartAsync();
        }
    }

    [Fact]
    public async Task MariaDB_with_a_declared_volume_sends_after_a_restart_at_a_new_address()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync("report-user=ccr-volume:first");
        await server.ExecuteAsync("CREATE DATABASE shop; CREATE TABLE shop.t (id int)");
        using TcpProxy before = new(server.Port), after = new(server.Port);
        Db orders = new("orders", IsMariaDb: true, "shop", before, sql => server.ScalarAsync(sql, "shop"));
        await using (CcrRuntime production = await StartAloneAsync(new Broker { IsDown = true }, orders))
        {
            await CommitAsync(production, "pending");
        }

        await server.KillAsync();
        await server.StartAsync();
        await using CcrRuntime restarted = await StartAloneAsync(Broker, orders with { Gate = after });

        await Broker.HasAsync("pending");
    }

    /// <summary>
    /// The inbox and the health check share the relay's pool. After a new connection in it, the relay ignores its
    /// deleted keys until the next sweep has identified the server.
    /// </summary>
    private static async Task OpenAllConnectionsAsync(OutboxRelay relay)
    {
        await HoldAsync(DatabaseLimits.ConnectionsMax);
        await Until.TrueAsync(() => relay.Origin.Deleted.ServerStart != 0, "the relay has identified the server");

        Task<bool> HoldAsync(int count) =>
            count == 0 ? Task.FromResult(true) : relay.Database.UseAsync(_ => HoldAsync(count - 1), default);
    }

    private static Task SendAllAsync(CcrRuntime ccr, int count, string destination, Func<int, string>? key = null) =>
        ccr.RunAsync(async cancel =>
        {
            for (int i = 0; i < count; i++)
            {
                await ccr.Outbox.SendAsync(destination, Encoding.UTF8.GetBytes($"{i}"), key?.Invoke(i), cancel);
            }
        });

    private Task<CcrRuntime> StartWithAsync(
        Db orders, bool isConcurrent,
        Func<IReadOnlyList<OutboxMessage>, CancellationToken, Task<RejectedMessage[]>> take) =>
        StartAsync([orders], ccr => ccr.UseName("shop").AddOutbox("orders", new Sender(isConcurrent, take, _taken)));

    private sealed class Sender(
        bool isConcurrent, Func<IReadOnlyList<OutboxMessage>, CancellationToken, Task<RejectedMessage[]>> take,
        ConcurrentQueue<OutboxMessage> taken) : IMessageSender
    {
        public bool AcceptsConcurrentCalls => isConcurrent;

        public async Task<IReadOnlyList<RejectedMessage>> SendAsync(
            IReadOnlyList<OutboxMessage> messages, CancellationToken cancellationToken)
        {
            RejectedMessage[] rejected = await take(messages, cancellationToken);
            messages.ToList().ForEach(taken.Enqueue);
            return rejected;
        }
    }
}
