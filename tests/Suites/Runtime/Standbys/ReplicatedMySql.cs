using System.Net;
using MySqlConnector;

namespace Ccr.Runtime.Tests.Standbys;

/// <summary>A MariaDB or MySQL with one replica and default replication, behind one address.</summary>
internal sealed class ReplicatedMySql : IAsyncDisposable
{
    private readonly List<MariaDbInstance> _all = [];

    public MariaDbInstance Primary { get; private set; } = null!;

    public MariaDbInstance Replica { get; private set; } = null!;

    /// <summary>The replica receives the binary log through it.</summary>
    public TcpProxy Link { get; private set; } = null!;

    public Db Stock { get; private set; } = null!;

    private string Source => Primary.IsMySql ? "source" : "master";

    private int LastId { get; set; } = 1;

    public static async Task<ReplicatedMySql> StartAsync(bool isMySql, bool isSemiSynchronous = false)
    {
        ReplicatedMySql pair = new();
        pair.Primary = await (isMySql
            ? MariaDbInstance.StartMySqlAsync(pair.NextSettings())
            : MariaDbInstance.StartNewAsync(pair.NextSettings()));
        pair._all.Add(pair.Primary);
        await pair.Primary.ExecuteAsync("CREATE TABLE t (id int)");
        pair.Stock = new("stock", true, "test", new(pair.Primary.Port), sql => pair.Primary.ScalarAsync(sql));
        await pair.FollowAsync(isSemiSynchronous);
        return pair;
    }

    public async Task CaughtUpAsync()
    {
        (string file, string offset) = await EndOfLogAsync();
        Assert.NotEqual("-1", await Replica.ScalarAsync($"SELECT {Source}_pos_wait('{file}', {offset}, 60)"));
    }

    /// <summary>Kills the primary, and promotes the replica when it has applied what it has received.</summary>
    /// <param name="getsReplica">The new primary restarts, and gets a replica, before the address leads to it.</param>
    public async Task FailOverAsync(bool getsReplica = false)
    {
        Link.Shut();
        await Primary.KillAsync();
        await Replica.ExecuteAsync("STOP REPLICA IO_THREAD");
        await Until.TrueAsync(
            async () => await Replica.ScalarAsync("""
                SELECT sum(state LIKE '%has read all relay log%') = 1
                    AND sum(state NOT LIKE '%has read all%' AND state NOT LIKE 'Waiting for an event%') = 0
                FROM information_schema.processlist WHERE user = 'system user'
                """) == "1",
            "the replica has applied its relay log");
        await Replica.ExecuteAsync("STOP REPLICA; RESET REPLICA ALL; SET GLOBAL read_only = OFF");
        await Primary.DisposeAsync();
        _all.Remove(Primary);
        Primary = Replica;
        if (getsReplica)
        {
            await FollowAsync(isSemiSynchronous: false);
        }

        Stock.Gate.Redirect = new IPEndPoint(IPAddress.Loopback, Primary.Port);
    }

    public async ValueTask DisposeAsync()
    {
        Link.Dispose();
        Stock.Gate.Dispose();
        foreach (MariaDbInstance server in _all)
        {
            await server.DisposeAsync();
        }
    }

    private string[] NextSettings() => ["log-bin=log", "sync-binlog=1", "relay-log=relay", $"server-id={LastId++}"];

    private async Task FollowAsync(bool isSemiSynchronous)
    {
        await Primary.StopAsync();
        _all.Add(Replica = await Primary.CopyAsync(NextSettings()));
        await Primary.StartAsync();
        if (isSemiSynchronous)
        {
            await Primary.ExecuteAsync(
                "SET GLOBAL rpl_semi_sync_master_timeout = 2000, GLOBAL rpl_semi_sync_master_enabled = ON");
            await Replica.ExecuteAsync("SET GLOBAL rpl_semi_sync_slave_enabled = ON");
        }

        Link?.Dispose();
        Link = new(Primary.Port);
        (string file, string offset) = await EndOfLogAsync();
        await Replica.ExecuteAsync(
            $"SET GLOBAL read_only = ON; CHANGE {(Primary.IsMySql ? "REPLICATION " : "")}{Source} TO "
            + $"{Source}_host = '127.0.0.1', {Source}_port = {Link.Port}, {Source}_user = 'root', "
            + $"{Source}_log_file = '{file}', {Source}_log_pos = {offset}, {Source}_connect_retry = 1; START REPLICA");
        await Until.TrueAsync(
            async () => await Primary.ScalarAsync(
                "SELECT count(*) FROM information_schema.processlist WHERE state LIKE '%has sent all binlog%'") == "1",
            "the replica is connected");
    }

    private async Task<(string File, string Offset)> EndOfLogAsync()
    {
        await using MySqlConnection connection = new(Primary.ConnectionString());
        await connection.OpenAsync();
        await using MySqlCommand show =
            new(Primary.IsMySql ? "SHOW BINARY LOG STATUS" : "SHOW MASTER STATUS", connection);
        await using MySqlDataReader row = await show.ExecuteReaderAsync();
        await row.ReadAsync();
        return (row.GetString(0), $"{row.GetValue(1)}");
    }
}
