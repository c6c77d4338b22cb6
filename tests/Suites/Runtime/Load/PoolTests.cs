using System.Data.Common;
using System.Transactions;
using Ccr.Resources.Xa;
using MySqlConnector;
using Npgsql;

namespace Ccr.Load.Tests;

/// <summary>More transactions than the connection pools have room for.</summary>
[Trait("Servers", "MariaDB")]
[Trait("Category", "Integration")]
public sealed class PoolTests(LoadServers servers) : LoadTest(servers)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    [Theory]
    [InlineData("pp", 10)]
    [InlineData("pm", 1)]
    [InlineData("ppp", 3)]
    public async Task Transactions_that_fill_the_pools_in_different_orders_all_commit(string kinds, int size)
    {
        await StartAsync(kinds, $"Maximum Pool Size={size}");
        Func<Task> full = Barrier(size * kinds.Length);

        await AllAsync(10 * size, n => ScopeAsync(() => AddEverywhereAsync(n, first: n, full)));

        await AssertTotalsAsync(10 * size);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public async Task Assisted_scopes_that_fill_their_own_pools_in_different_orders_all_commit(int size)
    {
        await StartAsync(more: $"Maximum Pool Size={size}");

        await AllAsync(8 * size, n => ScopeAsync(async () =>
        {
            await Ccr.AssistAsync(["orders", "stock"]);
            await AddOnOwnConnectionAsync(Banks[n % 2], n);
            await Task.Delay(4 * Pause);
            await AddOnOwnConnectionAsync(Banks[1 - (n % 2)], n);
        }));

        await AssertTotalsAsync(8 * size);
    }

    [Fact]
    public async Task Assisted_scopes_with_larger_pools_than_Ccrs_do_not_queue()
    {
        await StartAsync(more: "Maximum Pool Size=2;Timeout=5");
        Func<Task> allRun = Barrier(12);

        await AllAsync(12, n => ScopeAsync(async () =>
        {
            await Ccr.AssistAsync(["orders", "stock"]);
            await AddOnOwnConnectionAsync(Banks[0] with { More = "" }, n);
            await allRun();
            await AddOnOwnConnectionAsync(Banks[1] with { More = "" }, n);
        }));

        await AssertTotalsAsync(12);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Assisted_scopes_that_add_their_second_database_later_all_commit(bool isManaged)
    {
        await StartAsync(more: "Maximum Pool Size=2");

        await AllAsync(12, n => ScopeAsync(async () =>
        {
            (Bank first, Bank second) = (Banks[n % 2], Banks[1 - (n % 2)]);
            await Ccr.AssistAsync([first.Name]);
            await AddOnOwnConnectionAsync(first, n);
            await Task.Delay(4 * Pause);
            await Ccr.AssistAsync(isManaged ? [first.Name] : [second.Name]);
            await (isManaged ? AddAsync(second.Name, n) : AddOnOwnConnectionAsync(second, n));
        }));

        await AssertTotalsAsync(12);
    }

    [Fact]
    public async Task After_a_timeout_a_statement_on_an_assisted_connection_does_not_commit_by_itself()
    {
        await StartAsync(more: "Maximum Pool Size=2");
        await Ccr.RunAsync(_ => AddEverywhereAsync());

        for (int i = 0; i < 3; i++) // more than the pool has connections
        {
            await Assert.ThrowsAnyAsync<Exception>(() => Ccr.RunAsync(
                async cancel =>
                {
                    await Ccr.AssistAsync(["orders", "stock"], cancel);
                    await AddOnOwnConnectionAsync(Banks[1], 1);
                    await using NpgsqlConnection own = new(Banks[0].Text);
                    await own.OpenAsync(cancel);
                    await own.ExecuteAsync("UPDATE accounts SET balance = 10 WHERE id = 2");
                    await Until.TrueAsync(
                        async () => await Banks[0].AskAsync(
                            "SELECT id FROM accounts WHERE id = 2 FOR UPDATE SKIP LOCKED") == "2",
                        "it is rolled back");
                    await Task.Delay(4 * Pause, CancellationToken.None);
                    await own.ExecuteAsync("UPDATE accounts SET balance = 100 WHERE id = 3");
                },
                new() { Timeout = TimeSpan.FromSeconds(0.5) }));
        }

        await AllAsync(2, n => AddOnOwnConnectionAsync(Banks[n - 1], 1));
        await AssertTotalsAsync(2);
    }

    [Fact]
    public async Task Assisted_scopes_with_one_order_use_their_whole_pools_also_with_inner_scopes()
    {
        await StartAsync(more: "Maximum Pool Size=3");
        Func<Task> full = Barrier(3);

        await AllAsync(12, n => ScopeAsync(async () =>
        {
            await Ccr.AssistAsync(["orders", "stock"]);
            await AddOnOwnConnectionAsync(Banks[0], n);
            await full();
            await ScopeAsync(
                async () =>
                {
                    await Ccr.AssistAsync(["orders", "stock"]);
                    await AddOnOwnConnectionAsync(Banks[1], n);
                },
                TransactionScopeOption.RequiresNew);
        }));

        await AssertTotalsAsync(12);
    }

    [Theory]
    [InlineData("pp")]
    [InlineData("pm")]
    public async Task Data_sources_of_the_application_do_not_deadlock_and_keep_their_session_settings(string kinds)
    {
        await CreateAsync(kinds, "Maximum Pool Size=2");
        await StartAsync();
        XaDatabase[] own = [.. Banks.Select(WithOwnSource)];
        await Ccr.RunAsync(_ => AddEverywhereAsync());
        Func<Task> full = Barrier(4);

        await AllAsync(12, async n =>
        {
            await using Client.AtomicAction action = await Ccr.BeginAsync();
            foreach (int i in (int[])[n % 2, 1 - (n % 2)])
            {
                string one = Banks[i].IsMySql ? "@amount" : "current_setting('shop.amount')::int";
                await using DbCommand add = (await action.OpenAsync(own[i])).CreateCommand();
                add.CommandText = $"UPDATE accounts SET balance = balance + {one} WHERE id = {n}";
                await add.ExecuteNonQueryAsync();
                await full();
            }

            await action.CommitAsync();
        });

        await AssertTotalsAsync(13);
        Array.ForEach(own, one => one.Source.Dispose());
    }

    [Fact]
    public async Task They_also_commit_while_other_code_holds_a_part_of_each_pool()
    {
        await StartAsync(more: "Maximum Pool Size=4");
        await using DbConnection one = await Ccr.Database("orders").Source.OpenConnectionAsync();
        await using DbConnection other = await Ccr.Database("stock").Source.OpenConnectionAsync();
        Func<Task> full = Barrier(6);

        await AllAsync(40, n => ScopeAsync(() => AddEverywhereAsync(n, first: n, full)));

        await AssertTotalsAsync(40);
    }

    [Fact]
    public async Task Inner_transactions_commit_although_their_outer_ones_fill_the_pool()
    {
        await StartAsync("p", "Maximum Pool Size=4");
        Func<Task> full = Barrier(4);

        await AllAsync(20, n => ScopeAsync(async () =>
        {
            await AddEverywhereAsync(n, between: full);
            await ScopeAsync(() => AddAsync("orders", 100 + n), TransactionScopeOption.RequiresNew);
        }));

        await AssertTotalsAsync(40);
    }

    [Fact]
    public async Task A_transaction_gets_a_connection_when_all_holders_wait_for_its_row()
    {
        await CreateAsync();
        Banks[1] = Banks[1] with { More = "Maximum Pool Size=2" };
        await StartAsync();
        Func<Task> all = Barrier(3);

        await Task.WhenAll(ScopeAsync(() => AddEverywhereAsync(between: all)), AllAsync(2, n => ScopeAsync(async () =>
        {
            await AddAsync("stock", 10 + n);
            await all();
            await AddAsync("orders", 1);
        })));

        await AssertTotalsAsync(3);
    }

    [Fact]
    public async Task One_order_uses_the_whole_pool_and_no_more()
    {
        await StartAsync(more: "Maximum Pool Size=5");
        Func<Task> full = Barrier(5);
        int[] backends = new int[30];

        await AllAsync(backends.Length, n => ScopeAsync(async () =>
        {
            await AddEverywhereAsync(n);
            backends[n - 1] = await (await Ccr.OpenAsync("stock")).ExecuteScalarAsync<int>("SELECT pg_backend_pid()");
            await full();
        }));

        Assert.Equal(5, backends.Distinct().Count());
    }

    [Theory]
    [InlineData("p", "Timeout=3", "NpgsqlException")]
    [InlineData("m", "Connection Timeout=3", "MySqlException")]
    public async Task The_excess_fails_once_with_the_drivers_type_and_the_name_of_the_pool(
        string kind, string timeout, string type)
    {
        await StartAsync(kind, $"Maximum Pool Size=1;{timeout}");
        int attempts = 0;
        await using (Client.AtomicAction holder = await Ccr.BeginAsync())
        {
            await holder.OpenAsync(Ccr.Database("orders"));
            using CancellationTokenSource impatient = new(100);
            await Assert.ThrowsAnyAsync<OperationCanceledException>(
                () => Ccr.RunAsync(async cancel => await Ccr.OpenAsync("orders", cancel), impatient.Token));

            DbException full = await Assert.ThrowsAnyAsync<DbException>(
                () => Ccr.RunAsync(_ => AddAsync("orders", ++attempts)));

            Assert.Equal((type, true, 1), (full.GetType().Name, full.IsTransient, attempts));
            Assert.Matches("no connection to orders .* All 1 are in use", full.Message);
        }

        await Ccr.RunAsync(_ => AddEverywhereAsync());
        await AssertTotalsAsync(1);
    }

    [Theory]
    [InlineData("pp", "ALTER USER {0} CONNECTION LIMIT 25")]
    [InlineData("pm", "ALTER USER {0} WITH MAX_USER_CONNECTIONS 25")]
    public async Task Transactions_queue_when_the_server_takes_fewer_connections_than_the_pool(
        string kinds, string limit)
    {
        await CreateAsync(kinds);
        await Banks[1].AskAsync(limit.Replace("{0}", Banks[1].Own, StringComparison.Ordinal));
        await StartAsync();
        await ScopeAsync(() => AddEverywhereAsync());
        object? manager = Ccr.Client.Manager;

        await AllAsync(150, n => ScopeAsync(
            () => AddEverywhereAsync(n, first: 1, () => Task.Delay(Pause))));

        await AssertTotalsAsync(151);
        Assert.Equal(manager, Ccr.Client.Manager);
    }

    [Fact]
    public async Task Two_databases_share_the_connections_of_one_server()
    {
        await CreateAsync();
        string user = Banks[0].Own;
        await Banks[0].AskAsync($"GRANT {Banks[1].Own} TO {user}; ALTER USER {user} CONNECTION LIMIT 40");
        Banks[1] = Banks[1] with { More = $"Username={user}" };
        await StartAsync();
        await ScopeAsync(() => AddEverywhereAsync());
        int inBoth = 0, committed = 1;
        TaskCompletionSource shared = Signal();
        Task done = shared.Task.WaitAsync(TimeSpan.FromSeconds(30));

        await AllAsync(45, async n =>
        {
            while (!done.IsCompleted)
            {
                await Ccr.RunAsync(async cancel =>
                {
                    await AddEverywhereAsync(n, between: () => Task.Delay(Pause, cancel));
                    _ = Interlocked.Increment(ref inBoth) >= 12 && committed > 45 && shared.TrySetResult();
                    await Task.Delay(4 * Pause, cancel);
                    Interlocked.Decrement(ref inBoth);
                });
                Interlocked.Increment(ref committed);
            }
        });

        await done;
        await AssertTotalsAsync(committed);
    }

    [Fact]
    public async Task A_scope_that_times_out_in_the_queue_says_so()
    {
        await StartAsync("p", "Maximum Pool Size=1;Timeout=60");
        await using Client.AtomicAction holder = await Ccr.BeginAsync();
        await holder.OpenAsync(Ccr.Database("orders"));
        using TransactionScope scope =
            new(TransactionScopeOption.Required, TimeSpan.FromSeconds(1), TransactionScopeAsyncFlowOption.Enabled);

        Exception error = await Assert.ThrowsAsync<TransactionAbortedException>(() => AddAsync("orders", 1));

        Assert.IsType<TimeoutException>(error.InnerException);
    }

    [Fact]
    public async Task A_timeout_frees_its_locks_although_the_pool_is_full()
    {
        await StartAsync("p", "Maximum Pool Size=1;Timeout=60");

        await Ccr.RunAsync(_ => AddAsync("orders", 1));

        Task slow = Ccr.RunAsync(
            _ => ExecuteAsync("orders", "UPDATE accounts SET balance = 100 WHERE id = 1; SELECT pg_sleep(60)"),
            new() { Timeout = TimeSpan.FromSeconds(2) });

        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => slow.WaitAsync(TimeSpan.FromSeconds(20)));
        Assert.True(slow.IsCompleted);
        Assert.IsNotType<NpgsqlException>(error);
        await Banks[0].AskAsync("SET lock_timeout = '15s'; UPDATE accounts SET balance = balance + 1 WHERE id = 1");
        await AssertTotalsAsync(2);
    }

    private static async Task AddOnOwnConnectionAsync(Bank bank, int row)
    {
        await using NpgsqlConnection own = new(bank.Text);
        await own.ExecuteAsync($"UPDATE accounts SET balance = balance + 1 WHERE id = {row}");
    }

    /// <summary>A data source whose callback gives each session a value that the connection string lacks.</summary>
    private static XaDatabase WithOwnSource(Bank bank) => bank.IsMySql
        ? new(
            bank.Name,
            new MySqlDataSourceBuilder($"{bank.Text};AutoEnlist=false;AllowUserVariables=true")
                .UseConnectionOpenedCallback(async (opened, _) => await opened.Connection.ExecuteAsync("SET @amount=1"))
                .Build(),
            new MySqlDialect())
        : new(
            bank.Name,
            new NpgsqlDataSourceBuilder($"{bank.Text};Enlist=false;No Reset On Close=true")
                .UsePhysicalConnectionInitializer(
                    one => one.Execute("SET shop.amount = 1"), one => one.ExecuteAsync("SET shop.amount = 1"))
                .Build(),
            new PostgreSqlDialect());
}
