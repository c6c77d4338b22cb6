using System.Data.Common;
using System.Diagnostics;
using Ccr.Client;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>The response to a commit is lost in a switchover, and the new primary answers some seconds later.</summary>
[Trait("Category", "Long")]
[Trait("Servers", "All")]
public sealed class LostOutcomeTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const string SlowCommit = """
        CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS
            $$ BEGIN PERFORM pg_advisory_xact_lock(7); RETURN NULL; END $$;
        CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t DEFERRABLE INITIALLY DEFERRED
            FOR EACH ROW EXECUTE FUNCTION wait()
        """;

    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(3);

    private int _attempts;

    [Theory]
    [InlineData(2, true)]
    [InlineData(2, false)]
    [InlineData(1, true)]
    [InlineData(1, false)]
    public async Task The_caller_learns_the_outcome_from_the_new_primary(int databases, bool isCommitted)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        Db[] written = (await StartShopAsync(primary))[..databases];
        await (isCommitted ? Task.CompletedTask : standby.DisconnectAsync());

        Task sale = await CutOffCommitAsync(primary, written, CancellationToken.None);
        await Until.TrueAsync(async () => !isCommitted || await written[0].HasAsync(1), "it has committed");
        await (isCommitted ? primary.StopAsync() : primary.KillAsync());
        await (isCommitted ? standby.DisconnectAsync() : Task.CompletedTask);
        await Task.Delay(Outage);
        await standby.FailOverAsync();
        for (int others = 0; others < 20; others++)
        {
            await primary.ExecuteAsync("SELECT pg_current_xact_id()"); // one of them gets a lost transaction's ID
        }

        written[0].Gate.Open();

        await sale;
        Assert.Equal(isCommitted, _attempts == 1);
        await RecoveredAsync(written);
        await AssertEndedAsync(1, isThere: true, written);
    }

    [Fact]
    public async Task A_transaction_without_a_decision_is_repeated_if_both_its_databases_switch_over()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        Db[] both = await StartShopAsync(primary, ofStore: primary);
        Task decision = both[0].Gate.SwallowAsync(both[0].Deciding);
        Task sale = SellOnceAsync(both, CancellationToken.None);
        await decision;

        await primary.StopAsync();
        both[0].Gate.Open();
        await standby.DisconnectAsync();
        await standby.FailOverAsync();

        await sale;
        await RecoveredAsync(both);
        await AssertEndedAsync(1, isThere: true, both);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(1)]
    public async Task The_caller_can_end_the_wait(int databases)
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        Db[] written = (await StartShopAsync(primary))[..databases];
        using CancellationTokenSource caller = new();
        Task sale = await CutOffCommitAsync(primary, written, caller.Token);
        await Task.Delay(Outage);
        Assert.False(sale.IsCompleted);

        long cancelled = Stopwatch.GetTimestamp();
        await caller.CancelAsync();

        await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => sale);
        Assert.InRange(Stopwatch.GetElapsedTime(cancelled).TotalSeconds, 0, 10);
        written[0].Gate.Open();
        await RecoveredAsync(written);
        await AssertEndedAsync(1, isThere: true, written);
    }

    [Fact]
    public async Task A_write_that_reaches_a_server_without_writes_is_retried_on_a_new_session()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        Db[] databases = await StartShopAsync(primary);
        string readOnly = $"ALTER DATABASE {databases[0].Own} SET default_transaction_read_only = ";
        await primary.ExecuteAsync($"{readOnly} on");
        CcrOf(LastReplica).Database("stock").Pool.Driver.Clear();

        await CcrOf(LastReplica).RunAsync(async cancel =>
        {
            await primary.ExecuteAsync($"{readOnly} {(++_attempts == 1 ? "on" : "off")}");
            await InsertAsync(await CcrOf(LastReplica).OpenAsync("stock", cancel), 1);
        });

        Assert.Equal((2, true), (_attempts, await databases[0].HasAsync(1)));
    }

    [Fact]
    public async Task A_session_that_stays_read_only_after_its_database_takes_writes_again_is_replaced()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        Db[] databases = await StartShopAsync(primary);
        string readOnly = $"ALTER DATABASE {databases[0].Own} SET default_transaction_read_only = ";
        await primary.ExecuteAsync($"{readOnly} on");
        CcrOf(LastReplica).Database("stock").Pool.Driver.Clear();

        await CcrOf(LastReplica).RunAsync(async cancel =>
        {
            _attempts++;
            DbConnection connection = await CcrOf(LastReplica).OpenAsync("stock", cancel);
            await primary.ExecuteAsync($"{readOnly} off");
            await InsertAsync(connection, 1);
        });

        Assert.Equal((2, true), (_attempts, await databases[0].HasAsync(1)));
    }

    /// <summary>Returns the deciding database, which is on the primary, and the store's.</summary>
    private async Task<Db[]> StartShopAsync(PostgreSqlCluster primary, PostgreSqlCluster? ofStore = null)
    {
        Db stock = await DatabaseAsync("stock", cluster: primary);
        Db orders = await DatabaseAsync("orders", cluster: ofStore);
        await stock.AskAsync(SlowCommit);
        await DecidesAsync(CcrOf(await StartReplicaAsync(SettingsOf(orders, stock))), false, [stock, orders]);
        return [stock, orders];
    }

    private Task SellOnceAsync(Db[] written, CancellationToken cancel) => CcrOf(LastReplica).RunAsync(
        async token =>
        {
            _attempts++;
            foreach (Db one in written)
            {
                await InsertAsync(await CcrOf(LastReplica).OpenAsync(one.Name, token), 1);
            }
        },
        cancel);

    /// <summary>Returns the running call. Its connection was closed while the server executed its commit.</summary>
    private async Task<Task> CutOffCommitAsync(PostgreSqlCluster primary, Db[] written, CancellationToken cancel)
    {
        await using NpgsqlConnection blocker = new(primary.ConnectionString(written[0].Own, "Pooling=false"));
        await blocker.OpenAsync(cancel);
        await ExecuteAsync(blocker, "SELECT pg_advisory_lock(7)");
        Task sale = SellOnceAsync(written, cancel);
        await Until.TrueAsync(
            async () => await primary.ScalarAsync("SELECT pid FROM pg_locks WHERE objid = 7 AND NOT granted") != "",
            "the commit waits");
        written[0].Gate.Shut();
        return sale;
    }
}
