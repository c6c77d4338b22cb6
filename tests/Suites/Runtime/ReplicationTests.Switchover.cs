using System.Data.Common;
using Ccr.Resources.Xa;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using MySqlConnector;

namespace Ccr.Runtime.Tests;

/// <content>Planned switchovers, and the settings that make a failover unsafe.</content>
public sealed partial class ReplicationTests
{
    /// <summary>The former primary keeps its sessions. It has the log and the outbox, or only data.</summary>
    [Theory]
    [InlineData("stock", false, false)]
    [InlineData("stock", true, false)]
    [InlineData("stock", true, true)]
    [InlineData("orders", false, false)]
    [InlineData("orders", true, false)]
    [Trait("Servers", "All")]
    public async Task A_switchover_of_MariaDB_heals(string store, bool isBeforeCommit, bool isAlone)
    {
        await using MariaDbInstance primary = await SemiSynchronousAsync(), replica = await ReplicaAsync(primary);
        await primary.ExecuteAsync(
            $"CREATE USER shop; GRANT ALL ON test.* TO shop; GRANT {primary.RequiredPrivileges} ON *.* TO shop");
        using MovingAddress address = new(primary.Port);
        Db orders = await DatabaseAsync("orders");
        Db stock = new("stock", true, "test", address, sql => replica.ScalarAsync(sql))
        {
            User = "shop;AllowPublicKeyRetrieval=true",
        };
        Db[] written = isAlone ? [stock] : [orders, stock];
        Broker sender = new();
        using IHost host = HostOf(
            services => services.AddCcr(ccr => ccr.AddPostgreSql("orders", orders.Text)
                .AddMariaDb("stock", stock.Text).UseLogInDatabase(store).AddOutbox(store, sender)),
            "Ccr:Application=shop", "Ccr:FailoversLoseNothingIn=stock");
        await host.StartAsync();
        CcrRuntime ccr = host.Services.GetRequiredService<CcrRuntime>();
        await SellAndSendAsync(1, () => Task.CompletedTask);
        await Until.TrueAsync(() => sender.Messages.Count == 1, "the first message is sent");

        await (isBeforeCommit ? Task.CompletedTask : SwitchOverAsync());
        await SellAndSendAsync(2, () => address.Target is null ? SwitchOverAsync() : Task.CompletedTask);

        await RecoveredAsync(written);
        await AssertEndedAsync(2, isThere: true, written);
        Assert.Equal("", await primary.ScalarAsync("XA RECOVER"));
        await Until.TrueAsync(() => sender.Messages.Any(one => one.Id == "2"), "the second message is sent");
        await host.StopAsync();

        Task SellAndSendAsync(int row, Func<Task> beforeCommit) => ccr.RunAsync(async cancel =>
        {
            foreach (Db one in written)
            {
                await InsertAsync(await ccr.OpenAsync(one.Name, cancel), row);
            }

            await ccr.Outbox.SendAsync(new Ccr.Messaging.OutboxMessage("sales", default) { Id = $"{row}" }, cancel);
            await beforeCommit();
        });

        async Task SwitchOverAsync()
        {
            await primary.ExecuteAsync($"SET GLOBAL {(primary.IsMySql ? "super_" : "")}read_only = ON");
            await Until.TrueAsync(
                async () => await replica.ScalarAsync("SELECT count(*) FROM t") == "1", "the replica has the sale");
            await replica.ExecuteAsync("STOP REPLICA; RESET REPLICA ALL");
            address.Target = replica.Port;
        }
    }

