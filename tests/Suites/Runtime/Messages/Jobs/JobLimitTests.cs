using System.Diagnostics;
using Ccr.Client;
using Ccr.Messaging;

namespace Ccr.Runtime.Tests.Messages.Jobs;

/// <summary>Hung handlers, large backlogs, and programs that do not use the job queue.</summary>
[Trait("Category", "Long")]
public sealed class JobLimitTests(Servers servers, ITestOutputHelper output) : JobsTest(servers, output)
{
    [Fact]
    public async Task A_hung_handler_is_reported_and_counts_against_its_message()
    {
        Db orders = await DatabaseAsync("orders");
        TaskCompletionSource release = new();
        Work = (_, message, cancel) => Broker.TextOf(message) == "deaf" ? release.Task : Task.Delay(-1, cancel);
        CcrRuntime ccr = await StartHandlingAsync(
            new MessageHandlerOptions { AttemptsMax = 1, RunOptions = new() { Timeout = TimeSpan.FromSeconds(1) } },
            orders);

        await CommitAsync(ccr, Message("deaf"), Message("cancelled"));

        await HasRowsAsync(orders, "outbox_jobs", 2, "dead");
        await ProblemAsync(ccr, ProblemKinds.HandlerHung, "shipping");
        release.SetResult();
    }

    /// <summary>It counts the rows that the server reads, because a time would depend on the machine's load.</summary>
    [Fact]
    public async Task Neither_delayed_messages_nor_the_backlog_of_one_key_are_read_for_each_other_message()
    {
        const int Delayed = 200_000, Backlog = 1_000;
        Db orders = await DatabaseAsync("orders");
        CcrRuntime ccr = await StartSendingAsync(orders);
        await CommitAsync(ccr, Message("later") with { NotBefore = DateTimeOffset.UtcNow.AddDays(1) });
        await HasRowsAsync(orders, "outbox_jobs", 1, "action = ''");
        await orders.AskAsync($"""
            INSERT INTO ccr.outbox_jobs (application, id, destination, headers, body, action, origin, lane, target,
                due_ms, compensates, needs_inbox, created_at, retry_at)
            SELECT application, n, destination, headers, body, action, origin, lane, target, due_ms, false, false,
                created_at, retry_at FROM ccr.outbox_jobs, generate_series(1, {Delayed}) n
            """);
        await CommitAsync(ccr, [.. Enumerable.Range(0, Backlog).Select(n => Message($"{n}", "k"))]);
        await StopReplicasAsync();
        long before = await RowsReadAsync(orders), start = Stopwatch.GetTimestamp();

        ccr = await StartHandlingAsync(orders);
        await CommitAsync(ccr, Message("other"));
        await HasAsync($"{Backlog - 1}");
        Assert.InRange(await ReadingAsync(ccr, ReadingNames.OutboxBacklog), 0, Backlog);
        await StopReplicasAsync();

        long read = await RowsReadAsync(orders) - before;
        Output.WriteLine($"{read} rows in {Stopwatch.GetElapsedTime(start)}");
        Assert.InRange(read, Backlog, Delayed);
        Assert.InRange(Array.IndexOf(Bodies, "other"), 0, Backlog / 2);
        Assert.Equal(Enumerable.Range(0, Backlog).Select(n => $"{n}"), Bodies.Except(["other"]));
    }

    [Fact]
    public async Task Messages_that_wait_for_a_provider_neither_flood_it_nor_delay_a_new_one()
    {
        const int Waiting = 60;
        Db orders = await DatabaseAsync("orders");
        Work = (_, message, _) => Broker.TextOf(message) == "new" ? Task.CompletedTask : throw new IOException("Down");
        CcrRuntime ccr = await StartHandlingAsync(orders);
        await CommitAsync(ccr, [.. Enumerable.Range(0, Waiting).Select(n => Message($"{n}"))]);
        await HasRowsAsync(orders, "outbox_jobs", Waiting, "error LIKE 'Try later%'");

        (int before, long start) = (Calls.Count, Stopwatch.GetTimestamp());
        await Task.Delay(3_000);
        Assert.InRange(Calls.Count - before, 1, 2 + (2 * Stopwatch.GetElapsedTime(start).TotalSeconds));

        before = Calls.Count;
        await CommitAsync(ccr, Message("new"));
        await HasAsync("new");
        Assert.InRange(Array.IndexOf(Bodies, "new") - before, 0, Waiting / 4);
    }

    [Fact]
    public async Task A_program_with_only_a_broker_gets_the_tables_with_its_first_delayed_message()
    {
        const string Tables = "SELECT count(*) FROM pg_tables WHERE tablename = 'outbox_jobs'";
        Db orders = await DatabaseAsync("orders");
        await using (CcrRuntime first = await StartAloneAsync(Broker, orders))
        {
            await CommitAsync(first, Message("now"));
            await IsHealthyAsync(first);
            Assert.Equal("0", await orders.AskAsync(Tables));
            await CommitAsync(first, Message("later") with { NotBefore = DateTimeOffset.UtcNow.AddSeconds(2) });
        }

        await using CcrRuntime second = await StartAloneAsync(Broker, orders);

        await Broker.HasAsync("later");
        Assert.Equal(["now", "later"], Broker.Bodies);
    }

    [Fact]
    public async Task A_clone_runs_no_message_of_its_original_until_an_operator_decides()
    {
        Db original = await DatabaseAsync("orders"), clone = await DatabaseAsync("orders");
        await using (CcrRuntime production = await StartAsync(
            [original], ccr => ccr.UseName("shop").AddOutbox("orders").AddLocalDestination("shipping")))
        {
            await CommitAsync(production, Message("pending"));
        }

        await PostgreSql.ExecuteAsync($"DROP DATABASE {clone.Own} WITH (FORCE)");
        await PostgreSql.ExecuteAsync($"CREATE DATABASE {clone.Own} TEMPLATE {original.Own}");
        CcrRuntime staging = await StartHandlingAsync(clone);
        await CommitAsync(staging, Message("own", "k"));
        await HasAsync("own");
        await ProblemAsync(staging, ProblemKinds.MessagesHeld);
        Assert.Equal(["own"], Bodies);

        await CcrctlAsync(0, clone, "resend", "--held", "--yes", "--i-know");
        await HasAsync("pending");
    }

    /// <summary>A session reports its statistics at the latest when it ends.</summary>
    private static async Task<long> RowsReadAsync(Db database)
    {
        await Until.TrueAsync(
            async () => await database.AskAsync(
                "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() "
                + "AND application_name LIKE 'ccr%'") == "0",
            "Ccr's sessions have ended");
        return long.Parse(
            await database.AskAsync(
                "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'outbox_jobs'"),
            System.Globalization.CultureInfo.InvariantCulture);
    }
}
