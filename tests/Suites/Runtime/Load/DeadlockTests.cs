using System.Data.Common;
using System.Transactions;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Load.Tests;

/// <summary>Transactions lock rows of several databases in different orders. No server sees a cycle (SEM-12).</summary>
[Trait("Category", "Integration")]
public sealed class DeadlockTests(LoadServers servers) : LoadTest(servers)
{
    /// <summary>Half of the drivers' timeout, for a busy machine. The benchmark measures the real time.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(15);

    [Theory]
    [InlineData("pp", "40P01")]
    [InlineData("mm", "40001")]
    public async Task A_deadlock_has_one_victim_whose_error_names_the_cycle(string kinds, string state)
    {
        await StartAsync(kinds);
        Func<Task> both = Barrier(2);

        Exception error = await VictimAsync(n => ScopeAsync(() => AddEverywhereAsync(first: n, between: both)));

        DbException victim = Assert.IsType<XaSessionEndedException>(error);
        Assert.Equal((true, state), (victim.IsTransient, victim.SqlState));
        Assert.Matches(@"(\S+) waits in (\w+) for (\S+); \3 waits in (?!\2)\w+ for \1\. \1 is the vic", error.Message);
        await AssertTotalsAsync(1);
    }

    [Theory]
    [InlineData("mm")]
    [InlineData("ppp")]
    public async Task Replicas_agree_on_one_victim(string kinds)
    {
        await CreateAsync(kinds);
        LoadApplication[] replicas = await Task.WhenAll(Banks.Select(_ => StartProcessAsync()));
        try
        {
            List<Task<string>> results = [];
            foreach ((int i, LoadApplication replica) in replicas.Index())
            {
                results.Add(replica.GetAsync($"/lock/{Banks[i].Name}/{Banks[(i + 1) % Banks.Length].Name}"));
                await replica.GetAsync("/locked");
            }

            await Task.WhenAll(replicas.Select(replica => replica.GetAsync("/continue")));

            string[] errors = await Task.WhenAll(results).WaitAsync(Limit);
            Assert.All(errors[..^1], Assert.Empty);
            Assert.All(Banks, bank => Assert.Contains($" waits in {bank.Name} for {Banks[0].Own}-r", errors[^1]));
            await AssertTotalsAsync(Banks.Length == 2 ? [1] : [1, 2, 1]);
        }
        finally
        {
            await Task.WhenAll(replicas.Select(replica => replica.DisposeAsync().AsTask()));
        }
    }

    [Theory]
    [InlineData("pp", "CONNECTION LIMIT")]
    [InlineData("pm", "WITH MAX_USER_CONNECTIONS")]
    public async Task Idle_connections_that_fill_the_server_make_room_for_the_detector(string kinds, string limit)
    {
        await CreateAsync(kinds);
        await Banks[1].AskAsync($"ALTER USER {Banks[1].Own} {limit} 20");
        await StartAsync();
        Func<Task> all = Barrier(10), both = Barrier(2);
        await AllAsync(10, n => ScopeAsync(async () =>
        {
            await AddAsync("stock", n); // one database, so that the detector has no reason to connect yet
            await all();
        }));
        await Banks[1].AskAsync($"ALTER USER {Banks[1].Own} {limit} 10");

        Exception error = await VictimAsync(n => ScopeAsync(() => AddEverywhereAsync(first: n, between: both)));

        Assert.StartsWith("Deadlock across databases", error.Message);
    }

    [Fact]
    public async Task Read_locks_of_serializable_scopes_count()
    {
        await StartAsync("mm");
        Func<Task> both = Barrier(2);

        Exception error = await VictimAsync(n => ScopeAsync(
            async () =>
            {
                await ExecuteAsync(Banks[n].Name, "SELECT balance FROM accounts WHERE id = 1");
                await both();
                await AddAsync(Banks[1 - n].Name, 1);
            },
            level: IsolationLevel.Serializable));

        Assert.StartsWith("Deadlock across databases", error.Message);
    }

