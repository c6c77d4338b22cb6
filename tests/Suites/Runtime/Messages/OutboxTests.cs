using System.Diagnostics.Metrics;
using System.Globalization;
using System.Transactions;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Messaging;
using Ccr.Protocol.Messages;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Options;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>What does not depend on the kind of database, or needs a server of its own.</summary>
public sealed class OutboxTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    private const string Tables = "SELECT count(*) FROM pg_tables WHERE tablename ~ 'box|message'";

    [Fact]
    public async Task Bad_input_is_rejected_with_the_limit_and_the_transaction_goes_on()
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = await StartShopAsync(Broker, orders);
        OutboxMessage good = new("q", default) { Id = new string('é', 100) };
        string tooLong = good.Id + "x";
        (OutboxMessage Message, string Words)[] bad =
        [
            (good with { Body = new byte[(1 << 20) + 1] }, "1048577 bytes, and the limit is 1048576"),
            (good with { Id = tooLong }, "201 bytes, and the limit is 200"),
            (good with { Key = tooLong }, "the limit is 200"),
            (good with { Destination = tooLong }, "the limit is 200"),
            (good with { Headers = new Dictionary<string, string> { ["a"] = new('b', 16_384) } }, "the limit is 16384"),
            (good with { Key = "" }, "is empty"),
            (good with { Id = "a\0" }, "U+0000"),
            (good with { Id = "\ud800" }, "not valid Unicode"),
        ];
        await Assert.ThrowsAsync<InvalidOperationException>(async () => await ccr.Outbox.SendAsync(good));

        using (TransactionScope scope = Scope())
        {
            foreach ((OutboxMessage message, string words) in bad)
            {
                Exception e =
                    await Assert.ThrowsAsync<ArgumentException>(async () => await ccr.Outbox.SendAsync(message));
                Assert.Contains(words, e.Message, StringComparison.Ordinal);
            }

            await Assert.ThrowsAsync<ArgumentException>(async () => await ccr.Inbox.TryAddAsync("a", tooLong));
            Assert.True(await ccr.Inbox.TryAddAsync(good.Id, good.Id));
            await ccr.Outbox.SendAsync(good);
            scope.Complete();
        }

        await HasRowsAsync(orders, "outbox", 0);
        Assert.Equal(good.Id, Assert.Single(Broker.Messages).Id);
    }

    [Fact]
    public async Task Tables_are_created_only_for_a_program_that_uses_them_and_not_in_an_empty_database()
    {
        Db orders = await DatabaseAsync("orders");
        await using (CcrRuntime plain = await StartAsync([orders]))
        {
            await WriteAsync(plain, 1, orders);
            Assert.Throws<InvalidOperationException>(() => plain.Outbox);
            Assert.Throws<InvalidOperationException>(() => plain.Inbox);
            Assert.Null(plain.Parts.Messages);
        }

        await Assert.ThrowsAsync<OptionsValidationException>(() => StartAsync([orders], ccr => ccr.AddInbox("order")));
        await orders.AskAsync("DROP TABLE t; DROP SCHEMA IF EXISTS ccr CASCADE");
        await using (CcrRuntime ccr = await StartAloneAsync(Broker, orders))
        {
            await IsHealthyAsync(ccr);
            Assert.Equal("0", await orders.AskAsync(Tables));
            await CommitAsync(ccr, "the last one before the stop");
        }

        Assert.Single(Broker.Bodies);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task While_the_broker_is_down_transactions_commit_and_the_backlog_is_reported()
    {
        Db orders = await DatabaseAsync("orders");
        Broker.IsDown = true;
        CcrRuntime ccr = await StartShopAsync(Broker, orders);
        foreach (int i in Enumerable.Range(0, 5))
        {
            await CommitAsync(ccr, $"{i}");
        }

        await orders.AskAsync("UPDATE ccr.outbox SET created_at = created_at - interval '1 hour'");
        HealthProblem problem =
            await ProblemAsync(ccr, ProblemKinds.OutboxBacklog, "min. The sender fails: The broker is down.");
        Assert.Equal((HealthLevel.Critical, "orders", 5), (problem.Level, problem.Subject, problem.Count));
        Assert.Equal(5, await ReadingAsync(ccr, ReadingNames.OutboxBacklog));
        Assert.InRange(await ReadingAsync(ccr, ReadingNames.OutboxBacklogAgeMs), 3_600_000, 4_000_000);
        Assert.Contains(
            (await ccr.Parts.Manager!.Runner.Own!.Runtime.Health.RefreshAsync(default)).Problems,
            one => one.Kind == ProblemKinds.OutboxBacklog);
        await Until.TrueAsync(() => Gauges("ccr.outbox.backlog").Contains(5), "the metric has the backlog");
        await HasRowsAsync(orders, "outbox", 5, "attempts = 0");

        Broker.IsDown = false;
        await Broker.HasAsync(5);
        await IsHealthyAsync(ccr);
        Assert.Single(Seen.Values(1600, "Reason"));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(1, true)]
    [InlineData(501, false)]
    public async Task A_sender_that_throws_for_some_messages_sends_the_others(int count, bool looksLikeOutage)
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = await StartShopAsync(Broker, orders);
        Broker.Before = bodies => !bodies.Contains("poison") ? Task.CompletedTask
            : throw (looksLikeOutage ? new IOException("Bad") : new FormatException("Bad"));

        await ccr.RunAsync(async _ =>
        {
            foreach (string body in (string[])["a", .. Enumerable.Repeat("poison", count), "b", "c"])
            {
                await SendAsync(ccr, body);
            }
        });

        await HasRowsAsync(orders, "outbox", count, "attempts > 0 AND error = 'Bad'");
        await Broker.HasAsync(3);
        Assert.Equal(["a", "b", "c"], Broker.Bodies.Order());
    }

    /// <summary>No sweep can send while a database cannot be scanned.</summary>
    [Fact]
    public async Task A_commit_sends_its_messages_without_a_sweep()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        CcrRuntime ccr = await StartShopAsync(Broker, orders, stock);
        await CommitAsync(ccr, "before", "k");
        await HasRowsAsync(orders, "outbox", 0);
        stock.Gate.Shut();

        await CommitAsync(ccr, "during", "k");

        await Broker.HasAsync("during");
        stock.Gate.Open();
    }

    /// <summary>Small messages are sent from memory, so no read would show that one is gone.</summary>
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("SAVEPOINT a", "ROLLBACK TO a")]
    [InlineData("SELECT age('3'::xid); SAVEPOINT a", "ROLLBACK TO a")]
    public async Task A_message_that_the_program_has_undone_in_SQL_is_not_sent(string before, string after)
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = await StartShopAsync(Broker, orders);
        await CommitAsync(ccr, "first");

        await ccr.RunAsync(async cancel =>
        {
            XaConnection connection = await ccr.OpenAsync("orders", cancel);
            await ExecuteAsync(connection, before);
            await SendAsync(ccr, "undone");
            await ExecuteAsync(connection.Inner, after);
        });

        await CommitAsync(ccr, "last");
        await HasRowsAsync(orders, "outbox", 0);
        Assert.Equal(["first", "last"], Broker.Bodies.Order());
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_message_does_not_wait_for_another_replica_that_is_sending(bool hasKey)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        CcrRuntime ccr = await StartShopAsync(Broker, orders, stock);
        await CommitAsync(ccr, "first");
        await HasRowsAsync(orders, "outbox", 0);
        await using NpgsqlConnection other = new(orders.Text);
        await other.OpenAsync();
        await ExecuteAsync(other, $"BEGIN; {ccr.Parts.Messages!.Outbox!.Table.Lock}");

        // A commit that is slow leaves its message to the sender with the lock.
        await Until.TrueAsync(
            async () =>
            {
                await ccr.RunAsync(async cancel =>
                {
                    await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
                    await SendAsync(ccr, "direct", hasKey ? $"{Guid.NewGuid()}" : null);
                });
                return Broker.Bodies.Contains("direct");
            },
            "a message is sent", 60_000);
    }

    /// <summary>The earlier message commits after the later one's transaction has taken its snapshot.</summary>
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(IsolationLevel.ReadCommitted)]
    [InlineData(IsolationLevel.RepeatableRead)]
    public async Task A_new_message_does_not_overtake_an_unsent_one_of_its_key(IsolationLevel level)
    {
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = await StartShopAsync(Broker, orders);
        Broker.Rejects = body => body == "earlier";
        TransactionOptions options = new() { IsolationLevel = level };
        using (TransactionScope scope = new(default, options, TransactionScopeAsyncFlowOption.Enabled))
        {
            await InsertAsync(await ccr.OpenAsync("orders"), 1);
            using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
            {
                await CommitAsync(ccr, "earlier", "k");
                await HasRowsAsync(orders, "outbox", 1, "attempts > 0");
            }

            await SendAsync(ccr, "later", "k");
            scope.Complete();
        }

        await CommitAsync(ccr, "other", "j");
        await Broker.HasAsync("other");
        Assert.Equal(["other"], Broker.Bodies);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_file_copy_at_the_same_address_holds_the_messages_and_the_restarted_original_sends_them()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        Db orders = await DatabaseAsync("orders", cluster: server);
        await using (CcrRuntime production = await StartAloneAsync(new Broker { IsDown = true }, orders))
        {
            await CommitAsync(production, "pending");
        }

        await using PostgreSqlCluster copy = await server.CopyAsync();
        await server.StopAsync();
        await File.AppendAllTextAsync($"{copy.DataFolder}/postgresql.conf", $"data_directory = '{copy.DataFolder}'\n");
        Directory.Move(server.DataFolder, $"{server.DataFolder}.original");
        Directory.CreateSymbolicLink(server.DataFolder, copy.DataFolder);
        await server.StartAsync();
        await using (CcrRuntime staging = await StartAloneAsync(Broker, orders))
        {
            Assert.Equal(1, await ReadingAsync(staging, ReadingNames.OutboxHeld));
            Assert.Equal(1, (int)(await CcrctlAsync(0, orders, "discard", "--held", "--yes", "--i-know"))!["count"]!);
        }

        Assert.Empty(Broker.Bodies);
        await server.StopAsync();
        Directory.Delete(server.DataFolder);
        Directory.Move($"{server.DataFolder}.original", server.DataFolder);
        await server.StartAsync();
        await using CcrRuntime restarted = await StartAloneAsync(Broker, orders);
        await Broker.HasAsync("pending");
    }

    [Fact]
    public async Task Servers_that_start_within_one_second_are_told_apart()
    {
        Db orders = await DatabaseAsync("orders");
        Task<string> StartAtAsync(string time) => orders.AskAsync(new PostgreSqlMessages().ServerStart.Replace(
            "pg_catalog.pg_postmaster_start_time()", $"timestamptz '2026-01-01 {time}'", StringComparison.Ordinal));

        Assert.NotEqual(await StartAtAsync("12:00:00.1"), await StartAtAsync("12:00:00.2"));
    }

    [Theory]
    [InlineData("@@hostname")]
    [InlineData("@@datadir")]
    public async Task MariaDB_servers_that_start_within_one_second_are_told_apart_by(string variable)
    {
        string query = new MySqlMessages().ServerStart;

        Assert.NotEqual(
            await MariaDb.ScalarAsync(query),
            await MariaDb.ScalarAsync(query.Replace(variable, "'copy'", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("40001", 2, 3)]
    [InlineData("40001", 99, 10)]
    [InlineData("42000", 2, 1)]
    public async Task The_creation_of_a_table_is_repeated_only_after_a_deadlock(string state, int failures, int tries)
    {
        int made = 0;

        Exception? thrown = await Record.ExceptionAsync(() => TableCreation.RunAsync(
            () => MariaDb.ExecuteAsync(++made <= failures ? $"SIGNAL SQLSTATE '{state}'" : "DO 0")));

        Assert.Equal((tries, tries > failures), (made, thrown is null));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task An_operator_cannot_release_a_message_while_a_scan_shows_its_assisted_branch()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        CcrRuntime ccr = await StartShopAsync(Broker, orders, stock);
        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task sale = Task.Run(() => SendAssistedAsync(ccr, stock));
        await held;
        await HasRowsAsync(orders, "outbox", 1);
        await orders.AskAsync("UPDATE ccr.outbox SET created_at = '2020-01-01'");

        Assert.Equal(1, (int)(await CcrctlAsync(0, orders, "resend", "--unconfirmed"))!["count"]!);

        Assert.Empty(await SweepAsync(orders));
        stock.Gate.Shut();
        stock.Gate.Open();
        await sale;
        await Broker.HasAsync("sold");
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task An_assisted_scope_can_send()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        CcrRuntime ccr = await StartShopAsync(Broker, orders, stock);
        Broker.Before = async _ => Assert.True(await stock.HasAsync(1));

        await SendAssistedAsync(ccr, stock);

        await Broker.HasAsync("sold");
        Assert.Empty(Seen.Values(1600, "Reason"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Applications_that_share_a_database_send_only_their_own_messages()
    {
        Db orders = await DatabaseAsync("orders");
        await using (CcrRuntime other = await StartAsync(
            [orders], ccr => ccr.UseName("other").AddOutbox("orders", new Broker { IsDown = true })))
        {
            await CommitAsync(other, "foreign", "k");
        }

        CcrRuntime shop = await StartShopAsync(Broker, orders);
        int rejections = 0;
        Broker.Rejects = _ => Interlocked.Increment(ref rejections) == 1;
        await CommitAsync(shop, "own", "k");

        await HasRowsAsync(orders, "outbox", 1);
        Assert.Equal(["own"], Broker.Bodies);
        Assert.Equal(2, (await CcrctlAsync(0, orders, "list"))!["outboxes"]!.AsArray().Count);
    }

    /// <summary>A standby that has stopped before the last heartbeat stands for a restored backup.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public Task A_restored_server_holds_the_pending_messages() =>
        A_new_server_sends_the_pending_messages_only_if_it_has_the_last_heartbeat(isCurrent: false);

    [Theory]
    [InlineData(true)]
    [Trait("Category", "Long")]
    public async Task A_new_server_sends_the_pending_messages_only_if_it_has_the_last_heartbeat(bool isCurrent)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db orders = await DatabaseAsync("orders", cluster: primary);
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous: false);
        Broker.IsDown = true;
        await using CcrRuntime ccr = await StartAloneAsync(Broker, orders);
        await CommitAsync(ccr, "pending");
        if (isCurrent)
        {
            orders.Gate.Shut();
        }

        await Until.TrueAsync(
            async () => await primary.ScalarAsync(
                "SELECT replay_lsn >= pg_current_wal_lsn() AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE "
                + $"{isCurrent} AND application_name LIKE 'ccr-manager messages%') FROM pg_stat_replication") == "True",
            "the standby has everything", 60_000);
        await standby.DisconnectAsync();
        if (!isCurrent)
        {
            // The program has then also had the answers to two heartbeats that the standby lacks. One is ordinary.
            const string Beat = "SELECT max(beat) FROM ccr.outbox_servers";
            for (int beats = 0; beats < 2; beats++)
            {
                string lost = await orders.AskAsync(Beat);
                await Until.TrueAsync(async () => await orders.AskAsync(Beat) != lost, "the next heartbeat", 60_000);
            }

            int failures = Broker.Failures;
            await Until.TrueAsync(() => Broker.Failures > failures + 1, "the next sweep", 60_000);
            orders.Gate.Shut();
        }

        await standby.FailOverAsync();
        int before = Seen.Values(isCurrent ? 1606 : 1605, "Database").Length;
        orders.Gate.Open();
        await Until.TrueAsync(() => Seen.Values(isCurrent ? 1606 : 1605, "Database").Length > before, "it is noticed");
        Broker.IsDown = false;
        ((NpgsqlDataSource)ccr.Database("orders").Source).Clear();
        await Until.TrueAsync(
            async () => await Record.ExceptionAsync(() => CommitAsync(ccr, "new")) is null, "a transaction commits");

        await HasRowsAsync(orders, "outbox", isCurrent ? 0 : 1);
        Assert.Equal(isCurrent ? ["new", "pending"] : ["new"], Broker.Bodies.Order());
        Assert.Equal(isCurrent ? 0 : 1, (int)(await CcrctlAsync(0, orders, "list"))!["outboxes"]![0]!["held"]!);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task An_idle_outbox_behind_PgBouncer_makes_at_most_one_statement_a_second()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync(
            "log_statement=all", "log_line_prefix=%n %a ");
        await server.ExecuteAsync("CREATE TABLE t (id int)");
        await using PgBouncer pooler = await PgBouncer.StartAsync(server, sessions: 8);
        await using CcrRuntime ccr = await StartAsync(
            [], ccr => ccr.AddPostgreSql("orders", pooler.ConnectionString()).AddOutbox("orders", Broker));
        await CommitAsync(ccr, "one", "k");
        await Until.TrueAsync(
            async () => await server.ScalarAsync("SELECT count(*) FROM ccr.outbox") == "0", "it is sent");
        int busy = Times().Length + 5; // after a new connection, the next sweep reads the origin again

        await Until.TrueAsync(() => Times().Length > busy + 6, "seven statements", 60_000);

        double[] idle = Times()[busy..];
        Assert.InRange(idle[^1] - idle[0], idle.Length - 1, double.MaxValue);

        double[] Times() =>
        [
            .. File.ReadLines(server.LogFile)
                .Where(line => line.Contains(" ccr-manager messages LOG:  ", StringComparison.Ordinal)
                    && !line.Contains("application_name", StringComparison.Ordinal))
                .Select(line => double.Parse(line.Split(' ')[0], CultureInfo.InvariantCulture)),
        ];
    }

    private static async Task SendAssistedAsync(CcrRuntime ccr, Db stock)
    {
        using TransactionScope scope = Scope();
        await ccr.AssistAsync(["stock"]);
        await using NpgsqlConnection own = new(stock.Text);
        await own.OpenAsync();
        await InsertAsync(own, 1);
        await SendAsync(ccr, "sold");
        scope.Complete();
    }

    private static List<double> Gauges(string name)
    {
        ManagerGauges.Publish();
        List<double> values = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name == name)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, value, _, _) => values.Add(value));
        listener.Start();
        listener.RecordObservableInstruments();
        return values;
    }
}
