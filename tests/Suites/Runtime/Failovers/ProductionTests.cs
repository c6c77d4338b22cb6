using System.Diagnostics;
using System.Globalization;
using Ccr.Ccrctl;
using Ccr.Evidence;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Runtime.Tests;

/// <summary>
/// Two databases on three Patroni nodes behind HAProxy. The role is no superuser, a round trip takes 5 ms, the server
/// has timeouts, and other programs commit all the time. Each database has its own address, as on its own server.
/// </summary>
[Trait("Category", "Long")]
[Trait("Servers", "All")]
[Needs("patroni haproxy etcd")]
public sealed class ProductionTests(Servers servers, ITestOutputHelper output) : BackupTest(servers, output)
{
    private const string Role = """
        CREATE ROLE shop LOGIN IN ROLE pg_read_all_stats;
        ALTER ROLE shop SET statement_timeout = '30s';
        ALTER ROLE shop SET lock_timeout = '20s';
        ALTER ROLE shop SET idle_in_transaction_session_timeout = '10s';
        ALTER ROLE shop SET idle_session_timeout = '20s'
        """;

    private static readonly int Snapshots = Soak.IsOn ? 1_000 : 30, Backups = Soak.IsOn ? 20 : 2;
    private static readonly TimeSpan ReadingTime = TimeSpan.FromSeconds(Soak.IsOn ? 30 : 6);

    private readonly List<TcpProxy> _networks = [];
    private readonly Bank _bank = new();
    private PatroniCluster _cluster = null!;

    [Fact]
    public async Task Reads_backups_a_switchover_a_failover_and_a_restore_need_no_person()
    {
        // The tool looks for pg_dump on the PATH, and that must not be older than the server.
        string path = Environment.GetEnvironmentVariable("PATH")!;
        await using PatroniCluster cluster = _cluster = await PatroniCluster.StartAsync();
        try
        {
            Environment.SetEnvironmentVariable("PATH", $"{PostgreSqlPrograms.Directory}:{path}");
            await cluster.ScalarAsync(Role);
            await RunAsync([await CreateAsync("orders", "orders"), await CreateAsync("stock", "stock")]);
        }
        finally
        {
            await StopReplicasAsync();
            _networks.ForEach(network => network.Dispose());
            Environment.SetEnvironmentVariable("PATH", path);
        }
    }

    private static string[] ProductionOf(Db[] databases) =>
        [.. DefaultsOf(databases), "Ccr:FailoversLoseNothingIn=orders,stock"];

    private async Task RunAsync(Db[] databases)
    {
        foreach (Db one in databases)
        {
            await one.AskAsync($"SET ROLE shop; CREATE TABLE t (id int); {Bank.Tables}; {Pgbench.Tables}");
        }

        CcrRuntime ccr = CcrOf(await StartReplicaAsync(ProductionOf(databases)));
        await _bank.TransferAsync(ccr);
        using (Pgbench others = new(_cluster.Port, databases.Select(one => one.Own), Folder))
        {
            await TimedAsync("Snapshots and backups", ReadAndBackUpAsync(ccr, databases));
            await TransferBesideReadsAsync(ccr, Bank.ReadPlainlyAsync);
            await TransferBesideReadsAsync(ccr, Bank.ReadSnapshotAsync);
            others.AssertRunning();
        }

        await TimedAsync("The switchover", SurviveAsync(ccr, databases, _cluster.SwitchOverAsync));
        Assert.Equal(0, _bank.Unknown);
        await TimedAsync("The failover", KillPrimaryAndReplicaAsync(ccr, databases));
        await StopReplicasAsync();
        await TimedAsync("The restore", RestoreLastAsync());
    }

    private async Task ReadAndBackUpAsync(CcrRuntime ccr, Db[] databases)
    {
        long began = Stopwatch.GetTimestamp();
        SteadyLoad transfers = new(20, 8, () => _bank.TransferAsync(ccr));
        await using (transfers)
        {
            for (int read = 0; read < Snapshots; read++)
            {
                await Bank.ReadSnapshotAsync(ccr);
            }

            for (int backup = 1; backup <= Backups; backup++)
            {
                await CcrctlAsync(ExitCodes.Done, databases, "backup", $"{Backup}{backup}");
            }
        }

        double commits = (await Task.WhenAll(databases.Select(one => one.AskAsync("SELECT count(*) FROM visits"))))
            .Sum(count => long.Parse(count, CultureInfo.InvariantCulture));
        Output.WriteLine($"{Snapshots} snapshots and {Backups} backups beside {transfers.Count} transfers and "
            + $"{commits / Stopwatch.GetElapsedTime(began).TotalSeconds:0} local commits a second");
        Assert.Empty(transfers.Errors);
    }

