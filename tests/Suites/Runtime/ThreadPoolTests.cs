using System.Text.RegularExpressions;

namespace Ccr.Runtime.Tests;

/// <summary>In a burst of requests, every thread of the pool can be at the end of a scope.</summary>
[Trait("Category", "Integration")]
public sealed class ThreadPoolTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    /// <summary>The pool adds a thread only for one that waits for a task.</summary>
    private static readonly (string, string)[] OneThread =
    [
        ("DOTNET_ThreadPool_ForceMinWorkerThreads", "1"), ("DOTNET_ThreadPool_DisableStarvationDetection", "1"),
        ("DOTNET_HillClimbing_Disable", "1"),
    ];

    [Fact]
    public async Task Assisted_scopes_that_wait_for_one_of_them_leave_it_a_thread()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker worker = await Worker.StartAsync(
            [$"Ccr:LogFolder={Folder}/log", "Replica=burst", .. orders.Settings, .. stock.Settings], OneThread);

        worker.Write(1, orders, stock);

        string answer = await worker.AnswerAsync();
        if (!Regex.IsMatch(answer, "^((manager|database|committed) ?){6}$"))
        {
            await worker.KillAsync();
            Assert.Fail($"{answer}\n{await worker.Errors}");
        }

        await AssertEndedAsync(6, isThere: true, orders, stock);
    }

    /// <summary>The event that ends a synchronous read from a socket can be queued in the pool.</summary>
    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task A_thread_that_waits_in_the_driver_is_replaced()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker worker = await Worker.StartAsync(
            [$"Ccr:LogFolder={Folder}/log", "Replica=burst", .. orders.Settings, .. stock.Settings], OneThread);
        await orders.AskAsync("""
            CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql
                AS 'BEGIN PERFORM pg_advisory_xact_lock_shared(28); RETURN NULL; END';
            CREATE CONSTRAINT TRIGGER wait AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION wait()
            """);
        await using Npgsql.NpgsqlConnection holder = new($"{orders.Text};Pooling=false");
        await holder.OpenAsync();
        await ExecuteAsync(holder, "SELECT pg_advisory_lock(28)");

        worker.Write(1, orders, stock);

        await Until.TrueAsync(
            async () => await orders.AskAsync("SELECT count(*) FROM pg_locks WHERE objid = 28 AND NOT granted") == "6",
            "all six scopes wait in PREPARE", 20_000);
        await holder.CloseAsync();
        await worker.AnswerAsync();
        await Until.TrueAsync(
            async () => !await orders.HasPreparedAsync() && !await stock.HasPreparedAsync(), "nothing is prepared");
    }

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task A_commit_does_not_wait_until_the_pool_finds_that_it_is_starved()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker worker = await Worker.StartAsync(
            [$"Ccr:LogFolder={Folder}/log", "Ccr:DatabasesDecide=false", .. orders.Settings, .. stock.Settings],
            OneThread);

        worker.Write(1, orders, stock);

        Assert.Equal("manager", await worker.AnswerAsync());
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }
}
