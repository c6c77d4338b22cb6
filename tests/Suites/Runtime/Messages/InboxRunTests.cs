using Ccr.Client;
using Ccr.Messaging;

namespace Ccr.Runtime.Tests;

/// <summary>A consumer's attempts, probes and notes, with real databases and without a broker.</summary>
[Trait("Category", "Integration")]
public sealed class InboxRunTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_a_database_that_the_attempt_has_needed_makes_an_outage_and_the_next_process_knows_it(
        bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock], ccr => ccr.AddInbox("orders"));
        InboxRun run = new(ccr, "billing", null), next = new(ccr, "billing", null), other = new(ccr, "mail", null);
        stock.Gate.Shut();

        AttemptResult bad = await run.RunAsync("1", _ => throw new FormatException(), null, default);
        Assert.Equal((AttemptEnd.Failed, null), (bad.End, bad.Outage));
        Assert.Null(await next.Probe.BeforeAsync([], default));

        AttemptResult good = await run.RunAsync("2", cancel => WriteAsync(ccr, "stock", cancel), null, default);
        Assert.Equal([new(NeedKind.Database, "stock")], good.Outage!.Down);
        Assert.Equal(good.Outage.Down, (await next.Probe.BeforeAsync([], default))!.Down);
        Assert.Null(await other.Probe.BeforeAsync([], default));

        stock.Gate.Open();
        Assert.Null(await next.Probe.BeforeAsync([], default));
        Assert.Empty(await next.Notes.AwaitedAsync(default));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_read_only_database_is_an_outage_only_for_an_attempt_that_writes_to_it(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([orders, stock], ccr => ccr.AddInbox("orders"));
        InboxRun run = new(ccr, "billing", null);
        AttemptResult reader, writer;
        await SetReadOnlyAsync("on");
        try
        {
            reader = await run.RunAsync("1", cancel => SwallowAsync("SELECT * FROM t", cancel), null, default);
            writer = await run.RunAsync("2", cancel => SwallowAsync("INSERT INTO t VALUES (1)", cancel), null, default);
        }
        finally
        {
            await SetReadOnlyAsync("off");
        }

        Assert.Null(reader.Outage);
        Assert.Equal([new(NeedKind.Writes, "stock")], writer.Outage!.Down);
        Assert.Null(await run.Probe.BeforeAsync([], default));
        Assert.Equal(
            AttemptResult.Handled, await run.RunAsync("2", cancel => WriteAsync(ccr, "stock", cancel), null, default));

        async Task SetReadOnlyAsync(string value)
        {
            string version = await stock.AskAsync("SELECT version()");
            string variable =
                version.Contains("MariaDB", StringComparison.Ordinal) ? "tx_read_only" : "transaction_read_only";
            await stock.AskAsync(isMariaDb
                ? $"SET GLOBAL {variable} = {value}"
                : $"BEGIN READ WRITE; ALTER DATABASE {stock.Own} SET default_transaction_read_only = {value}; COMMIT");
            if (value == "on")
            {
                ccr.Database("stock").Pool.Driver.Clear(); // only new sessions take the setting
            }
        }

        async Task SwallowAsync(string sql, CancellationToken cancel)
        {
            _ = await Record.ExceptionAsync(async () => await ExecuteAsync(await ccr.OpenAsync("stock", cancel), sql));
            throw new FormatException();
        }
    }

    [Fact]
    public async Task A_handler_that_ends_its_own_session_is_interrupted_without_an_outage()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders], ccr => ccr.AddInbox("orders"));

        AttemptResult result = await new InboxRun(ccr, "billing", null).RunAsync(
            "1",
            async cancel => await ExecuteAsync(
                await ccr.OpenAsync("orders", cancel), "SELECT pg_terminate_backend(pg_backend_pid())"),
            null, default);

        Assert.Equal((AttemptEnd.Interrupted, null, 1), (result.End, result.Outage, result.Runs));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_note_lasts_as_long_as_its_attempt_and_a_stop_leaves_none(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([orders], ccr => ccr.AddInbox("orders"));
        InboxRun run = new(ccr, "billing", null), next = new(ccr, "billing", null);
        string id = $"東京'\0{new string('x', 300)}";
        TaskCompletionSource entered = new(TaskCreationOptions.RunContinuationsAsynchronously), release = new();
        using CancellationTokenSource abort = new();

        Task<AttemptResult> running = run.RunNotedAsync(new(id), _ => release.Task, entered.SetResult, abort.Token);
        await entered.Task;
        Assert.Equal(1, await next.Notes.CountCrashesAsync(id, default));
        Assert.Equal(0, await next.Notes.CountCrashesAsync("other", default));
        await abort.CancelAsync();
        Task hung = (await running).Abandoned!;

        Assert.Equal(0, await next.Notes.CountCrashesAsync(id, default));
        release.SetResult();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => hung);
    }

    private static async Task WriteAsync(CcrRuntime ccr, string database, CancellationToken cancel) =>
        await InsertAsync(await ccr.OpenAsync(database, cancel), 1);
}