    [Fact]
    public async Task A_transaction_that_has_prepared_survives_although_it_is_the_youngest()
    {
        await CreateAsync();
        await Banks[0].AskAsync("CREATE TABLE codes (id int UNIQUE INITIALLY DEFERRED); GRANT ALL ON codes TO PUBLIC");
        await StartAsync();
        Func<Task> inserted = Barrier(2);
        Task older = ScopeAsync(async () =>
        {
            await ExecuteAsync("orders", "INSERT INTO codes VALUES (1)");
            await inserted();
            await Until.TrueAsync(Banks[1].HasPreparedAsync, "the other transaction has prepared");
            await AddAsync("stock", 1, 100);
        });
        await inserted();

        await ScopeAsync(() => AddEverywhereAsync(
            between: () => ExecuteAsync("orders", "INSERT INTO codes VALUES (1)"))).WaitAsync(Limit);

        await Assert.ThrowsAsync<XaSessionEndedException>(() => older);
        await AssertTotalsAsync(1);
    }

    [Fact]
    public async Task A_victim_that_ignores_its_error_loses_its_locks_and_cannot_commit()
    {
        await StartAsync("pm");
        Func<Task> both = Barrier(2), bothAgain = Barrier(2);

        Exception error = await VictimAsync(n => ScopeAsync(async () =>
        {
            await Record.ExceptionAsync(() => AddEverywhereAsync(first: n, between: both));
            await bothAgain();
        }));

        Assert.True(Assert.IsType<Client.CcrRolledBackException>(error.GetBaseException()).IsTransient);
        await AssertTotalsAsync(1);
    }

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task RunAsync_commits_every_transaction_of_a_series_of_deadlocks_also_on_lent_connections()
    {
        await StartAsync();
        Func<Task> two = Barrier(2);

        await AllAsync(30, n => Ccr.RunAsync(async cancel =>
        {
            await AddAsync(Banks[n % 2].Name, 1);
            await two();
            await Task.Delay(TimeSpan.FromMilliseconds(10), cancel);
            await using NpgsqlConnection lent = Ccr.OpenNpgsql(Banks[1 - (n % 2)].Name);
            await lent.ExecuteAsync("UPDATE accounts SET balance = balance + 1 WHERE id = 1");
        }));

        Assert.NotEmpty(Seen.Lines("Deadlock across databases"));
        await AssertTotalsAsync(30);
    }

    [Fact]
    public async Task A_chain_of_long_waits_without_a_cycle_is_left_alone()
    {
        await StartAsync("pm");
        Func<Task> all = Barrier(3);

        await Task.WhenAll(
            HoldAsync("orders", 1, () => Task.Delay(TimeSpan.FromSeconds(3))),
            HoldAsync("stock", 1, () => AddAsync("orders", 1)),
            HoldAsync("orders", 2, () => AddAsync("stock", 1)));

        await AssertTotalsAsync(3, 2);

        Task HoldAsync(string database, int row, Func<Task> then) => ScopeAsync(async () =>
        {
            await AddAsync(database, row);
            await all();
            await then();
        });
    }

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task Nothing_is_sent_for_a_long_transaction_that_does_not_wait()
    {
        await CreateAsync();
        using TcpProxy gate = new(Banks[0].Port);
        Banks = [.. Banks.Select(bank => bank with { Port = gate.Port })];
        await StartAsync();

        await Ccr.RunAsync(async cancel =>
        {
            await AddEverywhereAsync();
            await Task.Delay(TimeSpan.FromSeconds(2), cancel); // on a busy machine those statements are slow
            Task asked = gate.SwallowAsync("WITH locks AS");
            await Task.Delay(TimeSpan.FromSeconds(1.5), cancel);
            Assert.False(asked.IsCompleted);
        });
    }

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task Without_the_privilege_a_timeout_ends_it_and_the_log_says_why()
    {
        await StartAsync(more: "Command Timeout=5");
        await Banks[1].AskAsync("REVOKE EXECUTE ON FUNCTION pg_blocking_pids FROM PUBLIC");
        Func<Task> both = Barrier(2);

        NpgsqlException error = await Assert.ThrowsAsync<NpgsqlException>(
            () => AllAsync(2, n => ScopeAsync(() => AddEverywhereAsync(first: n, between: both))));

        Assert.IsType<TimeoutException>(error.InnerException);
        Assert.Single(Seen.Lines("cannot read the lock waits of stock"));
    }

    private static async Task<Exception> VictimAsync(Func<int, Task> run) => Assert.Single(
        (await Task.WhenAll(Enumerable.Range(0, 2).Select(one => Record.ExceptionAsync(() => run(one)).AsTask()))
            .WaitAsync(Limit))
        .OfType<Exception>());
}
