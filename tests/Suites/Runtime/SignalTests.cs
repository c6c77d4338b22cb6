using System.Transactions;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>A program without a host gets SIGTERM within a commit.</summary>
[Trait("Category", "Integration")]
public sealed class SignalTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    public async Task The_commit_ends_before_the_process()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using Worker worker = await StartWorkerAsync(orders, stock);
        await using NpgsqlConnection blocker = await BlockCommitsAsync(orders);
        worker.Write(1, orders, stock);
        await Until.TrueAsync(stock.HasPreparedAsync, "the commit is under way");

        await worker.SignalAsync("TERM");
        Assert.False(await orders.HasAsync(1));
        Assert.True(await stock.HasPreparedAsync());
        await blocker.CloseAsync();

        Assert.Equal(143, await worker.ExitCodeAsync());
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    [Fact]
    public async Task An_assisted_commit_is_waited_for_and_the_next_one_is_held_back_only_for_a_while()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await using NpgsqlConnection blocker = await BlockCommitsAsync(orders);
        Task first = Task.Run(() => AssistedAsync(1));
        await Until.TrueAsync(
            async () => await orders.AskAsync("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1",
            "the commit is under way");

        TaskCompletionSource survived = new();
        Task drained = ccr.Client.Commits.CloseUntil(survived.Task);
        Task second = Task.Run(() => AssistedAsync(2));
        Assert.False(drained.IsCompleted);
        await blocker.CloseAsync();
        await drained.WaitAsync(TimeSpan.FromMinutes(1));
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await AssertEndedAsync(2, isThere: false, orders, stock);

        survived.SetResult();
        await Task.WhenAll(first, second);
        await AssertEndedAsync(2, isThere: true, orders, stock);

        async Task AssistedAsync(int row)
        {
            using TransactionScope scope = Scope();
            await ccr.AssistAsync(["orders", "stock"]);
            foreach (Db one in new[] { orders, stock })
            {
                await using NpgsqlConnection connection = new(one.Text);
                await connection.OpenAsync();
                await InsertAsync(connection, row);
            }

            scope.Complete();
        }
    }

    /// <summary>PREPARE and COMMIT wait in a deferred trigger until this connection is closed.</summary>
    private static async Task<NpgsqlConnection> BlockCommitsAsync(Db database)
    {
        NpgsqlConnection blocker = new($"{database.Text};Pooling=false");
        await blocker.OpenAsync();
        await ExecuteAsync(blocker, """
            CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS
                'BEGIN PERFORM pg_advisory_xact_lock_shared(1); RETURN NULL; END';
            CREATE CONSTRAINT TRIGGER waits AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION wait();
            SELECT pg_advisory_lock(1)
            """);
        return blocker;
    }
}
