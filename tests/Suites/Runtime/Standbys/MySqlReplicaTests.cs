using System.Collections.Concurrent;
using System.Diagnostics;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Ccr.Runtime.Tests.Standbys;

/// <summary>Commits wait for the replicas of MariaDB and MySQL, and a loss is reported (ADR 0046).</summary>
[Trait("Category", "Long")]
public sealed class MySqlReplicaTests(Servers servers, ITestOutputHelper output) : MessagesTest(servers, output)
{
    [Theory]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task A_replica_that_is_behind_loses_no_confirmed_sale(bool isMySql, bool databasesDecide)
    {
        await using ReplicatedMySql pair = await ReplicatedMySql.StartAsync(isMySql);
        (CcrRuntime ccr, Db[] both) = await StartAsync(pair.Stock, $"Ccr:DatabasesDecide={databasesDecide}");
        ccr.Database("stock").Standbys!.Patience = 1_000;
        pair.Link.Delay = TimeSpan.FromMilliseconds(200);
        await SellAsync(ccr, 1, 5, both);

        await pair.FailOverAsync();

        await RecoveredAsync(both);
        Assert.Equal("5", await pair.Stock.AskAsync("SELECT count(*) FROM t WHERE id > 0"));
        await AssertNoDamageAsync(ccr, both);
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(false, true, true)]
    [InlineData(true, false, true)]
    public async Task The_promotion_of_a_replica_that_was_left_out_is_damage(
        bool isMySql, bool isSemiSynchronous, bool restarts)
    {
        await using ReplicatedMySql pair = await ReplicatedMySql.StartAsync(isMySql, isSemiSynchronous);
        (CcrRuntime ccr, Db[] both) = await StartAsync(pair.Stock);
        await pair.CaughtUpAsync();
        pair.Link.Shut();
        await SellAsync(ccr, 1, 2, both);
        await BecomesAsync(LastReplica, HealthStatus.Degraded, "do not wait for the standby");

        if (restarts)
        {
            await StopReplicasAsync();
        }

        await pair.FailOverAsync();
        if (restarts)
        {
            await StartReplicaAsync(SettingsOf(both));
        }

        Assert.Equal((true, false), (await both[0].HasAsync(2), await both[1].HasAsync(2)));
        Assert.Contains(
            "A failover of stock", await BecomesAsync(LastReplica, HealthStatus.Degraded, "heuristic damage"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_replica_that_cannot_be_read_fails_no_commit_and_is_no_damage_if_it_has_everything(bool isMySql)
    {
        await using ReplicatedMySql pair = await ReplicatedMySql.StartAsync(isMySql);
        await pair.Primary.ExecuteAsync(
            "CREATE USER shop; GRANT ALL ON test.* TO shop; "
            + $"GRANT {pair.Primary.RequiredPrivileges} ON *.* TO shop");
        (CcrRuntime ccr, Db[] both) = await StartAsync(pair.Stock with { User = "shop" });
        await SellAsync(ccr, 1, 3, both);
        string grants = isMySql ? SetupAdvice.OfMySqlReplicas : SetupAdvice.OfMariaDbReplicas;
        await BecomesAsync(LastReplica, HealthStatus.Degraded, grants);

        await StopReplicasAsync();
        await pair.Primary.ExecuteAsync($"GRANT {grants} ON *.* TO shop");
        await pair.CaughtUpAsync();
        await pair.FailOverAsync(getsReplica: true);

        await AssertNoDamageAsync(CcrOf(await StartReplicaAsync(SettingsOf(both))), both);
        Assert.True(CcrOf(LastReplica).Database("stock").Standbys!.IsAsynchronous);
    }

    [Fact]
    public async Task A_replica_that_hangs_stalls_commits_once()
    {
        await using ReplicatedMySql pair = await ReplicatedMySql.StartAsync(isMySql: false);
        (CcrRuntime ccr, Db[] both) = await StartAsync(pair.Stock);
        pair.Replica.Pause();
        await SellAsync(ccr, 1, 1, both);
        await BecomesAsync(LastReplica, HealthStatus.Degraded, "do not wait for the standby 2");

        long began = Stopwatch.GetTimestamp();
        await SellAsync(ccr, 2, 20, both);

        Assert.InRange(Stopwatch.GetElapsedTime(began).TotalSeconds, 0, 30); // a stall for each would take a minute
        pair.Replica.Continue();
        await BecomesAsync(LastReplica, HealthStatus.Healthy);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_ledger_stays_whole_through_twenty_failovers(bool isMySql)
    {
        await using ReplicatedMySql pair = await ReplicatedMySql.StartAsync(isMySql);
        (CcrRuntime ccr, Db[] both) = await StartAsync(pair.Stock);
        ccr.Database("stock").Standbys!.Patience = 1_000;
        ConcurrentBag<int> confirmed = [];
        (int last, bool isOver) = (0, false);
        Task[] clients = [.. Enumerable.Range(0, 4).Select(client => Task.Run(async () =>
        {
            while (!Volatile.Read(ref isOver))
            {
                int row = Interlocked.Increment(ref last);
                Db[] order = client % 2 == 0 ? both : [both[1], both[0]];
                if (await Record.ExceptionAsync(() => SellAsync(ccr, isAssisted: false, row, order)) is null)
                {
                    confirmed.Add(row);
                }
                else
                {
                    await Task.Delay(300);
                }
            }
        }))];

        for (int failover = 0; failover <= 20; failover++)
        {
            pair.Link.Delay = TimeSpan.FromMilliseconds(30);
            int before = confirmed.Count;
            await Until.TrueAsync(() => confirmed.Count >= before + 20, "sales go on", 120_000);
            if (failover < 20)
            {
                await pair.FailOverAsync(getsReplica: true);
            }
        }

        Volatile.Write(ref isOver, true);
        await Task.WhenAll(clients);
        await RecoveredAsync(both);
        string[] orders = (await both[0].AskAsync("SELECT string_agg(id::text, ',' ORDER BY id) FROM t")).Split(',');
        string[] stock = (await both[1].AskAsync(
            "SET group_concat_max_len = 10000000; SELECT group_concat(id ORDER BY id) FROM t")).Split(',');
        Output.WriteLine($"{confirmed.Count} of {last} sales are confirmed.");
        Assert.Empty(orders.Except(stock).Concat(stock.Except(orders)));
        Assert.Empty(confirmed.Select(row => $"{row}").Except(stock));
        Assert.Empty(Seen.Lines("may be missing there"));
    }

    private static async Task SellAsync(CcrRuntime ccr, int first, int last, Db[] both)
    {
        for (int row = first; row <= last; row++)
        {
            await SellAsync(ccr, isAssisted: false, row, both);
        }
    }

    /// <summary>The health shows a suspected loss from the first comparison on.</summary>
    private async Task AssertNoDamageAsync(CcrRuntime ccr, Db[] both)
    {
        await Until.TrueAsync(
            async () => await Record.ExceptionAsync(() => SellAsync(ccr, isAssisted: false, 0, both)) is null,
            "sales go on");
        await Task.Delay(TimeSpan.FromSeconds(5)); // two comparisons
        Assert.Equal("Healthy", await HealthAsync(LastReplica));
        Assert.Empty(Seen.Lines("may be missing there"));
    }

    private async Task<(CcrRuntime Ccr, Db[] Both)> StartAsync(Db stock, params string[] settings)
    {
        Db[] both = [await DatabaseAsync("orders"), stock];
        CcrRuntime ccr = CcrOf(await StartReplicaAsync([.. SettingsOf(both), .. settings]));
        await SellAsync(ccr, isAssisted: false, 0, both);
        return (ccr, both);
    }
}
