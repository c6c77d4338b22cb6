using System.Transactions;
using Ccr.Protocol.Names;
using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Ccr's own statements work whatever the application or the DBA has set for the session.</summary>
public sealed class SessionStateTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false, "SET LOCAL ROLE")]
    [InlineData(false, "SET ROLE")]
    [InlineData(true, "SET LOCAL ROLE")]
    public async Task A_transaction_under_another_role_commits_and_its_deferred_triggers_see_that_role(
        bool isAssisted, string statement)
    {
        (Db[] both, string tenant) = await WithTenantAsync();
        await using CcrRuntime ccr = await StartAsync(both);
        await DecidesAsync(ccr, isAssisted, both);
        foreach (Db one in both)
        {
            await one.AskAsync($"""
                CREATE FUNCTION look() RETURNS trigger LANGUAGE plpgsql AS
                    $$ BEGIN ASSERT current_user = '{tenant}'; RETURN NULL; END $$;
                CREATE CONSTRAINT TRIGGER late AFTER INSERT ON t INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION look()
                """);
        }

        for (int row = 1; row <= 2; row++)
        {
            await SellAsync(ccr, isAssisted, row, both, $"{statement} {tenant};");
            await AssertEndedAsync(row, isThere: true, both);
        }
    }

    [Fact]
    public async Task Recovery_ends_a_branch_of_another_role_and_the_session_keeps_its_own()
    {
        (Db[] both, string tenant) = await WithTenantAsync();
        await both[0].AskAsync($"CREATE ROLE {tenant}2 ROLE {both[0].User}");
        await using NpgsqlConnection one = new(both[0].Text + ";Pooling=false");
        await one.OpenAsync();
        await ExecuteAsync(one, $"BEGIN; SET LOCAL ROLE {tenant}; INSERT INTO t VALUES (1); PREPARE TRANSACTION 'r'");
        await ExecuteAsync(one, $"SET ROLE {tenant}2");

        PostgreSqlDialect dialect = PostgreSqlDialect.Instance;
        bool mayBeEnded = (await dialect.ScanAsync(one)).Single(branch => branch.NativeName == "r").MayBeEnded;
        EndResult end = await dialect.CommitPreparedAsync(one, "r");

        Assert.Equal((true, BranchEnd.Done), (mayBeEnded, end.End));
        await using NpgsqlCommand who = new("SELECT current_user::text", one);
        Assert.Equal($"{tenant}2", await who.ExecuteScalarAsync());
        await AssertEndedAsync(1, isThere: true, both[0]);
    }

    [Theory]
    [Needs("Linux")] // its log is in a directory
    [InlineData(false, "SET TRANSACTION READ ONLY; SELECT count(*) FROM t")]
    [InlineData(false, "DROP SCHEMA ccr CASCADE")]
    [InlineData(true, "SELECT count(*) FROM t")]
    public async Task The_log_decides_where_the_deciding_transaction_cannot_write_its_row(bool isMariaDb, string sql)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        await WarmUpAsync(ccr, orders, stock);
        await orders.AskAsync(isMariaDb ? "DROP TABLE ccr_decisions" : "SELECT 1");

        using (TransactionScope scope = Scope())
        {
            await ExecuteAsync(await ccr.OpenAsync("orders"), sql);
            await InsertAsync(await ccr.OpenAsync("stock"), 1);
            scope.Complete();
        }

        Assert.Equal("manager", LastDecider());
        await AssertEndedAsync(1, isThere: true, stock);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData("-c DateStyle=SQL,DMY -c TimeZone=Asia/Shanghai")]
    [InlineData("-c DateStyle=Postgres,MDY -c TimeZone=Asia/Kolkata -c IntervalStyle=sql_standard")]
    [InlineData("-c default_transaction_read_only=on -c default_transaction_isolation=serializable")]
    [InlineData("-c search_path= -c standard_conforming_strings=off -c bytea_output=escape")]
    public async Task The_sweep_deletes_old_decisions_and_no_others(string options)
    {
        Db orders = await DatabaseAsync("orders");
        await using NpgsqlConnection usual = new(orders.Text), one = new($"{orders.Text};Options={options}");
        await Task.WhenAll(usual.OpenAsync(), one.OpenAsync());
        await DecisionTable.OpenAsync(usual, "orders");
        ManagerIdentity manager = new(NodeName.Parse("tokyo"), new LogIdentity(new UInt128(1, 2)), 1);
        Guid[] keys = [.. Enumerable.Range(1, 2).Select(i => AssistedName.For(
            manager, new AtomicActionId(AeTitle.Of(manager.Node), Suffix.OfCounter(1, (ulong)i))))];
        await orders.AskAsync($"INSERT INTO ccr.decisions VALUES ('{keys[0]}', true, now() - interval '10 min')");
        Assert.True(await DecisionTable.SettleAsync(one, keys[1], commits: true));

        string clock = (await DecisionTable.ClockAsync(one))!;

        Assert.Equal(1, await DecisionTable.SweepAsync(one, manager.Log, clock, [], "own"));
        Assert.True(await DecisionTable.SettleAsync(one, keys[1]));
    }

    [Theory]
    [InlineData("autocommit = 0")]
    [InlineData("completion_type = 'CHAIN'")]
    [InlineData("completion_type = 'RELEASE'")]
    [InlineData("sql_select_limit = 0")]
    [InlineData("sql_mode = 'ORACLE,EMPTY_STRING_IS_NULL,NO_BACKSLASH_ESCAPES'")]
    [Trait("Category", "Long")]
    public async Task MariaDB_decides_and_recovers_with_other_defaults(string setting)
    {
        Db[] both = [await DatabaseAsync("orders", true), await DatabaseAsync("stock", true)];
        string user = both[0].Own;
        await both[0].AskAsync($"CREATE USER {user}; GRANT {MariaDb.RequiredPrivileges} ON *.* TO {user}; "
            + $"GRANT ALL ON {both[0].Own}.* TO {user}; GRANT ALL ON {both[1].Own}.* TO {user}; "
            + $"SET GLOBAL init_connect = \"SET {setting}\"");
        try
        {
            both = [.. both.Select(one => With(one with { User = user }, "Pooling=false;ConnectionReset=false"))];
            await using CcrRuntime ccr = await StartAsync(both);
            await WarmUpAsync(ccr, both);
            Task lost = both[0].Gate.LoseAnswerAsync(both[0].Deciding);
            Task swallowed = both[1].Gate.SwallowAsync(both[1].SecondPhase);
            Task sale = SellAsync(ccr, false, 1, both);
            await Task.WhenAny(lost, swallowed);
            await swallowed;
            both[1].Gate.Shut();
            Array.ForEach(both, one => one.Gate.Open());
            await sale;

            await RecoveredAsync(both);
            await AssertEndedAsync(1, isThere: true, both);
        }
        finally
        {
            await both[0].AskAsync("SET GLOBAL init_connect = ''");
        }
    }

    /// <summary>Two databases with a login that is no superuser, and a role that the login may take.</summary>
    private async Task<(Db[] Both, string Tenant)> WithTenantAsync()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        string login = orders.Own, tenant = $"{login}_tenant";
        await orders.AskAsync($"CREATE ROLE {login} LOGIN NOINHERIT; CREATE ROLE {tenant} ROLE {login}; "
            + $"GRANT CREATE ON DATABASE {orders.Own}, {stock.Own} TO {login}");
        return ([orders with { User = login }, stock with { User = login }], tenant);
    }
}
