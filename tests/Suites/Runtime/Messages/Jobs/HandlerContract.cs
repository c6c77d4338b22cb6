using System.Data.Common;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Transactions;
using Ccr.Client;
using Ccr.Messaging;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests.Messages.Jobs;

/// <summary>What local handlers and delayed messages promise in each kind of database.</summary>
public abstract class HandlerContract(Servers servers, ITestOutputHelper output) : JobsTest(servers, output)
{
    protected abstract Task<Db> NewAsync(string name);

    [Fact]
    public async Task Only_committed_messages_are_handled_once_with_their_content_and_trace()
    {
        Db orders = await NewAsync("orders");
        string? trace = null;
        Work = (_, _, _) => Task.FromResult(trace = Activity.Current?.TraceId.ToString());
        CcrRuntime ccr = await StartHandlingAsync(orders);
        using Activity request = new Activity("request").Start();
        byte[] body = new byte[1 << 20];
        new Random(1).NextBytes(body);
        OutboxMessage sent = new("shipping", body)
        {
            Id = "Ä '@id",
            Type = "sold",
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
            scope.Complete();
        }

        await IsEmptyAsync(orders);
        await CommitAsync(ccr, sent);
        await IsEmptyAsync(orders);

        OutboxMessage got = Assert.Single(Calls);
        Assert.Equal((sent.Id, "sold", "v\0'😀"), (got.Id, got.Type, got.Headers["n\"é"]));
        Assert.True(got.Body.Span.SequenceEqual(body));
        Assert.Equal(request.TraceId.ToString(), trace);
    }

    [Fact]
    public async Task Replicas_keep_the_order_of_each_key_and_their_limit_through_failures()
    {
        Db orders = await NewAsync("orders");
        (int running, int most, int failed) = (0, 0, 0);
        Work = async (ccr, message, cancel) =>
        {
            int now = Interlocked.Increment(ref running);
            most = Math.Max(most, now);
            await InsertBodyAsync(ccr, message, cancel);
            Interlocked.Decrement(ref running);
            if (Broker.TextOf(message) == "7" && Interlocked.Increment(ref failed) == 1)
            {
                throw new InvalidOperationException("once");
            }
        };
        MessageHandlerOptions options = new() { Concurrency = 2 };
        CcrRuntime[] replicas = [await StartHandlingAsync(options, orders), await StartHandlingAsync(options, orders)];

        for (int n = 0; n < 120; n++)
        {
            await CommitAsync(replicas[n % 2], Message($"{n}", n % 4 == 0 ? null : $"k{n % 7}"));
        }

        await IsEmptyAsync(orders);
        Assert.Equal("120 120", await orders.AskAsync("SELECT concat(count(*), ' ', count(DISTINCT id)) FROM t"));
        Assert.InRange(most, 1, 4);
        foreach (var key in Calls.Where(one => one.Key is not null).GroupBy(one => one.Key))
        {
            int[] order = [.. key.Select(one => int.Parse(Broker.TextOf(one), CultureInfo.InvariantCulture))];
            Assert.Equal(order.Order(), order);
        }
    }

    [Fact]
    public async Task A_replica_without_the_handler_leaves_the_message_and_a_broker_gets_the_others()
    {
        Db orders = await NewAsync("orders");
        CcrRuntime web = CcrOf(await StartReplicaAsync(
            DefaultsOf(orders), ccr => ccr.AddOutbox("orders", Broker).AddLocalDestination("shipping")));

        await CommitAsync(web, Message("local"), new OutboxMessage("events", Bytes("event")));
        await Broker.HasAsync("event");
        await HasRowsAsync(orders, "outbox_jobs", 1, "action = ''");
        await Until.TrueAsync(async () => await ReadingAsync(web, ReadingNames.OutboxBacklog) == 1, "it is backlog");

        await StartHandlingAsync(orders);
        await IsEmptyAsync(orders);
        Assert.Equal(["local"], Bodies);
        Assert.Equal(["event"], Broker.Bodies);
    }

    [Fact]
    public async Task A_dead_letter_blocks_only_its_key_until_an_operator_resends_it()
    {
        Db orders = await NewAsync("orders");
        Work = (_, message, _) =>
            Broker.TextOf(message) == "bad" ? throw new FileNotFoundException("no '東京'") : Task.CompletedTask;
        CcrRuntime ccr = await StartHandlingAsync(new MessageHandlerOptions { AttemptsMax = 2 }, orders);

        await CommitAsync(ccr, Message("bad", "k"), Message("behind", "k"), Message("other", "j"));

        await ProblemAsync(ccr, ProblemKinds.DeadLetters, "keep 1 later message");
        Assert.Equal(["bad", "bad", "other"], Bodies.Order());
        var listed = (await CcrctlAsync(0, orders, "list"))!["messages"]!.AsArray().Single()!;
        Assert.Equal(("dead", 2), ((string?)listed["state"], (int)listed["attempts"]!));
        Assert.Contains("no '東京'", (string?)listed["error"], StringComparison.Ordinal);

        Work = (_, _, _) => Task.CompletedTask;
        Assert.Equal(1, (int)(await CcrctlAsync(0, orders, "resend", "--dead"))!["count"]!);
        await IsEmptyAsync(orders);
        Assert.Equal(["bad", "behind"], Bodies[^2..]);
    }

