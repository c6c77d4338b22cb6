using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Load.Tests;

/// <summary>What the deadlock detector reads about the queue of a lock, and what that costs PostgreSQL.</summary>
[Trait("Servers", "MariaDB")]
[Trait("Category", "Integration")]
public sealed class LockQueueTests(LoadServers servers) : LoadTest(servers)
{
    private const string Exclusive = "SELECT pg_advisory_xact_lock(1)";
    private const string Shared = "SELECT pg_advisory_xact_lock_shared(1)";
    private const int Waiters = 24;

    private static readonly string[] TableLocks =
    [
        .. ("ACCESS SHARE,ROW SHARE,ROW EXCLUSIVE,SHARE UPDATE EXCLUSIVE,SHARE,SHARE ROW EXCLUSIVE,EXCLUSIVE,"
            + "ACCESS EXCLUSIVE").Split(',').Select(mode => $"LOCK accounts IN {mode} MODE"),
    ];

    [Fact]
    public async Task A_long_queue_costs_one_entry_for_each_session_and_no_call_for_each_waiter()
    {
        await using Sessions sessions = await OpenAsync(Waiters + 3);
        await Banks[0].AskAsync("""
            CREATE SEQUENCE calls; GRANT ALL ON calls TO PUBLIC;
            ALTER FUNCTION pg_blocking_pids RENAME TO uncounted;
            CREATE FUNCTION pg_catalog.pg_blocking_pids(int) RETURNS int[] LANGUAGE sql
                AS 'SELECT nextval(''calls''); SELECT uncounted($1)';
            SELECT nextval('calls')
            """);
        string[][] queues =
        [
            [.. Enumerable.Repeat(Exclusive, Waiters)],
            [.. Enumerable.Repeat("UPDATE accounts SET balance = 1 WHERE id = 1", Waiters)],
            [Shared, Shared, .. Enumerable.Range(0, Waiters).Select(n => n % 2 == 0 ? Exclusive : Shared)],
            [TableLocks[0], TableLocks[2], TableLocks[7], .. Enumerable.Repeat(TableLocks[0], Waiters)],
        ];

        foreach (string[] queue in queues)
        {
            await sessions.QueueAsync(queue.Index());
            List<LockWait> waits = await sessions.ReadAsync([]);

            Assert.InRange(waits.Count, queue.Length - 1, queue.Length + 2);
            Assert.Contains(sessions.Backends[0], LockWait.Reach(waits, [sessions.Backends[queue.Length - 1]]));
            await sessions.RollBackAsync();
        }

        Assert.Equal(2, await Banks[0].NumberAsync("SELECT nextval('calls')"));
    }

    [Fact]
    public async Task The_waits_lead_where_those_of_the_server_do()
    {
        await using Sessions sessions = await OpenAsync(8);
        Random random = TestSeed.Random(1);
        (int, string)[][] queues =
        [
            [(0, Shared), (1, Shared), (0, Exclusive), (2, Shared), (3, Exclusive)],
            [(0, TableLocks[0]), (1, TableLocks[2]), (2, TableLocks[4]), (3, TableLocks[7]), (0, TableLocks[2])],
            .. Enumerable.Range(0, 16).Select(_ => random.GetItems(TableLocks, 8).Index().ToArray()),
        ];

        foreach ((int, string)[] queue in queues)
        {
            await sessions.QueueAsync(queue);
            List<LockWait> all = await sessions.ReadAllPairsAsync();
            string[] holders = [.. sessions.Backends.Except(all.Select(wait => wait.Waiter))];
            string twice = sessions.Backends[random.Next(queue.Length)];

            Assert.Equal(Reached(all, holders), Reached(await sessions.ReadAsync([]), holders));
            Assert.Equal(Reached(all, [twice]), Reached(await sessions.ReadAsync([twice]), [twice]));
            await sessions.RollBackAsync();
        }

        IEnumerable<string> Reached(List<LockWait> waits, string[] ends) =>
            from start in sessions.Backends
            from end in ends.Intersect(LockWait.Reach(waits, [start]))
            select $"{start} {end}";
    }

    [Fact]
    public async Task A_parallel_worker_waits_as_its_leader()
    {
        await using Sessions sessions = await OpenAsync(2);
        await Banks[0].AskAsync("""
            CREATE TABLE items AS SELECT generate_series(1, 1000) n; ANALYZE items; GRANT ALL ON items TO PUBLIC;
            CREATE FUNCTION total() RETURNS bigint LANGUAGE plpgsql PARALLEL SAFE
                AS 'BEGIN RETURN count(*) FROM accounts; END'; SELECT 1
            """);
        await sessions.QueueAsync([(0, TableLocks[7])]);
        Assert.Empty(await sessions.ReadAsync([])); // the view's transaction begins before the worker exists

        sessions.Begin(1, """
            SET parallel_setup_cost = 0; SET min_parallel_table_scan_size = 0; SET parallel_leader_participation = off;
            SET max_parallel_workers_per_gather = 1; SELECT sum(n + total()) FROM items
            """);
        await Until.TrueAsync(
            async () => await sessions.ReadAllPairsAsync() is [var wait] && wait.Waiter != sessions.Backends[1],
            "the worker waits");

        Assert.Contains(sessions.Backends[0], LockWait.Reach(await sessions.ReadAsync([]), [sessions.Backends[1]]));
        await sessions.RollBackAsync();
    }