    /// <summary>The address moves on before Ccr can ask, or only after that. Hosted servers hide the WAL.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_that_reaches_a_PostgreSQL_standby_is_retried(bool movesEarly)
    {
        await using PostgreSqlCluster former = await PostgreSqlCluster.StartNewAsync();
        await former.ExecuteAsync("""
            CREATE TABLE t (id int);
            CREATE OR REPLACE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql
                AS 'BEGIN RAISE object_not_in_prerequisite_state; END'
            """);
        await using PostgreSqlCluster primary = await former.CopyAsync();
        await primary.StartAsync();
        await former.StopAsync();
        await former.StartAsStandbyAsync();
        using MovingAddress address = new(former.Port) { Target = primary.Port };
        Db stock = new("stock", false, "postgres", address, sql => primary.ScalarAsync(sql));
        await using CcrRuntime ccr = await StartAsync([stock]);
        await SellAsync(ccr, false, 0, [stock]);
        address.Target = null;
        ccr.Database("stock").Pool.Driver.Clear();
        int attempts = 0;

        await ccr.RunAsync(async cancel =>
        {
            DbConnection connection = await ccr.OpenAsync("stock", cancel);
            address.Target = movesEarly ? primary.Port : address.Target;
            try
            {
                attempts++;
                await InsertAsync(connection, 1);
            }
            finally
            {
                address.Target = primary.Port;
            }
        });

        Assert.Equal(2, attempts);
        await AssertEndedAsync(1, isThere: true, stock);
    }

    [Fact]
    public async Task The_read_only_transaction_of_a_program_is_not_retried_on_a_server_with_a_standby()
    {
        await using PostgreSqlCluster primary = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlStandby standby = await PostgreSqlStandby.StartAsync(primary);
        Db stock = await DatabaseAsync("stock", cluster: primary);
        await using CcrRuntime ccr = await StartAsync([stock], ccr => ccr.DecideInLog());
        await SellAsync(ccr, false, 0, [stock]);
        await Until.TrueAsync(() => ccr.Database("stock").Replicated!() is not null, "the standby is known");

        DbException error = await FailsOnceAsync(ccr, "SET TRANSACTION READ ONLY; INSERT INTO t VALUES (1)");

        Assert.Equal("25006", error.SqlState);
    }

    [Fact]
    public async Task The_write_of_a_read_only_role_is_not_retried()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        (Db orders, Db stock) = (await DatabaseAsync("orders"), await DatabaseAsync("stock", cluster: server));
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await ccr.RunAsync(async cancel => await ExecuteAsync(
            await ccr.OpenAsync("stock", cancel), "ALTER ROLE CURRENT_USER SET default_transaction_read_only = on"));
        ccr.Database("stock").Pool.Driver.Clear();

        Assert.Equal("25006", (await FailsOnceAsync(ccr, "INSERT INTO t VALUES (1)")).SqlState);
    }

    [Fact]
    [Trait("Servers", "All")]
    public async Task Another_option_with_the_error_of_read_only_is_not_retried()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync("secure-file-priv=/usr/share");
        using TcpProxy gate = new(server.Port);
        Db stock = new("stock", true, "test", gate, sql => server.ScalarAsync(sql));
        await using CcrRuntime ccr = await StartAsync([stock]);

        DbException error = await FailsOnceAsync(ccr, $"SELECT 1 INTO OUTFILE '{Folder}/report'");

        Assert.Equal(1290, ((MySqlException)error).Number);
        Assert.False(Client.DatabaseErrors.IsRefusedWrite(error)); // a consumer would retry it without a limit
    }

    [Fact]
    [Needs(CondaServers.MySql)]
    public async Task MySQL_without_its_performance_schema_gets_a_warning()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartMySqlAsync("performance-schema=OFF");

        Assert.True(await WarnsAsync(server, "performance_schema=ON"));
    }

    private static async Task<bool> WarnsAsync(MariaDbInstance server, string words)
    {
        await using MySqlConnection connection = new(server.ConnectionString());
        await connection.OpenAsync(CancellationToken.None);
        return (await MySqlDialect.Instance.CheckAtRegistrationAsync(connection, 1))
            .Any(finding => !finding.Blocks && finding.Sentence.Contains(words, StringComparison.Ordinal));
    }

    private static async Task<DbException> FailsOnceAsync(CcrRuntime ccr, string sql)
    {
        int attempts = 0;
        DbException error = await Assert.ThrowsAnyAsync<DbException>(() => ccr.RunAsync(async cancel =>
        {
            attempts++;
            await ExecuteAsync(await ccr.OpenAsync("stock", cancel), sql);
        }));
        Assert.Equal(1, attempts);
        return error;
    }
}
