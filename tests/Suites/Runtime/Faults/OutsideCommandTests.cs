using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Ccr.Runtime.SystemTransactions.Enlistment;
using MySqlConnector;
using Npgsql;

namespace Ccr.Runtime.Tests.Faults;

/// <summary>One rule for the commands on connections that are not in the transaction.</summary>
[Trait("Category", "Long")]
public sealed class OutsideCommandTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    private const string Insert = "INSERT INTO t VALUES (1)", Count = "SELECT count(*) FROM t";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_function_stops_retries_unless_the_catalog_says_that_it_only_reads(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using DbConnection own = isMariaDb ? new MySqlConnection(orders.Text) : new NpgsqlConnection(orders.Text);
        await own.OpenAsync();
        await ExecuteAsync(own, isMariaDb
            ? $"CREATE FUNCTION sell() RETURNS int DETERMINISTIC BEGIN {Insert}; RETURN 1; END"
            : $"CREATE FUNCTION sell() RETURNS void LANGUAGE sql AS '{Insert}'");
        await ExecuteAsync(own, isMariaDb
            ? "CREATE FUNCTION price() RETURNS int READS SQL DATA RETURN 1"
            : "CREATE FUNCTION price() RETURNS int STABLE LANGUAGE sql AS 'SELECT 1'");

        await RunTwiceAsync(ccr, () => ExecuteAsync(own, "BEGIN; SELECT price(), cos(0), count(*) FROM t; COMMIT"));
        CcrRefusedException error = await Assert.ThrowsAsync<CcrRefusedException>(
            () => RunTwiceAsync(ccr, () => ExecuteAsync(own, "SELECT Sell()")));
        await ccr.RunAsync(_ => ExecuteAsync(own, "SELECT sell()"));

        Assert.Contains("may have written to orders by sell", error.Message);
        Assert.Equal("2", await orders.AskAsync(Count));
    }

    [Fact]
    public async Task A_write_to_another_database_commits_but_is_not_repeated()
    {
        Db orders = await DatabaseAsync("orders"), reports = await DatabaseAsync("reports");
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using NpgsqlConnection own = new(reports.Text);
        await own.OpenAsync();

        await RunTwiceAsync(ccr, async () =>
        {
            await ExecuteAsync(own, "SELECT lower('A'), count(*) FROM t WHERE id IN (1, 2)");
            using TextReader rows = await own.BeginTextExportAsync("COPY t TO STDOUT");
            await rows.ReadToEndAsync();
        });
        await ccr.RunAsync(_ => ExecuteAsync(own, Insert));
        await Assert.ThrowsAsync<CcrRefusedException>(() => RunTwiceAsync(ccr, () => ExecuteAsync(own, Insert)));

        // A consumer would get its message again after any error.
        await Assert.ThrowsAsync<CcrRefusedException>(() => ccr.RunAsync(
            async _ =>
            {
                await ExecuteAsync(own, Insert);
                throw new FormatException();
            },
            new CcrRunOptions { IsOfConsumer = true }));
        Assert.Equal("3", await reports.AskAsync(Count));
    }

    [Theory]
    [InlineData(Insert)]
    [InlineData($"WITH sold AS ({Insert} RETURNING id) SELECT * FROM sold")]
    public async Task A_write_through_another_address_fails_the_transaction(string write)
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using NpgsqlConnection own = new($"{orders.Text};Host=localhost;Port={PostgreSql.Port}");
        await own.OpenAsync();

        CcrRefusedException error =
            await Assert.ThrowsAsync<CcrRefusedException>(() => ccr.RunAsync(_ => ExecuteAsync(own, write)));

        Assert.Equal(RefusalCode.EffectOutside, error.Refusal.Code);
    }

    [Theory]
    [InlineData("before")]
    [InlineData("after")]
    [InlineData("assisted")]
    public async Task A_write_beside_a_scope_that_Ccr_joins_fails_it(string when)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);
        await using NpgsqlConnection own = new(orders.Text);
        await own.OpenAsync();

        Exception error = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            using TransactionScope scope = Scope();
            if (when == "before")
            {
                await ExecuteAsync(own, Insert);
            }
            else if (when == "assisted")
            {
                await ccr.AssistAsync(["orders", "stock"]);
            }

            foreach (Db one in (Db[])[orders, stock])
            {
                await using DbConnection joined =
                    when == "assisted" ? new NpgsqlConnection(one.Text) : ccr.CreateConnection(one.Name);
                await joined.OpenAsync();
                await InsertAsync(joined, 2);
            }

            await Assert.ThrowsAsync<CcrRefusedException>(() => ExecuteAsync(own, Insert));
            scope.Complete();
        });

        Assert.Contains("a driver's own connection", $"{error}");
        await AssertEndedAsync(2, isThere: false, orders, stock);
    }

    [Theory]
    [InlineData(TransactionScopeOption.Required, "0")]
    [InlineData(TransactionScopeOption.RequiresNew, "0")]
    [InlineData(TransactionScopeOption.Suppress, "1")]
    public async Task The_task_of_an_inner_scope_outlives_a_failed_attempt_only_under_Suppress(
        TransactionScopeOption option, string rows)
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        TaskCompletionSource hasFailed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task late = Task.CompletedTask;

        await Assert.ThrowsAsync<FormatException>(() => ccr.RunAsync(_ =>
        {
            new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled).Dispose();
            using (TransactionScope inner = new(option, TransactionScopeAsyncFlowOption.Enabled))
            {
                late = WriteLaterAsync();
                inner.Complete();
            }

            throw new FormatException();
        }));
        hasFailed.SetResult();

        Assert.Equal(rows == "0", await Record.ExceptionAsync(() => late) is TransactionAbortedException);
        Assert.Equal(rows, await orders.AskAsync(Count));

        async Task WriteLaterAsync()
        {
            await hasFailed.Task;
            await using DbConnection connection = ccr.CreateConnection("orders");
            await connection.OpenAsync();
            await ExecuteAsync(connection, Insert);
        }
    }

    [Fact]
    public async Task RunAsync_does_not_join_a_scope_that_is_bound_to_its_thread()
    {
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")]);
        Task run, savepoint;

        using (new TransactionScope())
        {
            run = ccr.RunAsync(_ => throw new FormatException());
            savepoint = ccr.RunInSavepointAsync(_ => throw new FormatException());
        }

        Assert.Contains("AsyncFlowOption", (await Assert.ThrowsAsync<InvalidOperationException>(() => run)).Message);
        await Assert.ThrowsAsync<InvalidOperationException>(() => savepoint);
    }

    [Fact]
    public async Task The_start_proves_that_Ccr_sees_both_drivers()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock", isMariaDb: true);

        await using CcrRuntime ccr = await StartAsync([orders, stock]);

        Assert.DoesNotContain([ccr.Database("orders"), ccr.Database("stock")], DriverProof.IsNeededFor);
        Assert.Null(DriverProof.Problem);
    }

    /// <summary>The first attempt ends with a transient error.</summary>
    private static Task RunTwiceAsync(CcrRuntime ccr, Func<Task> work)
    {
        int attempts = 0;
        return ccr.RunAsync(async _ =>
        {
            await work();
            if (++attempts == 1)
            {
                throw new NpgsqlException("Lost.", new IOException());
            }
        });
    }
}
