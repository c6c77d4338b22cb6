using System.Data.Common;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;
using Microsoft.Extensions.Configuration;

namespace Ccr.Bench.Db;

/// <summary>
/// Transfers between two databases on three Patroni nodes, beside many reads. A round trip takes 5 ms, each pool has 20
/// connections, and other programs commit all the time.
/// </summary>
internal sealed class BusyReadersBenchmark : IBenchmark
{
    private const int Accounts = 200, ReadsPerSecond = 150, TransfersPerSecond = 20;

    private static readonly string[] Names = ["orders", "stock"];
    private static readonly TimeSpan Latency = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(ReplicaServers.IsQuick ? 2 : 5);

    private readonly List<double> _snapshotsPerSecond = [], _plainPerSecond = [];
    private CcrRuntime _ccr = null!;
    private int _transfers;

    public string Name => "patroni-readers";

    public string Group => "patroni";

    public string Summary => "A transfer beside many calls of ReadAsync, on Patroni with 5 ms of latency";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        await using PatroniCluster cluster = await PatroniCluster.StartAsync();
        await CreateDatabasesAsync(cluster);
        using TcpProxy orders = new(cluster.Port) { Delay = Latency }, stock = new(cluster.Port) { Delay = Latency };
        await using CcrRuntime ccr = _ccr = await StartAsync([orders, stock], cancellation);
        DirectoryInfo folder = TestFolder.Create();
        try
        {
            using Pgbench others = new(cluster.Port, Names, folder.FullName);
            await MeasureAsync(report, cancellation);
            others.AssertRunning();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task CreateDatabasesAsync(PatroniCluster cluster)
    {
        await cluster.ScalarAsync("CREATE ROLE shop LOGIN IN ROLE pg_read_all_stats");
        foreach (string name in Names)
        {
            await cluster.ScalarAsync($"CREATE DATABASE {name} OWNER shop");
            await cluster.ScalarAsync(
                $"""
                SET ROLE shop;
                CREATE TABLE accounts (id int PRIMARY KEY, balance int);
                INSERT INTO accounts SELECT generate_series(0, {Accounts - 1}), 0;
                CREATE TABLE entries (id int PRIMARY KEY);
                {Pgbench.Tables}
                """,
                name);
        }
    }

    private static async Task<CcrRuntime> StartAsync(TcpProxy[] networks, CancellationToken cancellation)
    {
        IConfiguration settings = new ConfigurationBuilder()
            .AddInMemoryCollection([new("Ccr:FailoversLoseNothingIn", string.Join(',', Names))]).Build();
        return await CcrRuntime.StartAsync(
            builder => builder.UseName("shop").UseConfiguration(settings)
                .AddPostgreSql(Names[0], ConnectionTo(0)).AddPostgreSql(Names[1], ConnectionTo(1)),
            cancellation);

        string ConnectionTo(int which) => $"Host=127.0.0.1;Port={networks[which].Port};Username=shop;"
            + $"Database={Names[which]};SSL Mode=Disable;GSS Encryption Mode=Disable;Maximum Pool Size=20";
    }

    private async Task MeasureAsync(IReport report, CancellationToken cancellation)
    {
        report.Progress($"{Name}: warming up");
        await TurnAsync(ReadPlainlyAsync, []);
        await TurnAsync(ReadSnapshotAsync, []);
        PairedFigure transfer = new("median transfer beside ReadAsync", "ms", "beside RunAsync");
        for (int pair = 0; pair < (ReplicaServers.IsQuick ? 1 : 5); pair++)
        {
            cancellation.ThrowIfCancellationRequested();
            await transfer.AddAsync(
                () => TurnAsync(ReadSnapshotAsync, _snapshotsPerSecond),
                () => TurnAsync(ReadPlainlyAsync, _plainPerSecond));
        }

        // Fewer reads would disturb the transfers less, and so flatter their ratio.
        PairedFigure reads = new("reads with ReadAsync", "a second", "with RunAsync");
        _snapshotsPerSecond.Zip(_plainPerSecond).ToList().ForEach(pair => reads.Add(pair.First, pair.Second));
        report.Add(transfer.AtMost(2)
            .RatioInRow("Median time of a transfer beside `ReadAsync`, against the same reads in `RunAsync`"));
        report.Add(reads.AtLeast(0.5));
    }

    /// <summary>Returns the milliseconds of the median transfer, and records the rate of reads.</summary>
    private async Task<double> TurnAsync(Func<Task> read, List<double> readsPerSecond)
    {
        SteadyLoad reads = new(ReadsPerSecond, 100, read), transfers = new(TransfersPerSecond, 30, TransferAsync);
        await using (reads)
        await using (transfers)
        {
            await Task.Delay(Turn);
        }

        readsPerSecond.Add(reads.Count / Turn.TotalSeconds);
        return transfers.Errors.Concat(reads.Errors).FirstOrDefault() is { } error
            ? throw new InvalidOperationException("A transfer or a read has failed.", error)
            : transfers.MedianMs;
    }

    /// <summary>Every second transfer opens stock first, so each database decides and is prepared.</summary>
    private Task TransferAsync()
    {
        int id = Interlocked.Increment(ref _transfers);
        return _ccr.RunAsync(async _ =>
        {
            foreach (string name in id % 2 == 0 ? Names : [Names[1], Names[0]])
            {
                await ExecuteAsync(
                    name,
                    $"UPDATE accounts SET balance = balance + {(name == Names[0] ? -1 : 1)} "
                    + $"WHERE id = {id % Accounts}; INSERT INTO entries VALUES ({id})");
            }
        });
    }

    private Task ReadSnapshotAsync() => _ccr.ReadAsync(Names, _ => SumAsync());

    private Task ReadPlainlyAsync() => _ccr.RunAsync(_ => SumAsync());

    private async Task SumAsync()
    {
        foreach (string name in Names)
        {
            await ExecuteAsync(name, "SELECT sum(balance) FROM accounts");
        }
    }

    private async Task ExecuteAsync(string database, string sql)
    {
        await using DbCommand command = (await _ccr.OpenAsync(database)).CreateCommand();
        command.CommandText = sql;
        await command.ExecuteScalarAsync();
    }
}
