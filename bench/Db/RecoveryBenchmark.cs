using System.Diagnostics;
using Ccr.Bench.Log;
using Ccr.Client;
using Ccr.DatabaseCrashes;
using Ccr.Databases.Testing;
using Ccr.Demo;

namespace Ccr.Bench.Db;

/// <summary>
/// How long rows stay locked when a manager and an application were killed with 10,000 branches in doubt: from the
/// start of the manager, in native code as it is delivered (deploy/README.md), and as .NET runs it.
/// </summary>
internal sealed class RecoveryBenchmark : IBenchmark
{
    private const int Actions = 5_000;
    private const int Workers = 24;
    private const int LimitMs = 120_000;

    public string Name => "db-recovery";

    public string Group => "db";

    public string Summary => "10,000 branches in doubt over two databases, from the manager's start to the last one";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using LogScratch scratch = new();
        string programs = await NativeCode.FolderAsync(report, ["Services/Manager"], cancellation);
        foreach ((string how, string? native) in new[] { ("in native code", programs), ("that .NET runs", null) })
        {
            report.Progress($"db-recovery: 10,000 branches for a manager {how}");
            (double first, double last) = await FinishAsync(
                Path.Combine(scratch.Root, native is null ? "runtime" : "delivered"), native);
            bool counts = native is not null;
            report.Add(Seconds($"10,000 branches in doubt, manager {how}: the first lock is free", first, 1, counts));
            report.Add(Seconds($"10,000 branches in doubt, manager {how}: the last branch is over", last, 10, counts));
        }
    }

    private static Figure Seconds(string name, double seconds, double reach, bool counts) => new(
        name, Math.Round(seconds, 2), "s", null, null, counts ? $"{DbFigures.Text(reach)} s or less" : "shown",
        !counts || seconds <= reach);

    private static async Task<(double First, double Last)> FinishAsync(string data, string? native)
    {
        List<PostgreSqlCluster> clusters = [await NewClusterAsync(), await NewClusterAsync()];
        try
        {
            string[] resources = [.. clusters.Select((c, i) => $"db{i + 1}|postgresql|{c.ConnectionString()}")];
            using (ServiceProcess before = Start(data, native: null))
            {
                await ReadyAsync(data);
                using AttackedApplication application = AttackedApplication.Start(
                    new NodeLayout(data).ManagerSocket, resources);
                await application.ReadyAsync();
                application.Tell($"hold {Actions} {Workers}");
                await application.SaysAsync("held");
                before.Kill();
                await before.Exited;
                await application.KillAsync();
            }

            await using BranchWatch branches = await BranchWatch.OpenAsync(clusters);
            Stopwatch watch = Stopwatch.StartNew();
            using ServiceProcess manager = Start(data, native);
            double first = await branches.FirstFreeAsync(watch, LimitMs);
            return (first, await branches.LastOverAsync(watch, LimitMs));
        }
        finally
        {
            await clusters[0].DisposeAsync();
            await clusters[1].DisposeAsync();
        }
    }

    private static async Task<PostgreSqlCluster> NewClusterAsync()
    {
        PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync(
            "max_prepared_transactions=12000", "max_wal_size=2GB", "shared_buffers=128MB");
        await cluster.ExecuteAsync(
            "CREATE TABLE t (id int PRIMARY KEY, v int NOT NULL); "
            + $"INSERT INTO t SELECT i, 0 FROM generate_series(0, {DbFigures.Text(Actions)}) i");
        return cluster;
    }

    private static ServiceProcess Start(string data, string? native)
    {
        using NativeCode code = new(native);
        string[] arguments = ["--node", "recovery", "--data", data, "--lanes", "2", "--ownertimeoutms", "300000"];
        return ServiceProcess.Start("manager", arguments, failpoint: null, data + ".txt");
    }

    private static async Task ReadyAsync(string data)
    {
        await using CcrClient client = await CcrClient.ConnectAsync(
            new NodeLayout(data).ManagerSocket, new CcrClientOptions { ConnectAttempts = 20 });
    }
}
