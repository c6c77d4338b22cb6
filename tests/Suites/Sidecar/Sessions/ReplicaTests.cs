using Ccr.Databases.Testing;
using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests.Sessions;

/// <summary>A connection to a read replica works on the standby, and in a transaction on the primary.</summary>
[Trait("Category", "Long")]
public sealed class ReplicaTests(Servers servers) : IClassFixture<Servers>
{
    private const string Where = "SELECT pg_is_in_recovery()", Count = "SELECT count(*) FROM ledger";

    [Fact]
    public async Task A_joined_connection_reads_the_transactions_writes_and_cannot_write()
    {
        await using PostgreSqlCluster standby = await servers.First.CopyAsync();
        await standby.StartAsStandbyAsync();
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
            "reader", servers.Setting("orders"), "Sidecar:Replicas:copy:Primary=orders",
            $"Sidecar:Replicas:copy:Connection=Host=127.0.0.1;Port={standby.Port}");
        using RawDriver reader = await RawDriver.OpenAsync(
            sidecar.PostgreSqlPort, Startup("user\0ccr\0database\0copy\0default_transaction_read_only\0on\0"));
        Assert.Equal("t", await reader.ValueAsync(Where));
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(sidecar);
        using RawDriver byToken = await RawDriver.OpenAsync(transaction, "copy");
        await transaction.InsertAsync("orders", "a");

        await reader.QueryAsync($"SET ccr_transaction = '{transaction.Reply.Token}'");

        foreach (RawDriver driver in (RawDriver[])[byToken, reader])
        {
            Assert.Equal("1", await driver.ValueAsync(Count));
            Assert.Equal("E:25006 Z:I", await driver.QueryAsync("DELETE FROM ledger"));
            Assert.EndsWith(
                "E:25006 Z:I", await driver.SendAsync([.. Extended("DELETE FROM ledger"), .. Sync]),
                StringComparison.Ordinal);
            await driver.QueryAsync("BEGIN");
            Assert.Equal("E:25006 Z:E", await driver.QueryAsync("DELETE FROM ledger"));
            await driver.QueryAsync("ROLLBACK");
        }

        await transaction.InsertAsync("orders", "b");
        Assert.Equal("2", await reader.ValueAsync(Count));
        await reader.QueryAsync("SET ccr_transaction = ''");
        Assert.Equal(("t", "0"), (await reader.ValueAsync(Where), await reader.ValueAsync(Count)));
        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
        Assert.Equal(["a", "b"], await servers.IdsAsync("orders"));
    }
}
