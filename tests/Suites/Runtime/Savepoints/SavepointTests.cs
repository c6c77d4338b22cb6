using System.Data.Common;
using System.Transactions;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>RunInSavepointAsync with plain SQL, messages and callbacks.</summary>
[Trait("Category", "Integration")]
public sealed class SavepointTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    private CcrRuntime _ccr = null!;

    internal static async Task UndoAsync(ICcrRunner ccr, Func<Task> work) => Assert.Equal(7,
        await ccr.RunInSavepointAsync(
            async _ =>
            {
                await work();
                return 7;
            },
            commitIf: _ => false));

    [Fact]
    public async Task Nested_parts_are_undone_in_every_kind_of_database()
    {
        string[] all = ["cart", "orders", "stock"];
        Db[] databases = [await DatabaseAsync("orders"), await DatabaseAsync("stock", isMariaDb: true)];
        await using CcrRuntime ccr = _ccr =
            await StartAsync(databases, more => more.AddSqlite("cart", $"Data Source={Folder}/cart.db"));
        await using DbConnection cart = ccr.CreateConnection("cart");
        await cart.ExecuteAsync("CREATE TABLE t (id int)");
        await ccr.RunAsync(async cancel =>
        {
            await UndoAsync(ccr, () => ccr.RunInSavepointAsync(_ => PutAsync(1, all))); // opens them
            await PutAsync(2, all);
            await ccr.RunInSavepointAsync(
                async _ =>
                {
                    await PutAsync(3, all);
                    await UndoAsync(ccr, () => PutAsync(4, all));
                },
                cancel);
            foreach (string name in all)
            {
                await Assert.ThrowsAnyAsync<DbException>(() => UndoAsync(ccr, async () =>
                {
                    await PutAsync(5, all);
                    await (await ccr.OpenAsync(name)).ExecuteAsync("DELETE FROM missing");
                }));
            }

            await Task.WhenAll(
                UndoAsync(ccr, () => PutAsync(6, all)), ccr.RunInSavepointAsync(_ => PutAsync(7, all), cancel));
        });
        await ccr.RunAsync(async cancel =>
        {
            await ccr.OpenAsync("cart", BranchMode.ReadOnly, cancel);
            await ccr.OpenAsync("stock", BranchMode.ReadOnly, cancel);
            await UndoAsync(ccr, () => PutAsync(8, "orders"));
        });
        Assert.All(await Task.WhenAll(all.Select(RowsAsync)), rows => Assert.Equal("2 3 7", rows));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Messages_and_callbacks_are_discarded(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        await using CcrRuntime ccr = await StartAloneAsync(Broker, orders);
        await SendInPartsAsync(ccr, ccr.Outbox, ccr.Inbox);
        await HasRowsAsync(orders, "outbox", 0);
        Assert.Equal(["b", "e"], Broker.Bodies);
    }

    [Fact]
    public async Task The_fake_does_the_same()
    {
        FakeCcr ccr = new();
        await SendInPartsAsync(ccr, ccr, ccr);
        Assert.Equal(["b", "e"], ccr.Messages.Select(Broker.TextOf));
    }

    [Fact]
    public async Task Other_tasks_and_transactions_never_lose_or_keep_a_write_silently()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = _ccr = await StartAsync([orders]);
        foreach (string[] openedBefore in new string[][] { [], ["orders"] })
        {
            await AbortsAsync("Another task", async () =>
            {
                await PutAsync(1, openedBefore);
                TaskCompletionSource begun = new();
                Task other = PutAfterAsync(begun.Task, 2);
                await UndoAsync(ccr, () => Task.WhenAll(Task.Run(begun.SetResult), other));
            });
        }

        await AbortsAsync("overlaps", () =>
            UndoAsync(ccr, async () => await (await ccr.OpenAsync("orders")).BeginTransactionAsync()));
        await Assert.ThrowsAsync<TransactionAbortedException>(() => ccr.RunAsync(_ => UndoAsync(ccr, async () =>
        {
            await using NpgsqlConnection own = new($"{orders.Text};Enlist=true;Pooling=false");
            await own.ExecuteAsync("INSERT INTO t VALUES (3)");
        })));
        await ccr.RunAsync(async cancel =>
        {
            (TaskCompletionSource go, Task late) = (new(), Task.CompletedTask);
            await UndoAsync(ccr, () => Task.FromResult(late = PutAfterAsync(go.Task, 4)));
            await PutAsync(5, "orders");
            go.SetResult();
            await Assert.ThrowsAsync<InvalidOperationException>(() => late);
            await UndoAsync(ccr, async () =>
            {
                await using NpgsqlConnection lent = ccr.OpenNpgsql("orders");
                await InsertAsync(lent, 6);
                using TransactionScope apart =
                    new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
                await ccr.RunAsync(_ => PutAsync(7, "orders"));
            });
            await using DbConnection joining = ccr.CreateConnection("orders");
            await joining.OpenAsync(cancel);
            await using DbTransaction around = await joining.BeginTransactionAsync(cancel);
            await InsertAsync(joining, 8);
            await UndoAsync(ccr, () => InsertAsync(joining, 9));
            await around.CommitAsync(cancel);
        });
        Assert.Equal("5 7 8", await RowsAsync("orders"));
    }

    [Fact]
    public async Task A_lost_session_in_a_part_is_retried_with_the_whole_work()
    {
        await using CcrRuntime ccr = _ccr = await StartAsync([await DatabaseAsync("orders")]);
        int attempts = 0;
        await ccr.RunAsync(async cancel =>
        {
            await PutAsync(++attempts, "orders");
            await Record.ExceptionAsync(() => UndoAsync(ccr, async () => await (await ccr.OpenAsync("orders"))
                .ExecuteAsync($"SELECT pg_terminate_backend(pg_backend_pid()) WHERE {attempts} = 1")));
        });
        Assert.Equal("2", await RowsAsync("orders"));
    }

    [Fact]
    public async Task Each_connection_keeps_its_own_settings()
    {
        const string Read = "SELECT current_setting('app.tenant')";
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")]);
        await ccr.RunAsync(async cancel =>
        {
            await using DbConnection a = ccr.CreateConnection("orders"), b = ccr.CreateConnection("orders");
            await a.OpenAsync(cancel);
            await b.OpenAsync(cancel);
            await b.ExecuteAsync("SET app.tenant = 'b'");
            await a.ExecuteAsync("SET app.tenant = 'a'");
            await UndoAsync(ccr, () => b.ExecuteAsync(Read));
            Assert.Equal("ba", await b.QuerySingleAsync<string>(Read) + await a.QuerySingleAsync<string>(Read));
        });
    }

    private static async Task SendInPartsAsync(ICcrRunner ccr, ICcrOutbox outbox, ICcrInbox inbox)
    {
        string called = "";
        await ccr.RunAsync(async cancel =>
        {
            await UndoAsync(ccr, () => ccr.RunInSavepointAsync(_ => StepAsync('b')));
            await ccr.RunInSavepointAsync(_ => StepAsync('b'), cancel);
            await UndoAsync(ccr, () => ccr.RunAsync(_ => StepAsync('c'), commitIf: _ => false));
            await Assert.ThrowsAsync<TransactionAbortedException>(
                () => ccr.RunInSavepointAsync(inner => ccr.RunAsync(_ => StepAsync('c'), _ => false, inner), cancel));
        });
        await ccr.RunAsync(_ => UndoAsync(ccr, () => StepAsync('d')));
        await UndoAsync(ccr, () => StepAsync('d'));
        await ccr.RunInSavepointAsync(_ => StepAsync('e'));
        Assert.Equal("be", called);

        async Task<string> StepAsync(char name)
        {
            Assert.True(await inbox.TryAddAsync("steps", $"{name}"));
            ccr.AfterCommit(() => called += name);
            return await outbox.SendAsync("shipping", new[] { (byte)name }, "key");
        }
    }

    /// <summary>The work catches the error, and the transaction still does not commit.</summary>
    private async Task AbortsAsync(string reason, Func<Task> work)
    {
        Exception? caught = null;
        await Assert.ThrowsAsync<TransactionAbortedException>(
            () => _ccr.RunAsync(async _ => caught = await Record.ExceptionAsync(work)));
        Assert.Contains(reason, Assert.IsType<TransactionAbortedException>(caught).Message);
    }

    private async Task PutAfterAsync(Task signal, int row)
    {
        await signal;
        await PutAsync(row, "orders");
    }

    private async Task PutAsync(int row, params string[] databases)
    {
        foreach (string name in databases)
        {
            await InsertAsync(await _ccr.OpenAsync(name), row);
        }
    }

    private async Task<string> RowsAsync(string database)
    {
        await using DbConnection connection = _ccr.CreateConnection(database);
        return string.Join(' ', await connection.QueryAsync<int>("SELECT id FROM t ORDER BY id"));
    }
}
