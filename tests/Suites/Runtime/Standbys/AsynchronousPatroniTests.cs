using Ccr.Evidence;

namespace Ccr.Runtime.Tests;

/// <summary>
/// A ledger with the default settings. The database stock also holds the log, and is on two Patroni nodes in their
/// default asynchronous mode. Its role has no privilege, so Ccr reads the positions of Patroni's slots.
/// </summary>
[Trait("Category", "Long")]
[Needs("patroni haproxy etcd")]
public sealed class AsynchronousPatroniTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private static readonly int Failovers = Soak.IsOn ? 20 : 3;

    [Fact]
    public async Task No_transfer_is_split_or_lost_in_failovers_under_load()
    {
        await using PatroniCluster cluster = await PatroniCluster.StartAsync(isSynchronous: false);
        using TcpProxy network = new(cluster.Port);
        await cluster.ScalarAsync("CREATE ROLE shop LOGIN");
        await cluster.ScalarAsync("CREATE DATABASE stock OWNER shop");
        Db stock = new("stock", IsMariaDb: false, "stock", network, sql => cluster.ScalarAsync(sql, "stock"))
        {
            User = "shop",
        };
        Db[] databases = [stock, await DatabaseAsync("orders")];
        await stock.AskAsync($"SET ROLE shop; {Bank.Tables}");
        await databases[1].AskAsync(Bank.Tables);
        try
        {
            await RunAsync(cluster, databases);
        }
        finally
        {
            await StopReplicasAsync();
        }
    }

    private async Task RunAsync(PatroniCluster cluster, Db[] databases)
    {
        (CcrRuntime ccr, Bank bank) = (CcrOf(await StartReplicaAsync(SettingsOf(databases))), new());
        ccr.Database("stock").Standbys!.Patience = 10; // a loaded machine must not exceed the limit
        SteadyLoad transfers = new(40, 8, () => bank.TransferAsync(ccr));
        await using (transfers)
        {
            for (int failover = 1; failover <= Failovers; failover++)
            {
                await CommitsAsync(20);
                cluster.DelayReplication(TimeSpan.FromMilliseconds(100));
                await CommitsAsync(30);
                await TimedAsync($"Failover {failover}", cluster.FailOverAsync());
            }

            await CommitsAsync(20);
        }

        Output.WriteLine($"{transfers.Count} transfers, {transfers.Errors.Count} errors, {bank.Unknown} unknown");
        await RecoveredAsync(databases);
        await bank.AuditAsync(databases);
        Assert.Empty(Seen.Lines("Heuristic damage"));

        // The health can be Degraded for another reason: a heartbeat is not waited for, so a failover can lose one.
        await Until.TrueAsync(() => ccr.Database("stock").Standbys!.Problem is null, "the last standby has caught up");

        Task CommitsAsync(int more)
        {
            int before = transfers.Count;
            return Until.TrueAsync(() => transfers.Count > before + more, "transfers commit", 120_000);
        }
    }
}