    [Fact]
    public async Task A_deadlock_through_a_queued_request_has_a_victim()
    {
        await StartAsync();
        await using Sessions other = await OpenAsync(1);
        Func<Task> both = Barrier(2), queued = Barrier(2);
        Task older = ScopeAsync(async () =>
        {
            await ExecuteAsync("orders", Shared);
            await both();
            await other.QueueAsync([(0, Exclusive)]);
            await queued();
            await AddAsync("stock", 1);
        });
        await both();

        XaSessionEndedException victim = await Assert.ThrowsAsync<XaSessionEndedException>(() => ScopeAsync(async () =>
        {
            await AddAsync("stock", 1);
            await queued();
            await ExecuteAsync("orders", Shared);
        }));

        await older;
        Assert.StartsWith("Deadlock across databases", victim.Message);
    }

    [Fact]
    public async Task Parallel_statements_that_queue_in_different_orders_deadlock_before_the_holder_ends()
    {
        await StartAsync();
        await using Sessions holder = await OpenAsync(1);
        await holder.QueueAsync([(0, Exclusive)]);
        Func<Task> locked = Barrier(2), queued = Barrier(2);
        Task older = ScopeAsync(async () =>
        {
            await ExecuteAsync("orders", "SELECT 1");
            await locked();
            await queued();
            await Task.WhenAll(ExecuteAsync("orders", Exclusive), AddAsync("stock", 1));
        });
        await locked();

        await Assert.ThrowsAsync<XaSessionEndedException>(() => ScopeAsync(async () =>
        {
            await AddAsync("stock", 1);
            await queued();
            await Until.TrueAsync(async () => await holder.ReadAllPairsAsync() is [_, _], "the older one waits twice");
            await ExecuteAsync("orders", Exclusive);
        }));

        await holder.RollBackAsync();
        await older;
    }

    private async Task<Sessions> OpenAsync(int count)
    {
        await (Banks is [] ? CreateAsync("p") : Task.CompletedTask);
        NpgsqlConnection[] all =
            [.. Enumerable.Range(0, count + 2).Select(_ => new NpgsqlConnection($"{Banks[0].Text};Pooling=false"))];
        await Task.WhenAll(all.Select(one => one.OpenAsync()));
        return new Sessions(all[0], new PostgreSqlLockViews(all[1]), all[2..]);
    }

    private sealed class Sessions(NpgsqlConnection own, ILockViews views, NpgsqlConnection[] all) : IAsyncDisposable
    {
        private readonly Task[] _running = [.. all.Select(_ => Task.CompletedTask)];

        public string[] Backends { get; } = [.. all.Select(one => $"{one.ProcessID}")];

        public void Begin(int session, string sql) => _running[session] = all[session].ExecuteAsync($"BEGIN; {sql}");

        /// <summary>Sends each statement when the one before has ended, or waits for a lock.</summary>
        public async Task QueueAsync(IEnumerable<(int Session, string Sql)> requests)
        {
            foreach ((int i, string sql) in requests)
            {
                Begin(i, sql);
                await Until.PromptlyAsync(
                    async () => _running[i].IsCompleted || await own.ExecuteScalarAsync<bool>(
                        $"SELECT true FROM pg_locks WHERE NOT granted AND pid = {Backends[i]}"),
                    sql, limitMs: 30_000);
            }
        }

        public Task<List<LockWait>> ReadAsync(string[] waitingTwice) =>
            views.ReadWaitsAsync([.. waitingTwice.Select(int.Parse)]);

        public async Task<List<LockWait>> ReadAllPairsAsync() =>
        [
            .. (await own.QueryAsync<(string Waiter, string Holder)>(
                "SELECT pid::text, unnest(pg_blocking_pids(pid))::text FROM pg_locks WHERE NOT granted"))
                .Select(pair => new LockWait(pair.Waiter, pair.Holder)),
        ];

        public Task RollBackAsync() => Task.WhenAll(all.Select(async (one, i) =>
        {
            await _running[i];
            await one.ExecuteAsync("ROLLBACK");
        }));

        public async ValueTask DisposeAsync()
        {
            await RollBackAsync();
            await views.DisposeAsync();
            await Task.WhenAll(all.Append(own).Select(one => one.DisposeAsync().AsTask()));
        }
    }
}
