namespace Ccr.Health.Tests;

/// <summary>A branch stays prepared, although the manager has no transaction in doubt.</summary>
[Trait("Category", "Long")]
[Needs("postgres")]
public sealed class EmbeddedTests(ITestOutputHelper output) : HealthTest(output)
{
    /// <summary>A commit of row 7 waits for a lock that a foreign prepared transaction holds.</summary>
    private const string Trap = """
        CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql
            AS 'BEGIN PERFORM pg_advisory_xact_lock(7); RETURN NULL; END';
        CREATE CONSTRAINT TRIGGER wait AFTER INSERT ON t INITIALLY DEFERRED
            FOR EACH ROW WHEN (NEW.id = 7) EXECUTE FUNCTION wait()
        """;

    [Fact]
    public async Task A_branch_whose_decision_cannot_be_read_is_reported_until_it_is_finished()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        string[] orders = await DatabaseAsync(server, "orders"), stock = await DatabaseAsync(server, "stock");
        string[] settings = [$"Ccr:LogFolder={PathOf("log")}", "Ccr:RecoveryTimeoutMs=100", .. orders, .. stock];
        await server.ExecuteAsync(Trap, "orders");
        await server.ExecuteAsync("BEGIN; SELECT pg_advisory_xact_lock(7); PREPARE TRANSACTION 'foreign'", "orders");
        Running shop = await StartApplicationAsync(settings);
        await Running.WaitAsync(
            async () => await shop.GetAsync("/write?row=1") == "committed"
                && await server.ScalarAsync("SELECT to_regclass('ccr.decisions')::text", "orders") != ""
                && await server.ScalarAsync("SELECT count(*) FROM ccr.decisions", "orders") != "0",
            () => "orders decides");
        await WatchApplication(shop).HealthyAsync();

        Task<string> writing = shop.GetAsync("/write?row=7");
        await Running.WaitAsync(
            async () => await server.ScalarAsync("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1",
            () => "the deciding commit waits");
        await shop.KillAsync();
        await Assert.ThrowsAsync<HttpRequestException>(() => writing);
        await server.ExecuteAsync("SELECT pg_terminate_backend(pid) FROM pg_locks WHERE NOT granted");
        await server.ExecuteAsync("ALTER TABLE ccr.decisions ADD CONSTRAINT broken CHECK (false) NOT VALID", "orders");
        shop = await StartApplicationAsync(settings);
        Views views = WatchApplication(shop);

        Assert.Contains("orphans --database stock", await views.ShowAsync("Degraded", "prepared-branches"));
        string held = await shop.CcrctlAsync(0, "list", "--held");
        Assert.DoesNotContain("Nothing is held", held);
        Assert.Contains("prepared in the database stock", held);
        Assert.Contains("\"count\": 1", await shop.CcrctlAsync(0, "status", "--json"));

        await server.ExecuteAsync("ALTER TABLE ccr.decisions DROP CONSTRAINT broken", "orders");
        await views.HealthyAsync();
        await server.StopAsync();
        await views.ShowAsync("Unhealthy", "database-unreachable");
        await server.StartAsync();
        await views.HealthyAsync();
    }
}
