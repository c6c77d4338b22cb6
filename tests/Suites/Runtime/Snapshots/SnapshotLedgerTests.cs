using System.Text.Json.Nodes;
using Ccr.Ccrctl;

namespace Ccr.Runtime.Tests;

/// <summary>Reads and backups while replicas, also one of the last release, are killed and paused under load.</summary>
[Trait("Category", "Long")]
public sealed class SnapshotLedgerTests(Servers servers, ITestOutputHelper output) : BackupTest(servers, output)
{
    private const int Backups = 10;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Every_read_is_consistent(bool isMariaDb)
    {
        Db[] databases = await DatabasesAsync(isSecondMariaDb: isMariaDb);
        CcrRuntime ccr = await StartShopAsync(databases);
        HashSet<string> seen = [];

        await UnderFaultsAsync(databases, 100, async _ => seen.Add(await ReadAsync(ccr, databases)));

        Assert.InRange(seen.Count, 20, 100);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Readers_that_are_frozen_or_killed_during_a_pause_stop_no_writer_and_see_nothing_torn(
        bool isMariaDb)
    {
        Db[] databases = await DatabasesAsync(isSecondMariaDb: isMariaDb);
        Ledger ledger = new(databases[0], databases[1]);
        await using Worker writer = await StartProcessAsync(DefaultsOf(databases), "load");
        await ledger.StartAsync(writer);
        await using Worker reader = await StartProcessAsync(DefaultsOf(databases), "read");
        reader.Write(0, databases);
        HashSet<string> seen = [];

        foreach (string signal in (string[])["CONT", "CONT", "CONT", "KILL"])
        {
            for (int more = seen.Count + 10; seen.Count < more;)
            {
                seen.Add(Assert.Single((await reader.AnswerAsync()).Split(',').Distinct()));
            }

            await Until.TrueAsync(() => FreezesInPauseAsync(reader, databases[0]), "it is frozen during a pause");
            await (signal == "KILL" ? reader.KillAsync() : Task.CompletedTask);
            await ledger.CommitsAsync(writer).WaitAsync(TimeSpan.FromSeconds(10));
            await (signal == "KILL" ? Task.CompletedTask : reader.SignalAsync(signal));
        }

        while (await reader.ReadLineAsync() is { } late)
        {
            Assert.Single(late.Split(',').Distinct());
        }

        await writer.KillAsync();
        await StartShopAsync(databases);
        await ledger.AssertWholeAsync();
    }

    [Fact]
    public async Task Every_restored_dump_is_whole()
    {
        Db[] databases = await DatabasesAsync();
        await StartShopAsync(databases);
        await UnderFaultsAsync(databases, Backups, one => CcrctlAsync(0, databases, "backup", $"{Backup}{one}"));
        HashSet<string> seen = [];

        for (int one = 0; one < Backups; one++)
        {
            Db[] restored = await RestoreAsync($"{Backup}{one}", "orders", "stock");
            await CcrctlAsync(ExitCodes.Done, restored, "after-restore", $"{Backup}{one}", "--copy");
            seen.Add(await AssertWholeAsync(restored));
        }

        Assert.InRange(seen.Count, Backups / 2, Backups);
    }

    [Fact]
    public async Task Every_restore_point_is_whole_and_a_server_that_went_past_it_is_rejected()
    {
        await using PostgreSqlCluster first = await PostgreSqlCluster.StartNewAsync("wal_keep_size=1GB");
        await using PostgreSqlCluster second = await PostgreSqlCluster.StartNewAsync("wal_keep_size=1GB");
        Db[] databases = [await DatabaseAsync("orders", cluster: first), await DatabaseAsync("stock", cluster: second)];
        await using PostgreSqlCluster firstBase = await first.CopyAsync(), secondBase = await second.CopyAsync();
        await StartShopAsync(databases);
        List<string> points = [];
        await UnderFaultsAsync(databases, Backups, async one =>
        {
            string manifest = await CcrctlAsync(0, databases, "backup", $"{Backup}{one}", "--restore-point", "--json");
            points.Add($"{JsonNode.Parse(manifest)!["restorePoint"]}");
        });
        await StopReplicasAsync();
        int rolledBack = 0;

        for (int one = 0; one < Backups; one++)
        {
            string[] command = ["after-restore", $"{Backup}{one}", "--production", "--json"];
            Task<PostgreSqlCluster> recovering = firstBase.RecoverAsync(first, points[one]);
            await using PostgreSqlCluster stock = await secondBase.RecoverAsync(second, points[one]);
            await using PostgreSqlCluster orders = await recovering;
            using TcpProxy toOrders = new(orders.Port), toStock = new(stock.Port);
            Db[] restored = [At(databases[0], orders, toOrders), At(databases[1], stock, toStock)];
            if (one == 0)
            {
                await using PostgreSqlCluster past = await secondBase.RecoverAsync(second, points[1]);
                using TcpProxy toPast = new(past.Port);
                Assert.Contains("orders was not recovered to", await CcrctlAsync(1, databases, command));
                Assert.Contains(
                    "stock was not recovered to",
                    await CcrctlAsync(1, [restored[0], At(databases[1], past, toPast)], command));
            }

            rolledBack += (int)JsonNode.Parse(await CcrctlAsync(ExitCodes.Done, restored, command))!["rolledBack"]!;

            Assert.Equal(await AssertWholeAsync(restored), await ReadAsync(await StartShopAsync(restored), restored));
            Assert.Equal("Healthy", await HealthAsync(LastReplica));
            await StopReplicasAsync();
        }

        Assert.NotEqual(0, rolledBack);
    }

    private static Db At(Db original, PostgreSqlCluster server, TcpProxy gate) =>
        original with { Gate = gate, AskAsync = sql => server.ScalarAsync(sql, original.Own) };

    /// <summary>Repeats a step. One replica decides in the log, and one is of the last release.</summary>
    private static async Task UnderFaultsAsync(Db[] databases, int steps, Func<int, Task> step)
    {
        Ledger ledger = new(databases[0], databases[1]);
        await using Worker released = await Worker.RunAsync(
            [.. await Worker.ReleasedCommandAsync(), .. DefaultsOf(databases), "Replica=load"]);
        await using Worker logging = await StartProcessAsync([.. SettingsOf(databases), InLog], "load");
        await using Worker killed = await StartProcessAsync(DefaultsOf(databases), "load");
        await Task.WhenAll(ledger.StartAsync(released), ledger.StartAsync(logging), ledger.StartAsync(killed));
        for (int one = 0; one < steps; one++)
        {
            Task fault = (10 * one % steps == 0 ? 10 * one / steps : -1) switch
            {
                2 => PauseWhileAsync(released, () => ledger.CommitsAsync(logging, more: 150)),
                4 => killed.KillAsync(),
                6 => PauseWhileAsync(logging, () => ledger.CommitsAsync(released, more: 150)),
                8 => logging.KillAsync(),
                _ => Task.CompletedTask,
            };
            await Task.WhenAll(fault, step(one));
        }

        await released.KillAsync();
        await ledger.AssertWholeAsync();
    }

    /// <summary>The reader continues unless it has locked the log.</summary>
    private static async Task<bool> FreezesInPauseAsync(Worker reader, Db store)
    {
        await reader.SignalAsync("STOP");
        bool hasLock = await store.AskAsync(
            "SELECT mode FROM pg_locks WHERE mode = 'ShareLock' AND relation = 'ccr.log'::regclass") != "";
        await (hasLock ? Task.CompletedTask : reader.SignalAsync("CONT"));
        return hasLock;
    }

    private static async Task PauseWhileAsync(Worker worker, Func<Task> wait)
    {
        await worker.SignalAsync("STOP");
        await wait();
        await worker.SignalAsync("CONT");
    }
}
