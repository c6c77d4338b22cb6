using System.Transactions;

namespace Ccr.Load.Tests;

/// <summary>Gives each test its own databases, and Ccr with default settings.</summary>
[Collection(nameof(LoadServers))]
public abstract class LoadTest(LoadServers servers) : IAsyncLifetime
{
    private static int s_databases;

    protected LoadServers LoadServers => servers;

    protected Observer Seen { get; } = new();

    protected CcrRuntime Ccr { get; set; } = null!;

    protected Bank[] Banks { get; set; } = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await (Ccr?.DisposeAsync() ?? default);
        Seen.Dispose();
    }

    protected static TaskCompletionSource Signal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Returns a function that completes once it has been called so many times.</summary>
    protected static Func<Task> Barrier(int count)
    {
        TaskCompletionSource all = Signal();
        return () =>
        {
            _ = Interlocked.Decrement(ref count) == 0 && all.TrySetResult();
            return all.Task.WaitAsync(TimeSpan.FromSeconds(30));
        };
    }

    protected static Task ScopeAsync(
        Func<Task> work, TransactionScopeOption option = TransactionScopeOption.Required,
        IsolationLevel level = IsolationLevel.ReadCommitted) => Task.Run(async () =>
    {
        using TransactionScope scope =
            new(option, new TransactionOptions { IsolationLevel = level }, TransactionScopeAsyncFlowOption.Enabled);
        await work();
        scope.Complete();
    });

    protected static Task AllAsync(int count, Func<int, Task> work) =>
        Task.WhenAll(Enumerable.Range(1, count).Select(n => Task.Run(() => work(n))));

    /// <summary>Creates orders, stock and audit: one for each letter, p for PostgreSQL and m for MySQL.</summary>
    protected async Task CreateAsync(string kinds = "pp", string more = "")
    {
        foreach ((char kind, string name) in kinds.Zip(["orders", "stock", "audit"]))
        {
            Banks = [.. Banks, await CreateAsync(name, kind == 'm') with { More = more }];
        }
    }

    protected async Task StartAsync(string kinds = "pp", string more = "", Action<CcrBuilder>? configure = null)
    {
        await (Banks is [] ? CreateAsync(kinds, more) : Task.CompletedTask);
        Ccr = await CcrRuntime.StartAsync(ccr =>
        {
            ccr.UseLoggerFactory(Seen).UseName(Banks[0].Own);
            configure?.Invoke(ccr);
            foreach (Bank one in Banks)
            {
                _ = one.IsMySql ? ccr.AddMySql(one.Name, one.Text) : ccr.AddPostgreSql(one.Name, one.Text);
            }
        });
    }

    protected Task<LoadApplication> StartProcessAsync(params string[] variables) => LoadApplication.StartAsync(
        [$"Ccr:Application={Banks[0].Own}", .. Banks.SelectMany(one => one.Settings)], variables);

    protected async Task ExecuteAsync(string database, string sql) =>
        await (await Ccr.OpenAsync(database)).ExecuteAsync(sql);

    protected Task AddAsync(string database, int row, int amount = 1) =>
        ExecuteAsync(database, $"UPDATE accounts SET balance = balance + {amount} WHERE id = {row}");

    /// <summary>Adds 1 to a row in each database, beginning with the given one.</summary>
    protected async Task AddEverywhereAsync(int row = 1, int first = 0, Func<Task>? between = null)
    {
        for (int i = 0; i < Banks.Length; i++)
        {
            await AddAsync(Banks[(first + i) % Banks.Length].Name, row);
            await (i == 0 && between is not null ? between() : Task.CompletedTask);
        }
    }

    /// <summary>Makes PostgreSQL fail the statement with this SQLSTATE.</summary>
    protected Task FailAsync(string state = "40001") =>
        ExecuteAsync("orders", $"DO $$ BEGIN RAISE SQLSTATE '{state}'; END $$");

    /// <summary>The sums of the databases' balances, or one sum for all. Nothing stays prepared.</summary>
    protected async Task AssertTotalsAsync(params int[] totals)
    {
        foreach ((int i, Bank bank) in Banks.Index())
        {
            await Until.TrueAsync(async () => !await bank.HasPreparedAsync(), $"nothing is prepared in {bank.Name}");
            Assert.Equal(totals[i % totals.Length], await bank.NumberAsync("SELECT sum(balance) FROM accounts"));
        }
    }

    private async Task<Bank> CreateAsync(string name, bool isMySql)
    {
        string own = $"load{Interlocked.Increment(ref s_databases)}";
        string table = "CREATE TABLE accounts (id int PRIMARY KEY, balance int); INSERT INTO accounts VALUES "
            + string.Join(',', Enumerable.Range(1, 1_000).Select(id => $"({id}, 0)"));
        if (isMySql)
        {
            MariaDbInstance server = servers.MariaDb;
            await server.ExecuteAsync(
                $"CREATE DATABASE {own}; CREATE USER {own}; GRANT ALL ON {own}.* TO {own}; USE {own}; {table}; "
                + $"GRANT {server.RequiredPrivileges} ON *.* TO {own}"
                + (server.IsMySql ? $"; GRANT SELECT ON performance_schema.data_lock_waits TO {own}" : ""));
            return new Bank(name, true, own, server.Port, sql => server.ScalarAsync(sql, own));
        }

        PostgreSqlCluster cluster = servers.PostgreSql;
        await cluster.ExecuteAsync($"CREATE USER {own}");
        await cluster.ExecuteAsync($"CREATE DATABASE {own} OWNER {own}");
        await cluster.ExecuteAsync($"SET ROLE {own}; {table}; ANALYZE accounts", own);
        return new Bank(name, false, own, cluster.Port, sql => cluster.ScalarAsync(sql, own));
    }
}
