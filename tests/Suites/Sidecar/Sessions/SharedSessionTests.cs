using Ccr.Databases.Testing;
using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests;

/// <summary>What the random sessions do not reach: functions, snapshots, poolers, and the end of the work.</summary>
[Trait("Category", "Integration")]
public sealed class SharedSessionTests(Servers servers) : SidecarTest(servers)
{
    private string Insert => $"INSERT INTO public.ledger VALUES ('{Id}')";

    [Fact]
    public async Task A_statement_behind_a_running_one_is_not_dropped_from_a_commit()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders");
        await driver.SendAsync(
            [.. Query("DO $$BEGIN RAISE NOTICE 'a'; PERFORM pg_sleep(0.2); END$$"), .. Query(Insert)], 'N');

        ControlReply reply = await transaction.SendAsync("commit");

        Assert.Equal(reply.State == "committed" ? [Id] : [], await IdsAsync("orders", Id));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData("north", "SET app.tenant = north; WRITE", "SET app.tenant = south; SELECT 1")]
    [InlineData("north", "SELECT 1; SET app.tenant = north; WRITE; RESET app.tenant")]
    [InlineData("", "SET app.tenant = north; WRITE", "SET app.tenant = south; WRITE")]
    [InlineData("", "BEGIN; SET LOCAL app.tenant = north; WRITE; COMMIT")]
    [InlineData("north", "BEGIN; SET LOCAL app.tenant = north; WRITE; SET CONSTRAINTS ALL IMMEDIATE; COMMIT")]
    [InlineData("north,south", "SET CONSTRAINTS ALL IMMEDIATE; SET app.tenant = north; WRITE",
        "SET app.tenant = south; WRITE")]
    public async Task A_deferred_trigger_has_the_settings_of_its_write_or_the_commit_fails(
        string tenants, params string[] connections)
    {
        await Servers.First.ExecuteAsync(
            $"""
            CREATE TABLE t{Id} (id int);
            CREATE FUNCTION f{Id}() RETURNS trigger LANGUAGE plpgsql AS
                $$ BEGIN INSERT INTO ledger VALUES ('{Id}' || current_setting('app.tenant')); RETURN NULL; END $$;
            CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t{Id} INITIALLY DEFERRED
                FOR EACH ROW EXECUTE FUNCTION f{Id}()
            """,
            "orders");
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        foreach (string statements in connections)
        {
            using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders");
            foreach (string sql in statements.Replace("WRITE", $"INSERT INTO t{Id} VALUES (1)").Split("; "))
            {
                Assert.DoesNotContain("E:", await driver.QueryAsync(sql), StringComparison.Ordinal);
            }
        }

        Assert.Equal(tenants is "" ? "failed" : "committed", (await transaction.SendAsync("commit")).State);
        Assert.Equal(tenants, string.Join(',', await IdsAsync("orders", Id)).Replace(Id, ""));
    }

    /// <summary>With the delay, the limit of the turn is reached while the commit waits for begun work.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1_000, Traits = ["Category", "Long"])]
    public async Task A_statement_that_waits_for_its_turn_is_not_dropped_from_a_commit(int delayMs)
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver first = await RawDriver.OpenAsync(transaction, "orders");
        using RawDriver second = await RawDriver.OpenAsync(transaction, "orders");
        await first.SendAsync([.. Extended("SELECT 1"), .. Message('H')], 'C');
        await second.WriteAsync(Query(Insert));
        await Task.Delay(delayMs);

        Assert.Contains(
            "before a statement was run", (await transaction.SendAsync("commit")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_statement_that_was_prepared_without_Sync_blocks_nobody()
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders");
        await driver.SendAsync([.. Message('P', "s\0SELECT 1\0\0\0"), .. Message('H')], '1');

        await transaction.InsertAsync("orders", Id);

        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
    }

    [Fact]
    public async Task What_a_function_leaves_reaches_no_other_connection()
    {
        await Servers.First.ExecuteAsync($"CREATE SEQUENCE public.s{Id}", "orders");
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver first = await RawDriver.OpenAsync(transaction, "orders");
        using RawDriver second = await RawDriver.OpenAsync(transaction, "orders");
        await first.QueryAsync($"""
            DO $$DECLARE c refcursor := 'c'; BEGIN
                SET app.tenant = 'a'; PREPARE p AS SELECT 1; OPEN c FOR SELECT 1; PERFORM nextval('s{Id}'); END$$
            """);
        Assert.Equal("a", await first.ValueAsync("SHOW app.tenant"));

        Assert.Equal("", await second.ValueAsync("SHOW app.tenant"));
        Assert.Equal("0", await second.ValueAsync(
            "SELECT count(*) FROM (SELECT name FROM pg_cursors UNION SELECT name FROM pg_prepared_statements) names"));
        Assert.Equal("E:55000", await second.ValueAsync("SELECT lastval()"));
    }

    [Fact]
    public async Task The_start_of_a_connection_takes_no_snapshot()
    {
        using ProgramTransaction transaction =
            await ProgramTransaction.BeginAsync(Shop, """{"isolation":"repeatable read"}""");
        using RawDriver idle = await RawDriver.OpenAsync(transaction, "orders", "TimeZone\0Asia/Tokyo\0");
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders", "search_path\0\"$user\",PUBLIC\0");
        await driver.QueryAsync("SET DateStyle = ISO");
        await driver.QueryAsync("BEGIN");
        await Servers.First.ExecuteAsync(Insert, "orders");

        await driver.QueryAsync("LOCK ledger IN SHARE MODE");

        Assert.Equal("1", await driver.ValueAsync($"SELECT count(*) FROM ledger WHERE id = '{Id}'"));
    }

    [Theory]
    [InlineData("SELECT set_config('default_transaction_isolation', 'serial' || 'izable', false)", "isolation level")]
    [InlineData("SELECT set_config('default_transaction_read_only', 'on', false)", "read-only")]
    [InlineData("SELECT set_config('app.' || 'tenant', 'a', false)", "cannot follow")]
    [InlineData("SAVEPOINT a", "own BEGIN")]
    [InlineData("SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY", "read-only")]
    [InlineData("SELECT 1; SET default_transaction_isolation TO 'serializable'", "isolation level")]
    [InlineData(
        "LOCK ledger; SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE", "isolation level")]
    [InlineData("SELECT pg_advisory_lock(1), pg_advisory_unlock(1)", "before the real commit")]
    [InlineData("DO $$BEGIN PERFORM pg_advisory_lock(1); PERFORM pg_advisory_unlock_all(); END$$", "before the real")]
    [InlineData(@"SET standard_conforming_strings = off; SELECT '\''; COMMIT; --'", "query of their own")]
    public async Task What_the_sidecar_cannot_follow_is_refused(string sql, string cause)
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders");

        Assert.Contains("E:", await driver.QueryAsync(sql), StringComparison.Ordinal);
        Assert.Contains(cause, (await transaction.SendAsync("commit")).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SELECT 1", "failed")]
    [InlineData("SHOW TimeZone", "open")]
    public async Task An_error_causes_a_retry_only_if_no_work_has_followed(string next, string state)
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "orders");
        foreach (string sql in (string[])["BEGIN", "DO $$BEGIN RAISE SQLSTATE '55P03'; END$$", "ROLLBACK", next])
        {
            await driver.QueryAsync(sql);
        }

        ControlReply reply = await transaction.SendAsync("rollback");

        Assert.Equal((state, null), (reply.State, reply.Code));
    }

    [Theory]
    [InlineData("commit", false)]
    [InlineData("commit", true)]
    [InlineData("rollback", false)]
    public async Task A_poolers_session_is_clean_when_the_transaction_has_ended(string answer, bool prepares)
    {
        await using PgBouncer pooler = await PgBouncer.StartAsync(Servers.Second, sessions: 4);
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
            $"p{Id}", Servers.Setting("orders"),
            $"Ccr:Databases:stock:Connection={pooler.ConnectionString("Database=stock")}");
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(sidecar);
        await (prepares ? transaction.InsertAsync("orders", Id) : Task.CompletedTask);
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "stock");
        await driver.SendAsync([.. Extended(Insert, "s1"), .. Sync]);
        await driver.QueryAsync("SET app.tenant = 'a'");
        await driver.QueryAsync("DO $$BEGIN EXECUTE 'SELECT pg_advisory' || '_lock(7)'; END$$");
        await (answer == "commit" ? Task.CompletedTask : driver.QueryAsync("SELECT 1/0"));

        Assert.Equal(answer == "commit" ? "committed" : "failed", (await transaction.SendAsync(answer)).State);

        List<RawDriver> others = [];
        for (int session = 0; session < 3; session++)
        {
            others.Add(await RawDriver.OpenAsync(pooler.Port, Startup("user\0ccr\0database\0stock\0")));
            await others[^1].QueryAsync("BEGIN");
            Assert.Equal("00", await others[^1].ValueAsync("""
                SELECT concat(current_setting('app.tenant', true), (SELECT count(*) FROM pg_prepared_statements),
                    (SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND objid = 7))
                """));
        }

        others.ForEach(one => one.Dispose());
        using ProgramTransaction next = await ProgramTransaction.BeginAsync(sidecar);
        using RawDriver locking = await RawDriver.OpenAsync(next, "stock");
        Assert.Equal("E:0A000", await locking.ValueAsync("SELECT pg_advisory_lock(7)"));
    }

    [Fact]
    public async Task A_statement_at_a_frozen_server_ends_after_the_timeout()
    {
        await using PostgreSqlCluster frozen = await PostgreSqlCluster.StartNewAsync();
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
            "frozen", Servers.Setting("orders"), $"Ccr:Databases:stock:Connection={frozen.TcpConnectionString()}");
        await Servers.WarmUpAsync(sidecar, "stock");
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(sidecar, """{"timeoutMs":3000}""");
        using RawDriver driver = await RawDriver.OpenAsync(transaction, "stock");
        frozen.Pause();
        try
        {
            // The server stays frozen, so any answer is one that did not wait for it.
            List<(char Type, string Body)> responses =
                await driver.ExchangeAsync(Query("SELECT 1")).WaitAsync(TimeSpan.FromSeconds(12));

            Assert.Contains("timeoutMs", Assert.Single(responses).Body, StringComparison.Ordinal);
        }
        finally
        {
            frozen.Continue();
        }
    }
}
