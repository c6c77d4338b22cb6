using System.Globalization;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>A server without the store fails over, and the end of a branch there was not confirmed.</summary>
[Trait("Category", "Long")]
[Trait("Servers", "All")]
public sealed class DatabaseFailoverTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const int FailedOver = 1198, FailoverUnproven = 1199;
    private const string Alarm = "Check whether the branch's rows are there";

    [Theory]
    [InlineData(true, false, "synchronous")]
    [InlineData(false, true, "clean shutdown")]
    public async Task The_only_standby_takes_over_without_an_alarm(bool isSynchronous, bool isClean, string proof)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous);
        (Db orders, Db stock) = await StartShopAsync(primary);
        await CommitUnconfirmedAsync(orders, stock, isCommitted: true);

        await ReplicatedAsync(primary);
        await (isClean ? primary.StopAsync() : primary.KillAsync());
        await standby.DisconnectAsync();
        await standby.FailOverAsync();

        Assert.Empty(await AlarmsAsync(stock));
        Assert.Contains(proof, Assert.Single(Seen.Values(FailedOver, "Proof")));
        Assert.Empty(Seen.Values(FailoverUnproven, "Name"));
        await AssertEndedAsync(1, isThere: true, orders, stock);
        await BecomesAsync(LastReplica, HealthStatus.Healthy);
    }

    [Theory]
    [InlineData("Ccr:FailoversLoseNothingIn=billing, Stock", true)]
    [InlineData("Ccr:FailoversLoseNothingIn=orders", false)]
    [InlineData("Ccr:FailoversLoseNothing=true", false)]
    public async Task Several_standbys_need_the_declaration_to_prove_a_failover(string setting, bool isDeclared)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlQuorum standbys = await PostgreSqlQuorum.StartAsync(primary);
        (Db orders, Db stock) = await StartShopAsync(primary, setting);
        Assert.Equal(isDeclared ? [] : ["stock"], Seen.Values(FailoverUnproven, "Name"));
        await CommitUnconfirmedAsync(orders, stock, isCommitted: true);

        await ReplicatedAsync(primary);
        await primary.KillAsync();
        await standbys.PromoteAsync(0);

        // This branch needs no such proof, because its process knows that the new server has replayed it.
        Assert.Empty(await AlarmsAsync(stock));
        Assert.Equal(isDeclared, Seen.Values(FailedOver, "Proof").Length > 0);
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    [Fact]
    public async Task The_promotion_of_a_lagging_standby_is_reported()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous: false);
        (Db orders, Db stock) = await StartShopAsync(primary);
        await ReplicatedAsync(primary);
        await standby.DisconnectAsync();
        long id = await CommitUnconfirmedAsync(orders, stock, isCommitted: false);

        await standby.FailOverAsync();
        await ReuseAsync(primary, id);

        Assert.NotEmpty(await AlarmsAsync(stock));
        Assert.False(await stock.HasAsync(1));
    }

    [Fact]
    public async Task The_promotion_of_a_standby_that_was_absent_at_the_last_reading_is_reported()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby absent = await PostgreSqlStandby.StartAsync(primary, isSynchronous: false);
        await using PostgreSqlStandby other = await PostgreSqlStandby.StartAsync(primary, isSynchronous: false);
        await primary.ExecuteAsync("ALTER SYSTEM SET synchronous_standby_names = '*'");
        await primary.ExecuteAsync("SELECT pg_reload_conf()");
        (Db orders, Db stock) = await StartShopAsync(primary);
        await SeesStandbysAsync(2);
        await ReplicatedAsync(primary);
        await absent.DisconnectAsync();
        await SeesStandbysAsync(1);
        long id = await CommitUnconfirmedAsync(orders, stock, isCommitted: false);

        await other.DisconnectAsync();
        await absent.FailOverAsync();
        await ReuseAsync(primary, id);

        string[] alarms = await AlarmsAsync(stock);
        Assert.Empty(Seen.Values(FailedOver, "Proof"));
        Assert.NotEmpty(alarms);

        Task SeesStandbysAsync(int count) => Until.TrueAsync(
            async () =>
            {
                await SellAsync(CcrOf(LastReplica), isAssisted: false, 0, [orders, stock]);
                return CcrOf(LastReplica).Setup.Recovery.Catalog.ReplicatedOf("stock")!.Standbys == count;
            },
            $"the manager sees {count} standbys", 60_000);
    }

    [Fact]
    public async Task A_base_backup_and_a_reconnect_are_no_second_standby()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary, isSynchronous: false);
        string query = $"SELECT {PostgreSqlStandbys.Connected}";
        string name = Assert.Single(PostgreSqlStandbys.Split(await primary.ScalarAsync(query)));

        Task<PostgreSqlCluster> backup = primary.CopyAsync();
        HashSet<string> seen = [];
        await Until.TrueAsync(
            async () =>
            {
                seen.Add(await primary.ScalarAsync(query));
                return backup.IsCompleted;
            },
            "the backup is complete", 60_000);
        await (await backup).DisposeAsync();
        Assert.Equal(name, Assert.Single(seen));

        string sender =
            await primary.ScalarAsync("SELECT pid FROM pg_stat_replication WHERE application_name <> 'pg_basebackup'");
        await primary.ExecuteAsync($"SELECT pg_terminate_backend({sender})");
        await Until.TrueAsync(
            async () => await primary.ScalarAsync($"{query} FROM pg_stat_replication WHERE pid <> {sender}") == name,
            "the standby is back under its name", 60_000);
    }

    [Fact]
    public async Task A_restored_backup_is_reported_in_spite_of_a_synchronous_standby_and_the_declaration()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db stock = await StockAsync(primary);
        await primary.StopAsync();
        await primary.KeepStandbyAsync();
        await primary.StartAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        Db orders = await StartShopAsync(stock, "Ccr:FailoversLoseNothingIn=stock");
        long id = await CommitUnconfirmedAsync(orders, stock, isCommitted: false);

        await standby.DisconnectAsync();
        await primary.FailOverAsync();
        await ReuseAsync(primary, id);

        Assert.NotEmpty(await AlarmsAsync(stock));
        Assert.Empty(Seen.Values(FailedOver, "Proof"));
    }

    private static Task ReplicatedAsync(PostgreSqlCluster primary) => Until.TrueAsync(
        async () => await primary.ScalarAsync(
            "SELECT bool_and(flush_lsn >= pg_current_wal_lsn()) FROM pg_stat_replication") == "True",
        "the standbys have everything", 60_000);

    /// <summary>Another program commits with the branch's transaction ID.</summary>
    private static Task ReuseAsync(PostgreSqlCluster server, long id) => Until.TrueAsync(
        async () => await server.ScalarAsync($"SELECT pg_current_xact_id() >= '{id}'") == "True", "the ID is reused");

    /// <summary>Its user may not read the WAL.</summary>
    private async Task<Db> StockAsync(PostgreSqlCluster primary)
    {
        Db stock = await DatabaseAsync("stock", cluster: primary) with { User = "shop" };
        await stock.AskAsync(
            $"CREATE ROLE shop LOGIN IN ROLE pg_read_all_stats; ALTER DATABASE {stock.Own} OWNER TO shop");
        return stock;
    }

    private async Task<(Db Orders, Db Stock)> StartShopAsync(PostgreSqlCluster primary, params string[] settings)
    {
        Db stock = await StockAsync(primary);
        return (await StartShopAsync(stock, settings), stock);
    }

    /// <summary>Returns the store's database, when the replica has looked twice at the other server.</summary>
    private async Task<Db> StartShopAsync(Db stock, params string[] settings)
    {
        Db orders = await DatabaseAsync("orders");
        IHost host = await StartReplicaAsync([.. SettingsOf(orders, stock), .. settings]);
        await DecidesAsync(CcrOf(host), isAssisted: false, [orders, stock]);
        HashSet<object> looks = new(ReferenceEqualityComparer.Instance);
        await Until.TrueAsync(
            async () =>
            {
                await SellAsync(CcrOf(host), isAssisted: false, 0, [orders, stock]);
                looks.Add(CcrOf(host).Setup.Recovery.Catalog.ReplicatedOf("stock")!);
                return looks.Count > 1;
            },
            "the manager looks at the server again", 60_000);
        return orders;
    }

    /// <summary>Cuts the server off in the second phase. Returns the transaction ID of its branch.</summary>
    private async Task<long> CommitUnconfirmedAsync(Db orders, Db stock, bool isCommitted)
    {
        Task secondPhase = stock.Gate.SwallowAsync(stock.SecondPhase);
        Task sale = SellAsync(CcrOf(LastReplica), isAssisted: false, 1, [orders, stock]);
        await secondPhase;
        stock.Gate.Shut();
        await sale;
        string id = await stock.AskAsync("SELECT transaction::text FROM pg_prepared_xacts");
        if (isCommitted)
        {
            await stock.AskAsync($"COMMIT PREPARED '{await stock.AskAsync("SELECT gid FROM pg_prepared_xacts")}'");
        }

        return long.Parse(id, CultureInfo.InvariantCulture);
    }

    /// <summary>Lets the manager reach the new primary, and waits until it has finished the transaction.</summary>
    private async Task<string[]> AlarmsAsync(Db stock)
    {
        ManagerHost manager = CcrOf(LastReplica).Parts.Manager!;
        stock.Gate.Open();
        await Until.TrueAsync(
            async () => Seen.Lines(Alarm).Length > 0 || await manager.Runner.Own!.Runtime.LiveAsync() == 0,
            "the transaction is over, or reported", 60_000);
        return Seen.Lines(Alarm);
    }
}
