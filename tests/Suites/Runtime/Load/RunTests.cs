using System.Transactions;
using Ccr.Client;
using Npgsql;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Load.Tests;

/// <summary>What RunAsync commits, retries and reports.</summary>
[Trait("Servers", "MariaDB")]
[Trait("Category", "Integration")]
public sealed class RunTests(LoadServers servers) : LoadTest(servers)
{
    private int _attempts;

    [Fact]
    public async Task It_returns_the_result_of_the_attempt_that_commits()
    {
        await StartAsync("pm");

        int result = await Ccr.RunAsync(async _ =>
        {
            await ExecuteAsync("stock", "SELECT 1 FROM accounts WHERE id = 1 FOR UPDATE NOWAIT");
            await AddEverywhereAsync();
            await (++_attempts < 3 ? FailAsync(_attempts == 1 ? "40001" : "40P01") : Task.CompletedTask);
            return _attempts;
        });

        Assert.Equal(3, result);
        Assert.Null(Transaction.Current);
        await AssertTotalsAsync(1);
    }

    [Fact]
    public async Task Retries_are_bounded_and_only_for_transient_errors()
    {
        await StartAsync();

        Assert.Equal(1, await AttemptsAsync("23505", new()));
        Assert.Equal(1, await AttemptsAsync("40003", new()));
        Assert.Equal(3, await AttemptsAsync("40001", new() { RetriesMax = 2 }));
        Assert.Equal(1, await AttemptsAsync("40001", new() { RetryTimeout = TimeSpan.Zero }));
        await AssertTotalsAsync(0);

        async Task<int> AttemptsAsync(string state, CcrRunOptions options)
        {
            int attempts = 0;
            PostgresException last = await Assert.ThrowsAsync<PostgresException>(() => Ccr.RunAsync(
                _ => AddEverywhereAsync(++attempts, first: 1, () => FailAsync(state)), options));
            Assert.DoesNotContain("TransactionScope", last.Message);
            return attempts;
        }
    }

    [Fact]
    public async Task A_conflict_is_retried_although_the_work_reports_only_its_consequence()
    {
        await StartAsync();

        await Ccr.RunAsync(async _ =>
        {
            await (++_attempts < 3 ? Record.ExceptionAsync(() => FailAsync()).AsTask() : Task.CompletedTask);
            await (_attempts == 2 ? Task.CompletedTask : AddEverywhereAsync());
        });

        Assert.Equal(3, _attempts);
        await AssertTotalsAsync(1);
    }

    [Fact]
    public async Task A_session_that_the_server_ends_during_the_prepare_is_retried()
    {
        await CreateAsync();
        await Banks[1].AskAsync("""
            CREATE FUNCTION quit() RETURNS trigger LANGUAGE plpgsql AS
                $$ BEGIN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(5); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER quit AFTER UPDATE ON accounts INITIALLY DEFERRED
                FOR EACH ROW WHEN (NEW.id = 1) EXECUTE FUNCTION quit()
            """);
        await StartAsync();

        await Ccr.RunAsync(_ => AddEverywhereAsync(++_attempts));

        Assert.Equal(2, _attempts);
        await AssertTotalsAsync(1);
    }

    [Fact]
    public async Task Each_database_has_its_own_default_level_unless_one_is_given()
    {
        await CreateAsync();
        await Banks[1].AskAsync($"ALTER DATABASE {Banks[1].Own} SET default_transaction_isolation = 'repeatable read'");
        await StartAsync();

        Assert.Equal(["read committed", "repeatable read"], await Ccr.RunAsync(LevelsAsync));
        CcrRunOptions strict = new() { IsolationLevel = IsolationLevel.Serializable };
        Assert.Equal(["serializable", "serializable"], await Ccr.RunAsync(LevelsAsync, strict));
        await Assert.ThrowsAsync<InvalidOperationException>(
            () => Ccr.RunAsync(cancel => Ccr.RunAsync(LevelsAsync, strict, cancel)));

        Task<string[]> LevelsAsync(CancellationToken cancel) => Task.WhenAll(Banks.Select(async bank =>
            await (await Ccr.OpenAsync(bank.Name, cancel)).QuerySingleAsync<string>("SHOW transaction_isolation")));
    }

    [Fact]
    public async Task An_unknown_outcome_is_reported_and_not_repeated()
    {
        await CreateAsync("pm");
        using TcpProxy gate = new(Banks[1].Port);
        Banks[1] = Banks[1] with { Port = gate.Port, More = "SslMode=None" };
        await StartAsync();
        Task lost = gate.LoseAnswerAsync("ONE PHASE");

        await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => Ccr.RunAsync(_ => AddAsync("stock", ++_attempts)));