    [Fact]
    public async Task An_outage_of_a_provider_or_a_database_counts_against_no_message()
    {
        Db orders = await NewAsync("orders"), stock = await NewAsync("stock");
        bool isDown = true;
        Work = async (ccr, message, cancel) =>
        {
            if (Broker.TextOf(message) == "stock")
            {
                await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
            }
            else if (Volatile.Read(ref isDown))
            {
                throw new HttpRequestException("Busy", null, HttpStatusCode.BadGateway);
            }
        };
        CcrRuntime ccr = await StartHandlingAsync(new MessageHandlerOptions { AttemptsMax = 1 }, orders, stock);

        await CommitAsync(ccr, Message("mail"));
        await Until.TrueAsync(() => Calls.Count >= 2, "it is tried again");
        Assert.Equal("delayed", (string?)(await CcrctlAsync(0, orders, "list"))!["messages"]![0]!["state"]);
        Volatile.Write(ref isDown, false);
        await IsEmptyAsync(orders);

        stock.Gate.Shut();
        await CommitAsync(ccr, Message("stock"));
        await ProblemAsync(ccr, ProblemKinds.ConsumerWaiting, "stock");
        stock.Gate.Open();
        await IsEmptyAsync(orders);
        Assert.True(await stock.HasAsync(1));
    }

    [Fact]
    public async Task A_message_waits_until_its_data_is_visible_in_every_database()
    {
        Db orders = await NewAsync("orders"), stock = await NewAsync("stock");
        CcrRuntime web = await StartSendingAsync(orders, stock);
        await StartHandlingAsync(orders, stock);
        await WriteAsync(web, 0, orders, stock);
        bool wasEarly = false;
        Work = async (_, _, _) => wasEarly |= !await stock.HasAsync(1);
        Task held = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task sale = Task.Run(() => web.RunAsync(async cancel =>
        {
            await SendAsync(web, "sold");
            await InsertAsync(await web.OpenAsync("stock", cancel), 1);
        }));
        await held;
        await HasRowsAsync(orders, "outbox_jobs", 1);

        await orders.AskAsync($"UPDATE {Table(orders, "outbox_jobs")} SET retry_at = '2020-01-01'");
        await Task.Delay(3_000); // both replicas sweep meanwhile
        stock.Gate.Shut();
        stock.Gate.Open();

        await sale;
        await HasAsync("sold");
        Assert.False(wasEarly);
    }

    [Fact]
    public async Task Delayed_messages_arrive_when_due_in_their_order_and_block_no_key_before()
    {
        Db orders = await NewAsync("orders");
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(
            DefaultsOf(orders), ccr => ccr.AddOutbox("orders", Broker).AddHandler("shipping", HandleAsync)));
        await CommitAsync(ccr, Message("warm"));
        DateTimeOffset due = DateTimeOffset.UtcNow.AddSeconds(2);
        List<string> early = [];
        Work = (_, message, cancel) => Task.Run(() => NoteIfEarly(Broker.TextOf(message)), cancel);
        Broker.Before = bodies => Task.Run(() => Array.ForEach(bodies, NoteIfEarly));

        await CommitAsync(
            ccr,
            Message("never", "k") with { NotBefore = DateTimeOffset.MaxValue },
            Message("late 2", "k") with { NotBefore = due.AddMilliseconds(5) },
            Message("late 1", "k") with { NotBefore = due.ToOffset(TimeSpan.FromHours(9)) },
            Message("late", key: null) with { NotBefore = due },
            Message("past", key: null) with { NotBefore = DateTimeOffset.MinValue },
            Message("now", "k"),
            new OutboxMessage("events", Bytes("late event")) { Key = "k", NotBefore = due, Type = "t" },
            new OutboxMessage("events", Bytes("event")) { Key = "k" });

        await HasRowsAsync(orders, "outbox_jobs", 1);
        await Broker.HasAsync("late event");
        Assert.Equal(1, (int)(await CcrctlAsync(0, orders, "list"))!["outboxes"]![0]!["scheduled"]!);
        Assert.Empty(early);
        Assert.Equal(["now", "late 1", "late 2"], Calls.Where(one => one.Key == "k").Select(Broker.TextOf));
        Assert.Equal(["late", "past", "warm"], Calls.Where(one => one.Key is null).Select(Broker.TextOf).Order());
        Assert.Equal(
            [("event", null), ("late event", "t")], Broker.Messages.Select(one => (Broker.TextOf(one), one.Type)));
        await Until.TrueAsync(async () => await ReadingAsync(ccr, ReadingNames.OutboxBacklog) == 0, "no backlog");

