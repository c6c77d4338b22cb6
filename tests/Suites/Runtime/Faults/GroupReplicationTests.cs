using Ccr.Demo;
using Ccr.Resources.Xa;
using MySqlConnector;

namespace Ccr.Runtime.Tests;

/// <summary>A replication group of two writable MySQL servers with the consistency EVENTUAL.</summary>
[Trait("Category", "Long")]
[Needs(CondaServers.MySql)]
public sealed class GroupReplicationTests
{
    private const int LimitMs = 120_000;

    private readonly Guid _group = Guid.NewGuid();
    private readonly int[] _ports = [KeptPort.Take(), KeptPort.Take()];

    [Fact]
    public async Task A_scan_waits_for_the_branches_that_another_member_has_prepared()
    {
        await using MariaDbInstance first = await StartMemberAsync(0), second = await StartMemberAsync(1);
        await first.ExecuteAsync("CREATE TABLE t (id int PRIMARY KEY)");
        await Until.TrueAsync(async () => await second.ScalarAsync("SHOW TABLES") == "t", "it follows", LimitMs);

        // The lock keeps the second member from applying the branch.
        await using MySqlConnection holder = new(second.ConnectionString());
        await holder.OpenAsync();
        await Sql.ExecuteAsync(holder, "LOCK TABLES t READ", default);
        await first.ExecuteAsync("XA START 'late'; INSERT INTO t VALUES (1); XA END 'late'; XA PREPARE 'late'");

        await using MySqlConnection scanner = new(second.ConnectionString());
        await scanner.OpenAsync();
        Task<IReadOnlyList<PreparedBranch>> scan = MySqlDialect.Instance.ScanAsync(scanner);
        string isHeld = "SELECT count(*) FROM information_schema.processlist "
            + $"WHERE id = {scanner.ServerThread} AND state LIKE '%hook%' AND time > 0";
        await Until.TrueAsync(async () => scan.IsCompleted || await second.ScalarAsync(isHeld) == "1", "it is held");
        await Sql.ExecuteAsync(holder, "UNLOCK TABLES", default);

        Assert.Single(await scan);
    }

    private async Task<MariaDbInstance> StartMemberAsync(int number)
    {
        MariaDbInstance server = await MariaDbInstance.StartMySqlAsync(
            $"server-id={number + 1}", "report-host=127.0.0.1", "plugin-load-add=group_replication.so", "gtid-mode=ON",
            "enforce-gtid-consistency=ON", "group-replication-start-on-boot=OFF",
            "group-replication-single-primary-mode=OFF",
            $"group-replication-bootstrap-group={(number == 0 ? "ON" : "OFF")}",
            $"group-replication-group-name={_group}", "group-replication-consistency=EVENTUAL",
            $"group-replication-local-address=127.0.0.1:{_ports[number]}",
            $"group-replication-group-seeds=127.0.0.1:{_ports[0]}", "group-replication-ip-allowlist=127.0.0.1");
        await using (MySqlConnection alone = new(server.ConnectionString()))
        {
            await alone.OpenAsync();
            Assert.Empty(await MySqlDialect.Instance.ScanAsync(alone)); // the plugin is loaded, and does not run
        }

        // Each server has created its database with a transaction of its own, which the group would reject.
        await server.ExecuteAsync("RESET BINARY LOGS AND GTIDS; START GROUP_REPLICATION USER = 'root'");
        await Until.TrueAsync(
            async () => await server.ScalarAsync(
                "SELECT member_state FROM performance_schema.replication_group_members WHERE member_id = @@server_uuid")
                == "ONLINE" && await server.ScalarAsync("SELECT @@read_only") == "0",
            "the member is online", LimitMs);
        return server;
    }
}
