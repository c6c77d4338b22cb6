using System.Data.Common;
using Ccr.Client;

namespace Ccr.Runtime.Tests;

/// <summary>
/// One ledger on each pair of engines. Each request of a transfer is hit in turn by each fault. The same process and
/// pools then go on, and every pair must give the same results.
/// </summary>
public sealed class CommitFaultTests(Servers servers, ITestOutputHelper output) : OnePhaseTest(servers, output)
{
    private const string Accounts =
        "CREATE TABLE accounts (id int PRIMARY KEY, balance int); INSERT INTO accounts VALUES (1, 0), (2, 0)";

    private readonly List<Side> _sides = [];
    private CcrRuntime _ccr = null!;
    private int _transfer = 1_000;

    /// <summary>p: PostgreSQL, m: MariaDB or MySQL, b: behind PgBouncer, s: SQLite, l: the log decides.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [Trait("Servers", "All")]
    [InlineData("pm")]
    [InlineData("mp")]
    [InlineData("mm")]
    [InlineData("sm")]
    [InlineData("pml")]
    public Task Transfers_with_MariaDB_or_MySQL_survive_a_fault_at_each_step(string pair) => RunAsync(pair, true);

    [Theory]
    [Trait("Category", "Long")]
    [Needs("pgbouncer")]
    [InlineData("pp")]
    [InlineData("sp")]
    [InlineData("bb")]
    [InlineData("bm")]
    [InlineData("mb")]
    [InlineData("sb")]
    public Task Transfers_with_PostgreSQL_survive_a_fault_at_each_step(string pair) => RunAsync(pair, true);

    /// <summary>Inside a trace, commits go through ADO.NET. The other tests use the direct sender.</summary>
    [Theory]
    [Trait("Category", "Long")]
    [Needs("pgbouncer")]
    [InlineData("pp")]
    [InlineData("bb")]
    [InlineData("sp")]
    [InlineData("pml")]
    public async Task Traced_transfers_survive_a_fault_at_each_step(string pair)
    {
        using NpgsqlTrace trace = new();
        await RunAsync(pair, withOutages: true);
        Assert.Contains(trace.Spans, span => span.Contains("PREPARE TRANSACTION", StringComparison.Ordinal));
    }

    [Theory]
    [Trait("Category", "Integration")]
    [Needs("pgbouncer")]
    [InlineData("pm")]
    [InlineData("mb")]
    public Task Transfers_survive_a_lost_connection_at_each_step(string pair) => RunAsync(pair, withOutages: false);

    private async Task RunAsync(string pair, bool withOutages)
    {
        try
        {
            await StartLedgerAsync(pair);
            foreach (Side side in _sides.Where(one => one.Proxy is not null))
            {
                foreach ((Fault fault, bool isOutage) in Enum.GetValues<Fault>()
                    .SelectMany(fault => withOutages ? [(fault, false), (fault, true)] : new[] { (fault, false) }))
                {
                    int step = 0;
                    while (await TransferAsync(side, new FaultPlan($"({++_transfer})", step, fault, isOutage)))
                    {
                        step++;
                    }

                    Assert.InRange(step, 3, 12); // two statements, and at least a commit
                }
            }
        }
        finally
        {
            await StopReplicasAsync();
            foreach (Side side in _sides)
            {
                await (side.Pooler?.DisposeAsync() ?? default);
                side.Proxy?.Dispose();
            }
        }
    }

    private async Task StartLedgerAsync(string pair)
    {
        Db home = await DatabaseAsync("home");
        _sides.AddRange([await CreateAsync("east", pair[0]), await CreateAsync("west", pair[1])]);
        _ccr = CcrOf(await StartReplicaAsync(
            [.. SettingsOf(home), .. _sides.SelectMany(side => side.Settings), pair is [.., 'l'] ? InLog : "A=1"]));
        await BookAsync(++_transfer, 2, () => { });
    }