        void NoteIfEarly(string body) => early.AddRange(
            body.StartsWith("late", StringComparison.Ordinal) && DateTimeOffset.UtcNow < due ? [body] : []);
    }

    [Fact]
    public async Task A_message_that_has_met_crashes_runs_alone_and_the_fifth_makes_a_dead_letter()
    {
        Db orders = await NewAsync("orders");
        await CommitAsync(
            await StartSendingAsync(orders), Message("a"), Message("suspect"), Message("b"), Message("bad"));
        await HasRowsAsync(orders, "outbox_jobs", 4, "action = ''");
        await orders.AskAsync($"UPDATE {Table(orders, "outbox_jobs")} SET claims = "
            + "CASE WHEN body = 'bad' THEN 5 WHEN body = 'suspect' THEN 2 ELSE 1 END");
        (int running, bool wasAlone) = (0, false);
        Work = async (_, message, cancel) =>
        {
            bool isFirst = Interlocked.Increment(ref running) == 1;
            await Task.Delay(100, cancel);
            bool isLast = Interlocked.Decrement(ref running) == 0;
            wasAlone |= isFirst && isLast && Broker.TextOf(message) == "suspect";
        };

        await StartHandlingAsync(orders);

        await HasRowsAsync(orders, "outbox_jobs", 1, "dead AND error LIKE '%ended 5 times%'");
        await HasRowsAsync(orders, "outbox_jobs", 1);
        Assert.Equal(["a", "b", "suspect"], Bodies.Order());
        Assert.True(wasAlone);
    }

    [Fact]
    public async Task A_slow_handler_delays_no_other_and_is_not_run_twice_and_a_stop_waits_for_it()
    {
        Db orders = await NewAsync("orders");
        TaskCompletionSource release = new();
        Work = async (ccr, message, cancel) =>
        {
            if (Broker.TextOf(message) == "1")
            {
                await release.Task;
            }

            await InsertBodyAsync(ccr, message, cancel);
        };
        CcrRuntime ccr = await StartHandlingAsync(orders);
        IHost first = LastReplica;
        await CommitAsync(ccr, Message("1"));
        await HasAsync("1");
        CcrRuntime other = await StartHandlingAsync(orders);

        await Task.Delay(3_000); // longer than the row's reservation
        await CommitAsync(other, Message("2", "k"));
        await HasAsync("2");
        Task stop = first.StopAsync();
        await Task.Delay(200);
        release.SetResult();
        await stop;

        await IsEmptyAsync(orders);
        Assert.Equal(["1", "2"], Bodies);
        Assert.True(await orders.HasAsync(1));
    }

    [Fact]
    public async Task A_class_gets_a_scope_for_each_attempt_and_an_unknown_destination_is_refused()
    {
        Db orders = await NewAsync("orders");
        using IHost host = HostOf(
            services => services.AddScoped<List<string>>().AddCcr(
                ccr => ccr.AddOutbox("orders").AddHandler<Forwarder>("first").AddHandler("shipping", HandleAsync)),
            DefaultsOf(orders));
        await host.StartAsync();
        CcrRuntime ccr = CcrOf(host);

        await CommitAsync(ccr, new OutboxMessage("first", Bytes("a")), new OutboxMessage("first", Bytes("b")));
        ArgumentException refused = await Assert.ThrowsAsync<ArgumentException>(
            () => CommitAsync(ccr, new OutboxMessage("shiping", Bytes("c"))));

        await Until.TrueAsync(() => Calls.Count == 2, "both arrive");
        await host.StopAsync();
        Assert.Equal(["a", "b"], Bodies.Order());
        Assert.Contains("shipping", refused.Message, StringComparison.Ordinal);
    }

    private sealed class Forwarder(ICcrOutbox outbox, List<string> scoped) : IMessageHandler
    {
        public async Task HandleAsync(OutboxMessage message, CancellationToken cancellationToken)
        {
            scoped.Add(Broker.TextOf(message));
            await outbox.SendAsync("shipping", Bytes(string.Concat(scoped)), key: null, cancellationToken);
        }
    }
}

[Trait("Category", "Long")]
public sealed class PostgreSqlHandlerTests(Servers servers, ITestOutputHelper output) : HandlerContract(servers, output)
{
    protected override Task<Db> NewAsync(string name) => DatabaseAsync(name);
}

[Trait("Category", "Long")]
public sealed class MariaDbHandlerTests(Servers servers, ITestOutputHelper output) : HandlerContract(servers, output)
{
    protected override Task<Db> NewAsync(string name) => DatabaseAsync(name, isMariaDb: true);
}

[Trait("Category", "Long")]
[Needs(CondaServers.MySql)]
public sealed class MySqlHandlerTests(Servers servers, MySqlMessageTests.Server mysql, ITestOutputHelper output)
    : HandlerContract(servers, output), IClassFixture<MySqlMessageTests.Server>
{
    protected override Task<Db> NewAsync(string name) => mysql.NewAsync(name);
}