    /// <summary>No read and no transfer may fail. The benchmark patroni-readers measures their times.</summary>
    private async Task TransferBesideReadsAsync(CcrRuntime ccr, Func<CcrRuntime, Task> read)
    {
        SteadyLoad reads = new(150, 100, () => read(ccr)), transfers = new(20, 30, () => _bank.TransferAsync(ccr));
        await using (reads)
        await using (transfers)
        {
            await Task.Delay(ReadingTime);
        }

        Assert.Empty(transfers.Errors.Concat(reads.Errors));
        Assert.True(reads.Count > 0 && transfers.Count > 0, $"{reads.Count} reads, {transfers.Count} transfers");
    }

    /// <summary>The other replica dies between PREPARE and its decision, so only a proof allows the rollback.</summary>
    private async Task KillPrimaryAndReplicaAsync(CcrRuntime ccr, Db[] databases)
    {
        await using Worker other = await StartProcessAsync(
            [.. ProductionOf(databases), InLog, "Ccr:LogDatabase=orders"], failpoint: BeforeDecision);
        await SurviveAsync(ccr, databases, async () =>
        {
            other.Write(1, databases);
            await other.ExitCodeAsync();
            await _cluster.KillPrimaryAsync();
        });
        await AssertEndedAsync(1, isThere: false, databases);
    }

    /// <summary>Transfers run before, during and after the event. One may fail, but only with a true outcome.</summary>
    private async Task SurviveAsync(CcrRuntime ccr, Db[] databases, Func<Task> happen)
    {
        SteadyLoad transfers = new(100, 8, () => _bank.TransferAsync(ccr));
        using (Pgbench others = new(_cluster.Port, databases.Select(one => one.Own), Folder))
        {
            await using (transfers)
            {
                await Until.TrueAsync(() => transfers.Count > 100, "transfers commit", 60_000);
                await happen();
                int before = transfers.Count;
                await Until.TrueAsync(() => transfers.Count > before + 100, "transfers commit again", 120_000);
            }
        }

        Output.WriteLine($"{transfers.Count} transfers, {transfers.Errors.Count} errors, {_bank.Unknown} unknown");
        await RecoveredAsync(databases);
        await _bank.AuditAsync(databases);
        await CheckAsync(databases);
    }

    private async Task RestoreLastAsync()
    {
        string backup = $"{Backup}{Backups}";
        Db[] restored = [await CreateAsync("orders", "new_orders"), await CreateAsync("stock", "new_stock")];
        foreach (Db one in restored)
        {
            await TestProcess.RunAsync(
                PostgreSqlPrograms.Find("pg_restore"), "--exit-on-error", "--no-owner", "-h", "127.0.0.1",
                "-p", $"{_cluster.Port}", "-U", "shop", "-d", one.Own, Path.Combine(backup, $"{one.Name}.dump"));
        }

        await CcrctlAsync(ExitCodes.Done, restored, "after-restore", backup, "--production");
        int transfers = (await Bank.AssertWholeAsync(restored)).Count;
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(ProductionOf(restored)));
        await _bank.TransferAsync(ccr);
        await Bank.ReadSnapshotAsync(ccr);
        Assert.Equal(transfers + 1, (await Bank.AssertWholeAsync(restored)).Count);
        await CheckAsync(restored);
    }

    /// <summary>The tool reads what the replica has last published about itself.</summary>
    private async Task CheckAsync(Db[] databases)
    {
        await BecomesAsync(LastReplica, HealthStatus.Healthy);
        Assert.Empty(Seen.Lines("Check whether the branch's rows"));
        await Until.TrueAsync(
            async () => await Record.ExceptionAsync(() => CcrctlAsync(ExitCodes.Done, databases, "check")) is null,
            "the replica has published its health", 60_000);
        Assert.StartsWith("OK", await CcrctlAsync(ExitCodes.Done, databases, "check"));
    }

    private async Task<Db> CreateAsync(string name, string own)
    {
        await _cluster.ScalarAsync($"CREATE DATABASE {own} OWNER shop");
        _networks.Add(new TcpProxy(_cluster.Port) { Delay = TimeSpan.FromMilliseconds(5) });
        Db created = new(name, IsMariaDb: false, own, _networks[^1], sql => _cluster.ScalarAsync(sql, own));
        return With(created with { User = "shop" }, "Maximum Pool Size=20");
    }
}
