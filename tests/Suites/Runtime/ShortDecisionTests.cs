namespace Ccr.Runtime.Tests;

/// <summary>On a server without standbys, later decisions use a shorter statement with the same guarantees.</summary>
public sealed class ShortDecisionTests(Servers servers, ITestOutputHelper output) : HostingTest(servers, output)
{
    [Fact]
    public async Task It_is_flushed_although_the_session_has_turned_that_off()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await orders.AskAsync("""
            CREATE TABLE seen (level text);
            CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql
                AS $$ BEGIN INSERT INTO seen VALUES (current_setting('synchronous_commit')); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER note AFTER INSERT ON t INITIALLY DEFERRED
                FOR EACH ROW WHEN (NEW.id > 0) EXECUTE FUNCTION note()
            """);
        await using CcrRuntime ccr = await StartWarmAsync(orders, stock);

        await SellAsync(ccr, 1, "off");

        Assert.Equal("on", await orders.AskAsync("SELECT level FROM seen"));
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task The_other_branches_wait_for_a_standby_that_was_just_configured()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        Db orders = await DatabaseAsync("orders", cluster: server), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartWarmAsync(orders, stock);
        await NameStandbysAsync("absent");

        // The checkpointer must have read the setting too, or no commit waits.
        List<Task> probes = [];
        await Until.TrueAsync(
            async () =>
            {
                probes.Add(server.ExecuteAsync("INSERT INTO t VALUES (0)", orders.Own));
                return await WaitingAsync("INSERT%") > 0;
            },
            "commits wait");
        Task sale = SellAsync(ccr, 1, "local");

        await Until.TrueAsync(async () => sale.IsCompleted || await WaitingAsync("%COMMIT%") > 0, "the sale waits");
        Assert.False(await stock.HasAsync(1));
        await NameStandbysAsync("");
        await Task.WhenAll([sale, .. probes]);
        Assert.True(await orders.HasAsync(1) && await stock.HasAsync(1));

        async Task NameStandbysAsync(string names)
        {
            await server.ExecuteAsync($"ALTER SYSTEM SET synchronous_standby_names = '{names}'");
            await server.ExecuteAsync("SELECT pg_reload_conf()");
        }

        async Task<int> WaitingAsync(string query) => int.Parse(
            await server.ScalarAsync(
                $"SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query LIKE '{query}'"),
            provider: null);
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_new_standby_that_commits_need_not_wait_for_delays_only_one()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync("synchronous_commit=local");
        Db orders = await DatabaseAsync("orders", cluster: server), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartWarmAsync(orders, stock);
        await server.ExecuteAsync("ALTER SYSTEM SET synchronous_standby_names = 'absent'");
        await server.ExecuteAsync("SELECT pg_reload_conf()");
        const string Waiting = "FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
        List<Task> probes = [];
        await Until.TrueAsync(
            async () =>
            {
                probes.Add(server.ExecuteAsync("SET synchronous_commit = on; INSERT INTO t VALUES (0)", orders.Own));
                return await server.ScalarAsync($"SELECT count(*) {Waiting}") != "0";
            },
            "commits wait");

        Task first = SellAsync(ccr, 1, "local");
        const string Cancel = $"SELECT pg_cancel_backend(pid) {Waiting} AND query LIKE '%SAVEPOINT%'";
        await Until.TrueAsync(async () => await server.ScalarAsync(Cancel) != "", "the first sale waits");
        await first;
        await SellAsync(ccr, 2, "local");

        await AssertEndedAsync(2, isThere: true, orders, stock);
        await server.ExecuteAsync("ALTER SYSTEM RESET synchronous_standby_names");
        await server.ExecuteAsync("SELECT pg_reload_conf()");
        await Task.WhenAll(probes);
    }

    private static Task SellAsync(CcrRuntime ccr, int row, string level) => ccr.RunAsync(async cancel =>
    {
        await (await ccr.OpenAsync("orders", cancel))
            .ExecuteAsync($"SET LOCAL synchronous_commit = {level}; INSERT INTO t VALUES ({row})");
        await (await ccr.OpenAsync("stock", cancel)).ExecuteAsync($"INSERT INTO t VALUES ({row})");
    });

    /// <summary>The short statement leaves the column "forced" empty, and the full one never does.</summary>
    private async Task<CcrRuntime> StartWarmAsync(Db orders, Db stock)
    {
        CcrRuntime ccr = await StartAsync([orders, stock]);
        await Until.TrueAsync(
            async () =>
            {
                await SellAsync(ccr, 0, "on");
                return await orders.HasDecisionTableAsync() && await orders.AskAsync(
                    "SELECT count(*) FROM ccr.decisions WHERE committed AND forced IS NULL") != "0";
            },
            "the short statement is used");
        return ccr;
    }
}