    private async Task<Side> CreateAsync(string name, char kind)
    {
        if (kind == 's')
        {
            string file = CreateFile(name);
            Ask(file, $"PRAGMA journal_mode = WAL; {Accounts}");
            return new Side(
                name, [$"Ccr:Databases:{name}:Kind=SQLite", $"ConnectionStrings:{name}={file}"],
                sql => Task.FromResult(Ask(file, sql) ?? ""));
        }

        Db db = await DatabaseAsync(name, isMariaDb: kind == 'm');
        await db.AskAsync(Accounts);
        StepProxy proxy = new(db.IsMariaDb ? MariaDb.Port : PostgreSql.Port, port => EndSessionAsync(db, port));
        PgBouncer? pooler = kind == 'b' ? await PgBouncer.StartAsync(PostgreSql, 6, proxy.Port) : null;
        string[] settings = pooler is null ? (db with { Gate = proxy }).Settings
            : [db.Settings[0], $"ConnectionStrings:{name}={pooler.ConnectionString($"Database={db.Own}")}"];
        return new Side(name, settings, db.AskAsync) { Db = db, Proxy = proxy, Pooler = pooler };
    }

    private static async Task EndSessionAsync(Db db, int port) => await db.AskAsync(db.IsMariaDb
        ? "KILL " + await db.AskAsync($"SELECT id FROM information_schema.processlist WHERE host LIKE '%:{port}'")
        : $"SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE client_port = {port}");

    /// <summary>False if the transfer had no such step.</summary>
    private async Task<bool> TransferAsync(Side side, FaultPlan plan)
    {
        int row = _transfer, attempts = 0;
        side.Proxy!.Arm(plan);
        Task transfer = BookAsync(row, 1, () => side.Proxy.Refuses &= ++attempts == 1);
        if (side.Pooler is not null)
        {
            // A pooler holds its clients during an outage, so the caller would wait for the driver's timeouts.
            await Until.TrueAsync(() => transfer.IsCompleted || plan.Hit is not null, "the fault is injected");
            await Task.WhenAny(transfer, Task.Delay(TimeSpan.FromSeconds(1)));
            side.Proxy.Open();
        }

        Exception? error = await Record.ExceptionAsync(() => transfer);
        side.Proxy.Arm(null);
        Output.WriteLine($"{side.Name} {plan}: {attempts} attempts, {error?.GetType().Name ?? "committed"}");

        // The other database's pool hands its connections out again before recovery can begin.
        await using (DbConnection other = _ccr.CreateConnection(_sides.Single(one => one != side).Name))
        {
            Assert.Equal(2, await other.ExecuteScalarAsync<int>("SELECT count(*) FROM accounts"));
        }

        side.Proxy.Open();
        bool mayBeUnknown = plan.IsOutage || side.Pooler is not null;
        Assert.True(error is null || (error is CcrOutcomeUnknownException && mayBeUnknown), $"{error}");
        await RecoveredAsync([.. _sides.Select(one => one.Db).OfType<Db>()]);
        await BookAsync(++_transfer, 1, () => { }); // it needs the same rows

        string[] booked = await AskBothAsync($"SELECT count(*) FROM t WHERE id = {row}");
        Assert.Equal(booked[0], booked[1]);
        Assert.Contains(booked[0], error is null ? ["1"] : (string[])["0", "1"]);
        Assert.Equal(
            await AskBothAsync("SELECT count(*) FROM t"), await AskBothAsync("SELECT sum(balance) FROM accounts"));
        Assert.Equal(["1", "1"], await AskBothAsync($"SELECT count(*) FROM t WHERE id = {_transfer}"));
        return plan.Hit is not null;
    }

    private Task<string[]> AskBothAsync(string sql) => Task.WhenAll(_sides.Select(side => side.AskAsync(sql)));

    private Task BookAsync(int row, int account, Action begins) => _ccr.RunAsync(async cancel =>
    {
        begins();
        foreach (Side side in _sides)
        {
            DbConnection connection = await _ccr.OpenAsync(side.Name, cancel);
            await InsertAsync(connection, row);
            await ExecuteAsync(connection, $"UPDATE accounts SET balance = balance + 1 WHERE id = {account}");
        }
    });

    private sealed record Side(string Name, string[] Settings, Func<string, Task<string>> AskAsync)
    {
        public Db? Db { get; init; }

        public StepProxy? Proxy { get; init; }

        public PgBouncer? Pooler { get; init; }
    }
}
