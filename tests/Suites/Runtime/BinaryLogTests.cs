namespace Ccr.Runtime.Tests;

/// <summary>With a binary log, MariaDB answers XA COMMIT ... ONE PHASE before it would survive a crash.</summary>
[Trait("Servers", "MariaDB")]
[Trait("Category", "Integration")]
public sealed class BinaryLogTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    public async Task A_MariaDB_with_a_binary_log_keeps_an_only_branch_through_a_kill_and_does_not_decide()
    {
        await using MariaDbInstance server = await MariaDbInstance.StartNewAsync(
            "log-bin=binary", "sync-binlog=1", "server-id=1", "innodb-flush-log-at-timeout=600");
        using TcpProxy gate = new(server.Port);
        Db orders = new("orders", IsMariaDb: true, "test", gate, sql => server.ScalarAsync(sql));
        Db stock = await DatabaseAsync("stock");
        await orders.AskAsync("CREATE TABLE t (id int)");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);

        await WriteAsync(ccr, 1, orders);
        await server.KillAsync();
        await server.StartAsync();
        await AssertEndedAsync(1, isThere: true, orders);

        await WarmUpAsync(ccr, orders, stock);
        Assert.Contains("binary log", Assert.Single(Seen.Lines("orders cannot decide")));
        Assert.Equal("0", await orders.AskAsync("SELECT count(*) FROM ccr_decisions WHERE committed"));
    }
}
