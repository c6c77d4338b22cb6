using System.Transactions;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>SQL on a connection from OpenNpgsql cannot commit, and its rollback is never taken for a commit.</summary>
[Trait("Category", "Integration")]
public sealed class LentEndTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_commit_fails_and_leaves_nothing(bool isTraced)
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        using NpgsqlTrace? trace = isTraced ? new() : null;

        foreach (string sql in (string[])["COMMIT", "COMMIT AND CHAIN", "END; BEGIN", "PREPARE TRANSACTION 'mine'"])
        {
            await Assert.ThrowsAnyAsync<Exception>(() => ccr.RunAsync(async cancel =>
            {
                await InsertAsync(await ccr.OpenAsync("orders", cancel), 1);
                await using NpgsqlConnection lent = ccr.OpenNpgsql("orders");
                await ExecuteAsync(lent, sql);
            }));

            await AssertEndedAsync(1, isThere: false, orders);
        }
    }

    [Theory]
    [InlineData("ROLLBACK; BEGIN", true, true)]
    [InlineData("ROLLBACK AND CHAIN", false, true)]
    [InlineData("ROLLBACK; BEGIN", true, false)]
    public async Task Another_transaction_in_its_place_is_damage(string sql, bool hasOther, bool completes)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        TaskCompletionSource damaged = new(TaskCreationOptions.RunContinuationsAsynchronously);
        ccr.Transactions.Damaged += (_, _) => damaged.TrySetResult();

        Exception? error = await Record.ExceptionAsync(async () =>
        {
            using TransactionScope scope = Scope();
            await (hasOther ? InsertAsync(await ccr.OpenAsync("stock"), 1) : Task.CompletedTask);
            await using NpgsqlConnection lent = ccr.OpenNpgsql("orders");
            await InsertAsync(lent, 1);
            await ExecuteAsync(lent, sql);
            if (completes)
            {
                scope.Complete();
            }
        });

        Assert.True(error is not null || !completes);
        await damaged.Task.WaitAsync(Wait.Limit);
        await AssertEndedAsync(1, isThere: false, orders, stock);
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("ROLLBACK; INSERT INTO t VALUES (1)")]
    [InlineData("ROLLBACK; BEGIN; INSERT INTO t VALUES (1); COMMIT")]
    public async Task A_write_after_its_rollback_is_rejected_and_the_pools_session_can_write_again(string sql)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr =
            await StartAsync([orders with { User = $"{orders.User};No Reset On Close=true" }, stock]);

        foreach (bool hasWorked in (bool[])[false, true])
        {
            await Assert.ThrowsAnyAsync<Exception>(() => ccr.RunAsync(async cancel =>
            {
                await (hasWorked ? InsertAsync(await ccr.OpenAsync("orders", cancel), 1) : Task.CompletedTask);
                await using NpgsqlConnection lent = ccr.OpenNpgsql("orders");
                await ExecuteAsync(lent, sql);
            }));
            await AssertEndedAsync(1, isThere: false, orders);
        }

        await WriteAsync(ccr, 2, stock, orders);
        await Assert.ThrowsAsync<IOException>(() => ccr.RunAsync(async cancel =>
        {
            await InsertAsync(await ccr.OpenAsync("orders", cancel), 1);
            throw new IOException();
        }));
        await using (NpgsqlConnection outside = ccr.OpenNpgsql("orders"))
        {
            await InsertAsync(outside, 3);
        }

        await AssertEndedAsync(2, isThere: true, orders, stock);
        await AssertEndedAsync(3, isThere: true, orders);
    }

    [Theory]
    [InlineData(false, "SELECT 1")]
    [InlineData(false, "COMMIT")]
    [InlineData(true, "COMMIT")]
    public async Task The_rollback_of_a_savepoint_around_it_changes_nothing(bool isBySql, string last)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);

        Exception? error = await Record.ExceptionAsync(() => ccr.RunAsync(async cancel =>
        {
            await InsertAsync(await ccr.OpenAsync("stock", cancel), 1);
            await ExecuteAsync(await ccr.OpenAsync("orders", cancel), "SAVEPOINT a");
            if (isBySql)
            {
                await LendAsync("INSERT INTO t VALUES (2)");
                await ExecuteAsync(await ccr.OpenAsync("orders", cancel), "ROLLBACK TO a");
            }
            else
            {
                await Assert.ThrowsAsync<PostgresException>(
                    () => ccr.RunInSavepointAsync(_ => LendAsync("INSERT INTO t VALUES (2); SELECT 1 / 0"), cancel));
            }

            await LendAsync($"INSERT INTO t VALUES (1); SAVEPOINT b; ROLLBACK TO b; {last}");
        }));

        Assert.Equal(last == "COMMIT", error is not null);
        await AssertEndedAsync(1, isThere: error is null, orders, stock);
        await AssertEndedAsync(2, isThere: false, orders);

        async Task LendAsync(string sql)
        {
            await using NpgsqlConnection lent = ccr.OpenNpgsql("orders");
            await ExecuteAsync(lent, sql);
        }
    }
}
