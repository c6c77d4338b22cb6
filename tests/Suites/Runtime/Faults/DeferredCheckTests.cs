using Ccr.Client;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Deferred constraints and triggers, which run in PREPARE or in COMMIT.</summary>
public sealed class DeferredCheckTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    [Fact]
    public async Task The_drivers_exception_is_the_inner_one_in_each_role_of_a_database()
    {
        Db[] both = [await DatabaseAsync("orders"), await DatabaseAsync("stock")];
        await using CcrRuntime ccr = await StartAsync(both);
        await WarmUpAsync(ccr, both);

        foreach ((string other, string failing) in new[] { (0, 0), (0, 1), (1, 0) }
            .Select(pair => (both[pair.Item1].Name, both[pair.Item2].Name)))
        {
            CcrException error = await Assert.ThrowsAsync<CcrRolledBackException>(() => ccr.RunAsync(async _ =>
            {
                await InsertAsync(ccr.Open(other), 1);
                await ExecuteAsync(
                    ccr.Open(failing),
                    "CREATE TABLE late (id int CONSTRAINT once UNIQUE INITIALLY DEFERRED); "
                    + "INSERT INTO late VALUES (1), (1)");
            }));

            Assert.Equal("once", Assert.IsType<PostgresException>(error.InnerException).ConstraintName);
        }
    }

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_retry_waits_for_the_PREPARE_of_the_last_attempt()
    {
        Db[] both = [await DatabaseAsync("orders"), With(await DatabaseAsync("stock"), "Command Timeout=2")];
        await using CcrRuntime ccr = await StartAsync(both);
        await WarmUpAsync(ccr, both);
        List<string> running = [];

        await ccr.RunAsync(async _ =>
        {
            running.Add(
                await PostgreSql.ScalarAsync("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"));
            await InsertAsync(ccr.Open("orders"), 1);
            await InsertAsync(ccr.Open("stock"), 1);
            await ExecuteAsync(ccr.Open("stock"), running.Count > 1 ? "SELECT 1" : """
                CREATE TABLE late (id int);
                CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql
                    AS 'BEGIN PERFORM pg_sleep(4); RETURN NULL; END';
                CREATE CONSTRAINT TRIGGER slow AFTER INSERT ON late INITIALLY DEFERRED
                    FOR EACH ROW EXECUTE FUNCTION slow();
                INSERT INTO late VALUES (1)
                """);
        });

        Assert.Equal("0", running[1]);
        await RecoveredAsync(both);
        await AssertEndedAsync(1, isThere: true, both);
    }
}
