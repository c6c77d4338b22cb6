using Ccr.Databases.Testing;
using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests;

/// <summary>A connection with an ordinary user is an ordinary session, and joins transactions by a statement.</summary>
[Trait("Category", "Integration")]
public sealed class JoinTests(Servers servers) : SidecarTest(servers)
{
    private const string Leave = "SET ccr_transaction = ''";

    [Theory]
    [InlineData("commit", "a b c")]
    [InlineData("rollback", "a c")]
    public async Task Only_the_work_between_join_and_leave_is_in_the_transaction(string answer, string rows)
    {
        using RawDriver driver = await OpenAsync();
        string backend = await driver.ValueAsync("SELECT pg_backend_pid()");
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);

        // The driver sends it all at once.
        await driver.WriteAsync(
        [
            .. Query(Insert("a")), .. Extended(JoinOf(transaction)), .. Extended(Insert("b")), .. Extended(Leave),
            .. Extended(Insert("c")), .. Sync,
        ]);
        Assert.Equal("C:INSERT 0 1 Z:I", await driver.SendAsync([]));
        Assert.DoesNotContain("E:", await driver.SendAsync([]), StringComparison.Ordinal);
        await transaction.SendAsync(answer);

        Assert.Equal(rows, await RowsAsync());
        Assert.Equal(backend, await driver.ValueAsync("SELECT pg_backend_pid()"));
    }

    [Fact]
    public async Task A_connection_that_stays_joined_after_a_rollback_gets_errors_until_it_leaves()
    {
        using RawDriver driver = await OpenAsync();
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        string join = JoinOf(transaction);
        await driver.QueryAsync(join);
        await driver.SendAsync([.. Extended(Insert("a"), "s"), .. Sync]);
        Assert.Equal("failed", (await transaction.SendAsync("rollback")).State);

        Assert.Equal("E:25000 Z:I", await driver.QueryAsync(Insert("b")));
        Assert.Equal("E:25000 Z:I", await driver.QueryAsync("BEGIN"));
        Assert.Equal("1 2 n C:ROLLBACK Z:I", await driver.SendAsync([.. Extended("ROLLBACK"), .. Sync]));
        Assert.Equal(
            "1 2 n E:25000 Z:I", await driver.SendAsync([.. Extended(join), .. Extended(Insert("c")), .. Sync]));
        Assert.Equal("E:25000 Z:I", await driver.QueryAsync(Insert("d")));
        Assert.Equal("3 Z:I", await driver.SendAsync([.. Message('C', "Ss\0"), .. Sync]));
        Assert.Equal("C:SET Z:I", await driver.QueryAsync("RESET ccr_transaction"));
        await driver.QueryAsync(Insert("e"));

        Assert.Equal("e", await RowsAsync());
    }

    [Fact]
    public async Task A_statement_that_is_closed_in_a_transaction_leaves_the_own_session_too()
    {
        using RawDriver driver = await OpenAsync();
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        await driver.SendAsync([.. Extended("SELECT 1", "s"), .. Sync]);

        await driver.QueryAsync(JoinOf(transaction));
        await driver.SendAsync([.. Message('C', "Ss\0"), .. Sync]);
        await driver.QueryAsync(Leave);

        Assert.Equal("0", await driver.ValueAsync("SELECT count(*) FROM pg_prepared_statements"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_move_inside_BEGIN_ends_the_connection(bool isJoined)
    {
        using RawDriver driver = await OpenAsync();
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        (string stay, string move) = isJoined ? (JoinOf(transaction), Leave) : (Leave, JoinOf(transaction));
        foreach (string sql in (string[])[stay, "BEGIN", Insert("a")])
        {
            await driver.QueryAsync(sql);
        }

        Assert.Equal("C:SET Z:T", await driver.QueryAsync(stay));
        Assert.Equal("E:25001 Z:E", await driver.QueryAsync(move));
        await transaction.SendAsync("commit");
        Assert.Equal("", await RowsAsync());
    }

    [Fact]
    public async Task Another_user_cannot_join()
    {
        await Servers.First.ExecuteAsync($"CREATE ROLE u{Id} LOGIN");
        using RawDriver driver = await OpenAsync($"u{Id}");
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        Assert.Equal($"u{Id}", await driver.ValueAsync("SELECT current_user"));

        Assert.Equal("E:25000 Z:I", await driver.QueryAsync(JoinOf(transaction)));

        Assert.Equal("E:25000", await driver.ValueAsync("SELECT current_user"));
        Assert.Contains("runs as 'ccr'", (await transaction.SendAsync("commit")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Nobody_gets_the_sidecars_identity_on_a_Unix_socket()
    {
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
            "local", $"Ccr:Databases:main:Connection={Servers.First.ConnectionString("orders")}");

        using RawDriver driver =
            await RawDriver.OpenAsync(sidecar.PostgreSqlPort, Startup("user\0ccr\0database\0orders\0"));

        Assert.Contains("Unix socket", Assert.Single(driver.Greeting).Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_setting_that_cannot_follow_stops_a_join()
    {
        using RawDriver driver = await OpenAsync();
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        await driver.QueryAsync("SELECT set_config('app.' || 'tenant', 'a', false)");

        Assert.Equal("E:25000 Z:I", await driver.QueryAsync(JoinOf(transaction)));
    }

    [Fact]
    public async Task Migrations_and_job_workers_need_no_care()
    {
        using RawDriver driver = await OpenAsync();
        string[] statements =
        [
            $"BEGIN; CREATE TABLE t{Id} (n int); COMMIT AND CHAIN; CREATE TEMP TABLE own (); COMMIT", "VACUUM own",
            $"CREATE INDEX CONCURRENTLY ON t{Id} (n)", "DO $$BEGIN COMMIT; END$$", $"LISTEN c{Id}",
            "SELECT pg_advisory_lock(3), pg_advisory_unlock(3)",
            "SET SESSION CHARACTERISTICS AS TRANSACTION READ WRITE",
        ];
        foreach (string sql in statements)
        {
            Assert.DoesNotContain("E:", await driver.QueryAsync(sql), StringComparison.Ordinal);
        }

        await driver.SendAsync(Query($"COPY t{Id} FROM STDIN"), until: 'G');
        Assert.Equal("C:COPY 1 Z:I", await driver.SendAsync([.. Message('d', "1\n"), .. Message('c')]));
        await Servers.First.ExecuteAsync($"NOTIFY c{Id}", "orders");
        Assert.Equal("A", await driver.SendAsync([], until: 'A'));
    }

    [Fact]
    public async Task What_is_sent_before_the_connection_closes_is_run()
    {
        using (RawDriver driver = await OpenAsync())
        {
            await driver.WriteAsync([.. Extended(Insert("a")), .. Extended(Insert("b")), .. Sync, .. Message('X')]);
        }

        await Until.TrueAsync(async () => await RowsAsync() == "a b", "the rows are committed");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cancel_request_reaches_the_session_that_the_connection_is_in(bool joins)
    {
        using RawDriver driver = await OpenAsync();
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(Shop);
        await driver.QueryAsync(joins ? JoinOf(transaction) : Leave);
        await driver.SendAsync(Query("DO $$BEGIN RAISE NOTICE 'a'; PERFORM pg_sleep(600); END$$"), until: 'N');

        byte[] key = System.Text.Encoding.Latin1.GetBytes(driver.Greeting.Single(one => one.Type == 'K').Body);
        using RawDriver cancel = await RawDriver.OpenAsync(Shop.PostgreSqlPort, StartupMessage.CancelRequest(key));

        Assert.Equal("E:57014 Z:I", await driver.SendAsync([]));
    }

    [Fact]
    public async Task A_real_server_rejects_a_join() =>
        Assert.Equal("42704", (await Assert.ThrowsAsync<Npgsql.PostgresException>(
            () => Servers.First.ExecuteAsync(Leave))).SqlState);

    [Fact]
    public async Task A_kept_control_connection_takes_no_late_answer_for_its_next_transaction()
    {
        await Servers.WarmUpAsync(Shop);
        using ProgramTransaction control =
            await ProgramTransaction.BeginAsync(Shop, """{"keep":true,"timeoutMs":1000}""");
        Assert.Equal("failed", (await control.ReadAsync()).State);

        Assert.Equal("open", (await control.SendAsync("commit\n{\"keep\":true}")).State);
        await control.InsertAsync("orders", $"{Id}a");
        Assert.Equal("failed", (await control.SendAsync("rollback")).State);
        Assert.Equal("open", (await control.SendAsync("{}")).State);
        await control.InsertAsync("orders", $"{Id}b");
        Assert.Equal("committed", (await control.SendAsync("commit")).State);

        Assert.Equal("b", await RowsAsync());
    }

    private static string JoinOf(ProgramTransaction transaction) =>
        $"SET ccr_transaction = '{transaction.Reply.Token}'";

    private string Insert(string row) => $"INSERT INTO ledger VALUES ('{Id}{row}')";

    private async Task<string> RowsAsync() =>
        string.Join(' ', (await IdsAsync("orders", Id)).Select(id => id[Id.Length..]));

    private Task<RawDriver> OpenAsync(string user = "ccr") =>
        RawDriver.OpenAsync(Shop.PostgreSqlPort, Startup($"user\0{user}\0database\0orders\0"));
}