        await lost;
        Assert.Equal(1, _attempts);
        await AssertTotalsAsync(0, 1);
    }

    [Theory]
    [InlineData("p")]
    [InlineData("pp")]
    public async Task A_commit_blocks_no_thread_and_a_late_cancellation_does_not_hide_it(string kinds)
    {
        await CreateAsync(kinds);
        await Banks[0].AskAsync("CREATE TABLE codes (id int UNIQUE INITIALLY DEFERRED); GRANT ALL ON codes TO PUBLIC");
        await StartAsync();
        await using NpgsqlConnection other = new($"{Banks[0].Text}Pooling=false");
        await other.OpenAsync();
        await other.ExecuteAsync("BEGIN; INSERT INTO codes VALUES (1)");
        using CancellationTokenSource cancellation = new();

        // The work is synchronous, so the call returns only if the commit, which waits for the other one, is awaited.
        await Ccr.RunAsync(_ => AddEverywhereAsync());
        Task run = Ccr.RunAsync(
            _ =>
            {
                Array.ForEach(Banks, one => Ccr.Open(one.Name).Execute("UPDATE accounts SET balance = 1 WHERE id = 2"));
                return Task.FromResult(Ccr.Open("orders").Execute("INSERT INTO codes VALUES (1)"));
            },
            cancellation.Token);
        await Until.TrueAsync(
            async () => await Banks[0].AskAsync("SELECT 1 FROM pg_locks WHERE NOT granted") != "", "the commit waits");
        await cancellation.CancelAsync();
        await other.ExecuteAsync("ROLLBACK");

        await run;
        await AssertTotalsAsync(2);
    }

    [Fact]
    public async Task The_first_use_of_a_database_blocks_no_thread_while_the_store_is_slow()
    {
        await CreateAsync();
        await LoadServers.PostgreSql.ExecuteAsync($"ALTER DATABASE {Banks[1].Own} ALLOW_CONNECTIONS false");
        await StartAsync(configure: ccr => ccr.UseLogInDatabase("orders"));
        await Ccr.RunAsync(_ => AddAsync("orders", 1));
        await using NpgsqlConnection other = new($"{Banks[0].Text}Pooling=false");
        await other.OpenAsync();
        await other.ExecuteAsync("BEGIN; LOCK ccr.slots");
        await LoadServers.PostgreSql.ExecuteAsync($"ALTER DATABASE {Banks[1].Own} ALLOW_CONNECTIONS true");
        ThreadPool.GetMinThreads(out int before, out _);
        int most = before;

        Task runs = AllAsync(20, n => Ccr.RunAsync(_ => AddAsync("stock", n)));
        for (int i = 0; i < 8; i++)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100));
            ThreadPool.GetMinThreads(out int now, out _); // it rises with each thread that Ccr blocks
            most = Math.Max(most, now);
        }

        await other.ExecuteAsync("ROLLBACK");
        await runs;
        Assert.InRange(most - before, 0, 2);
        await AssertTotalsAsync(1, 20);
    }

    [Fact]
    public async Task A_cancellation_or_a_timeout_before_the_commit_rolls_back()
    {
        await StartAsync();
        using CancellationTokenSource cancellation = new();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => Ccr.RunAsync(_ => AddEverywhereAsync(between: cancellation.CancelAsync), cancellation.Token));
        TransactionAbortedException late = await Assert.ThrowsAsync<TransactionAbortedException>(() => Ccr.RunAsync(
            cancel => AddEverywhereAsync(++_attempts, between: () => Signal().Task.WaitAsync(cancel)),
            new() { Timeout = TimeSpan.FromSeconds(2) }));

        Assert.IsType<TimeoutException>(late.InnerException);
        Assert.Equal(1, _attempts);
        await AssertTotalsAsync(0);
    }

    [Fact]
    public async Task An_inner_call_joins_and_only_the_outer_one_retries()
    {
        await StartAsync();
        int outer = 0;

        await Ccr.RunAsync(async cancel =>
        {
            await ScopeAsync(() => AddEverywhereAsync(++outer));
            await Ccr.RunAsync(_ => ++_attempts == 1 ? FailAsync() : AddEverywhereAsync(), cancel);
        });

        Assert.Equal((2, 2), (outer, _attempts));
        await AssertTotalsAsync(2);
    }

    [Fact]
    public async Task A_failed_inner_call_prevents_the_commit_of_every_kind_of_transaction()
    {
        await StartAsync();

        await Assert.ThrowsAsync<TransactionAbortedException>(() => ScopeAsync(HalfAsync));
        await Assert.ThrowsAsync<TransactionAbortedException>(() => Ccr.RunAsync(_ => HalfAsync()));
        await using (AtomicAction action = await Ccr.BeginAsync())
        {
            using IDisposable entered = CcrAmbient.Enter(action);
            await HalfAsync();
            await Assert.ThrowsAsync<CcrRolledBackException>(() => action.CommitAsync());
        }

        await AssertTotalsAsync(0);

        Task HalfAsync() => Assert.ThrowsAsync<FormatException>(
            () => Ccr.RunAsync(_ => AddEverywhereAsync(between: () => throw new FormatException())));
    }

    [Fact]
    public async Task Own_connections_need_Assist_as_in_a_scope()
    {
        await StartAsync();

        await Assert.ThrowsAsync<TransactionAbortedException>(() => Ccr.RunAsync(_ => OwnAsync()));
        await Ccr.RunAsync(async cancel =>
        {
            await Ccr.AssistAsync(["orders", "stock"], cancel);
            await OwnAsync();
            await (++_attempts == 1 ? FailAsync() : Task.CompletedTask);
        });

        await AssertTotalsAsync(1);

        async Task OwnAsync()
        {
            foreach (Bank bank in Banks)
            {
                await using NpgsqlConnection own = new(bank.Text);
                await own.ExecuteAsync("UPDATE accounts SET balance = balance + 1 WHERE id = 1");
            }
        }
    }
}
