using System.Data.Common;
using System.Globalization;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Resources.Xa;
using Ccr.TestSupport;
using Npgsql;

namespace Ccr.Resources.Databases.Tests;

/// <summary>
/// A number of a transaction that never reached the disk is given again when the database has crashed: whoever asks by
/// it for the end of a lost COMMIT would be told of somebody else's.
/// </summary>
[Trait("Category", "Integration")]
public sealed class NumberGivenAgainTests
{
    // Nothing is written before it must be, and no backend waits for a lock as long as the test may take.
    private static readonly string[] Lazy =
        ["wal_writer_delay=10s", "wal_level=minimal", "max_wal_senders=0", "autovacuum=off"];

    [Fact]
    public async Task A_commit_that_a_crash_has_lost_is_not_called_committed()
    {
        await using PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync(Lazy);
        await cluster.ExecuteAsync("""
            CREATE TABLE t (i int);
            CREATE TABLE other (i int);
            CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS
                $$ BEGIN PERFORM pg_advisory_xact_lock(7); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t DEFERRABLE INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION wait();
            """);
        await using TestNode node = await TestNode.StartNewAsync();
        await node.RegisterAsync("tokyo.orders", cluster, "postgres");
        await using CcrClient client = await CcrClient.ConnectAsync(node.Layout.ManagerSocket);
        await using NpgsqlDataSource source = NpgsqlDataSource.Create(cluster.ConnectionString() + ";Enlist=false");
        WatchedTime time = new();
        XaDatabase orders = new("tokyo.orders", source, PostgreSqlDialect.Instance, time);
        await using NpgsqlConnection gate = new(cluster.ConnectionString(more: "Pooling=false"));
        await gate.OpenAsync();
        await RunAsync(gate, "SELECT pg_advisory_lock(7)");

        AtomicAction action = await client.OpenAsync();
        await RunAsync(await action.OpenAsync(orders), "INSERT INTO t VALUES (1)");
        Task<CcrOutcome> close = action.TransCloseAsync();
        string number = "";
        await Until.TrueAsync(
            async () => (number = await cluster.ScalarAsync(
                "SELECT min(backend_xid::text) FROM pg_stat_activity WHERE wait_event_type = 'Lock'")) != "",
            "COMMIT waits");
        await cluster.KillAsync();
        await Until.TrueAsync(() => time.Waits > 0, "the end is asked for, and nobody answers");
        await cluster.StartAsync();
        await GiveAsync(cluster, long.Parse(number, CultureInfo.InvariantCulture));
        time.Advance(TimeSpan.FromMinutes(1));

        CcrOutcomeUnknownException unknown = await Assert.ThrowsAsync<CcrOutcomeUnknownException>(() => close);
        Assert.Equal("tokyo.orders", unknown.Database);
        Assert.Equal("0", await cluster.ScalarAsync("SELECT count(*) FROM t"));
    }

    // Somebody else commits under the number.
    private static async Task GiveAsync(PostgreSqlCluster cluster, long number)
    {
        string last = "0";
        while (long.Parse(last, CultureInfo.InvariantCulture) < number)
        {
            last = await cluster.ScalarAsync(
                "INSERT INTO other VALUES (1) RETURNING pg_current_xact_id()::text");
        }

        Assert.Equal("committed", await cluster.ScalarAsync($"SELECT pg_xact_status('{number}'::xid8)"));
        Assert.Equal(number.ToString(CultureInfo.InvariantCulture), last);
    }

    private static async Task RunAsync(DbConnection connection, string sql)
    {
        await using DbCommand command = connection.CreateCommand();
        command.CommandText = sql;
        await command.ExecuteNonQueryAsync();
    }
}
