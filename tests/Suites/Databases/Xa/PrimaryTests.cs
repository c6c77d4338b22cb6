using System.Data;
using Ccr.Databases.Testing;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using MySqlConnector;
using Npgsql;

namespace Ccr.Xa.Tests;

/// <summary>A standby shows nothing of what is prepared at the primary, and a replica perhaps too little.</summary>
public sealed class PrimaryTests
{
    [Fact]
    public async Task A_standby_is_never_taken_for_the_primary_and_shows_all_once_it_is_one()
    {
        await using PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync();
        await cluster.ExecuteAsync("CREATE TABLE t (i int)");
        await using (NpgsqlConnection one = await OpenAsync(cluster))
        {
            await one.RunAsync("BEGIN; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'a'");
        }

        await cluster.StopAsync();
        await cluster.StartAsStandbyAsync();
        await using (NpgsqlConnection standby = await OpenAsync(cluster))
        {
            Exception scan = (await Record.ExceptionAsync(() => PostgreSqlDialect.Instance.ScanAsync(standby)))!;
            Assert.True(XaDialect.IsOfDriver(scan), scan.ToString());
            Refusal said = PostgreSqlDialect.Instance.Translate(scan);
            Assert.Equal(RefusalCode.RetryLater, said.Code);
            Assert.Contains("Connect to the primary", said.Text);
            await Assert.ThrowsAnyAsync<InvalidOperationException>(
                () => Primary.RequireAsync(PostgreSqlDialect.Instance, standby));
            Assert.Contains(
                await PostgreSqlDialect.Instance.CheckAtRegistrationAsync(standby, 10), f => f.Blocks);
        }

        await cluster.PromoteAsync();
        await using NpgsqlConnection primary = await OpenAsync(cluster);
        Assert.Equal("a", Assert.Single(await PostgreSqlDialect.Instance.ScanAsync(primary)).NativeName);
        await Primary.RequireAsync(PostgreSqlDialect.Instance, primary);
    }

    /// <summary>The driver would send it with the application's first statement, which would then run alone.</summary>
    [Fact]
    public async Task A_begin_that_a_standby_rejects_fails_before_the_first_statement()
    {
        await using PostgreSqlCluster cluster = await PostgreSqlCluster.StartNewAsync();
        await cluster.StopAsync();
        await cluster.StartAsStandbyAsync();
        await using NpgsqlConnection early = await OpenAsync(cluster), late = await OpenAsync(cluster);

        PostgresException rejected = await Assert.ThrowsAsync<PostgresException>(
            () => PostgreSqlDialect.Instance.BeginAsync(early, "a", IsolationLevel.Serializable));

        Assert.Equal(PostgresErrorCodes.FeatureNotSupported, rejected.SqlState);
        await cluster.PromoteAsync();
        await PostgreSqlDialect.Instance.BeginAsync(late, "b", IsolationLevel.Serializable);
        await late.RunAsync("CREATE TABLE t (i int)");
        Assert.Equal(BranchVote.Ready, (await PostgreSqlDialect.Instance.PrepareAsync(late, "b")).Vote);
    }

    /// <summary>The advice that the refusal gives.</summary>
    [Fact]
    [Trait("Category", "Integration")]
    public async Task With_several_hosts_the_driver_finds_the_primary()
    {
        await using PostgreSqlCluster standby = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await standby.StopAsync();
        await standby.StartAsStandbyAsync();
        await using NpgsqlConnection one = new(
            $"Host=127.0.0.1:{standby.Port},127.0.0.1:{primary.Port};Username=ccr;Database=postgres;"
            + "Target Session Attributes=primary;Pooling=false;Enlist=false");
        await one.OpenAsync();
        Assert.Empty(await PostgreSqlDialect.Instance.ScanAsync(one));
    }

    [Fact]
    public async Task A_read_only_MariaDB_is_not_asked_for_its_branches()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync();
        await using MySqlConnection one = new(server.ConnectionString());
        await one.OpenAsync(CancellationToken.None);
        Assert.Empty(await MySqlDialect.Instance.ScanAsync(one));
        await server.ExecuteAsync("SET GLOBAL read_only = ON");
        Exception scan = (await Record.ExceptionAsync(() => MySqlDialect.Instance.ScanAsync(one)))!;
        Assert.Contains("is read-only", MySqlDialect.Instance.Translate(scan).Text);
        await Assert.ThrowsAnyAsync<InvalidOperationException>(() => MySqlDialect.Instance.OrphansAsync(one));
        Assert.Contains(await MySqlDialect.Instance.CheckAtRegistrationAsync(one, 10), f => f.Blocks);
    }

    private static async Task<NpgsqlConnection> OpenAsync(PostgreSqlCluster cluster)
    {
        NpgsqlConnection connection = new(cluster.ConnectionString(more: "Pooling=false;Enlist=false"));
        await connection.OpenAsync();
        return connection;
    }
}
