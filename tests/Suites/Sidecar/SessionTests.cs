using Ccr.Databases.Testing;
using Npgsql;
using static Ccr.Sidecar.Tests.Frontend;

namespace Ccr.Sidecar.Tests;

/// <summary>A driver's connection to a real server.</summary>
[Trait("Category", "Integration")]
public sealed class SessionTests(Servers servers) : SidecarTest(servers)
{
    private ProgramTransaction _transaction = null!;

    private string Insert => $"INSERT INTO ledger VALUES ('{Id}')";

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        _transaction = await ProgramTransaction.BeginAsync(Shop);
    }

    public override async ValueTask DisposeAsync()
    {
        _transaction.Dispose();
        await base.DisposeAsync();
    }

    [Theory]
    [InlineData("PREPARE TRANSACTION 'x'", true)]
    [InlineData("SELECT 1; /* /* */ */ END", false)]
    [InlineData("BEGIN ISOLATION LEVEL SERIALIZABLE", false)]
    public async Task Sql_that_would_end_the_transaction_fails_it(string sql, bool isParsed)
    {
        using RawDriver driver = await RawDriver.OpenAsync(_transaction, "orders");
        await driver.QueryAsync(Insert);

        Assert.Equal("E:2D000 Z:I", await driver.SendAsync(isParsed ? [.. Extended(sql), .. Sync] : Query(sql)));

        await AssertFailsAsync();
    }

    [Theory]
    [InlineData("neither committed nor rolled back", "BEGIN", Traits = ["Category", "Long"])]
    [InlineData("COMMIT after an error", "BEGIN", "SELECT 1/0", "COMMIT")]
    [InlineData("client encoding SJIS", "SET client_encoding = 'SJIS'")]
    public async Task Unfinished_work_does_not_commit(string cause, params string[] statements)
    {
        using RawDriver driver = await RawDriver.OpenAsync(_transaction, "orders");
        foreach (string sql in statements.Prepend(Insert))
        {
            await driver.QueryAsync(sql);
        }

        Assert.Contains(cause, await AssertFailsAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_drivers_own_transaction_is_a_savepoint()
    {
        using RawDriver driver = await RawDriver.OpenAsync(_transaction, "orders");

        Assert.Equal("C:BEGIN Z:T", await driver.QueryAsync("BEGIN READ ONLY"));
        Assert.Equal("E:25006 Z:E", await driver.QueryAsync(Insert));
        Assert.Equal("1 2 n C:ROLLBACK Z:I", await driver.SendAsync([.. Extended("ROLLBACK"), .. Sync]));
        await driver.QueryAsync("BEGIN READ ONLY");
        await driver.QueryAsync("COMMIT");
        Assert.Equal(
            "1 2 n C:BEGIN 1 2 n C:INSERT 0 1 1 2 n C:COMMIT Z:I",
            await driver.SendAsync([.. Extended("BEGIN"), .. Extended(Insert), .. Extended("COMMIT"), .. Sync]));

        Assert.Empty(await IdsAsync("orders", Id));
        Assert.Equal("committed", (await _transaction.SendAsync("commit")).State);
        Assert.Single(await IdsAsync("orders", Id));
    }

    [Fact]
    public async Task A_connection_that_outlives_its_transaction_writes_nothing()
    {
        using RawDriver kept = await RawDriver.OpenAsync(_transaction, "orders");
        await _transaction.SendAsync("commit");

        Assert.Equal("E:25000 Z:I", await kept.QueryAsync(Insert));
        Assert.Equal("E:25000 Z:I", await kept.SendAsync([.. Extended(Insert), .. Sync]));
        Assert.Empty(await IdsAsync("orders", Id));
    }

    [Theory]
    [InlineData("ledger", "C:COPY 1 Z:I", 1)]
    [InlineData("pg_tables", "E:42809 Z:I", 0)] // the server fails after it has asked for the data
    public async Task Copy_works_in_the_extended_protocol(string table, string response, int rows)
    {
        using RawDriver driver = await RawDriver.OpenAsync(_transaction, "orders");

        Assert.Equal("1 2 n G", await driver.SendAsync([.. Extended($"COPY {table} FROM STDIN"), .. Sync], until: 'G'));
        Assert.Equal(response, await driver.SendAsync([.. Message('d', $"{Id}\n"), .. Message('c'), .. Sync]));

        Assert.Equal("committed", (await _transaction.SendAsync("commit")).State);
        Assert.Equal(rows, (await IdsAsync("orders", Id)).Length);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_copy_that_is_not_finished_fails_the_transaction()
    {
        using RawDriver driver = await RawDriver.OpenAsync(_transaction, "orders");
        await driver.SendAsync([.. Query("COPY ledger FROM STDIN"), .. Message('d', $"{Id}\n")], until: 'G');

        await AssertFailsAsync();
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_statement_that_outlasts_the_work_is_ended()
    {
        using RawDriver driver = await RawDriver.OpenAsync(_transaction, "orders");
        await driver.SendAsync([.. Extended(Insert), .. Sync, .. Query("SELECT pg_sleep(600)")]);

        Assert.Contains("still running", await AssertFailsAsync(), StringComparison.Ordinal);
        await Servers.First.ExecuteAsync(Insert, "orders").WaitAsync(Wait.Limit);
    }

    [Fact]
    public async Task A_cancel_request_ends_only_its_statement_also_a_second_time()
    {
        await Servers.WarmUpAsync(Shop);
        await using NpgsqlConnection connection = await _transaction.OpenAsync("orders", "Command Timeout=1");
        for (int round = 0; round < 2; round++)
        {
            await using NpgsqlTransaction own = await connection.BeginTransactionAsync();
            await using NpgsqlCommand sleep = new("SELECT pg_sleep(600)", connection);
            NpgsqlException error = await Assert.ThrowsAsync<NpgsqlException>(sleep.ExecuteNonQueryAsync);
            Assert.IsType<TimeoutException>(error.InnerException);
            await own.RollbackAsync();
        }

        Assert.Equal("committed", (await _transaction.SendAsync("commit")).State);
    }

    [Fact]
    public async Task Startup_parameters_apply_and_the_sessions_name_stays()
    {
        const string Name = "SELECT current_setting('application_name')";
        object? name = await _transaction.ExecuteAsync("orders", Name);
        using (RawDriver first = await RawDriver.OpenAsync(
            _transaction, "orders", "TimeZone\0Asia/Tokyo\0application_name\0mine\0options\0-c my.text=it's\\ on\0"))
        {
            Assert.Contains(('S', "TimeZone\0Asia/Tokyo\0"), first.Greeting);
            Assert.Contains(('S', "application_name\0mine\0"), first.Greeting);
            Assert.Equal("it's on", await first.ValueAsync("SHOW my.text"));
            await first.QueryAsync("SET application_name = 'other'");
        }

        using (RawDriver second = await RawDriver.OpenAsync(_transaction, "orders"))
        {
            Assert.DoesNotContain(('S', "TimeZone\0Asia/Tokyo\0"), second.Greeting);
        }

        Assert.Equal("", await _transaction.ExecuteAsync("orders", "SHOW my.text"));
        Assert.Equal(name, await _transaction.ExecuteAsync("orders", Name));
    }

    [Theory]
    [InlineData("nowhere", "", "3D000")]
    [InlineData("orders", "replication\0database\0", "08P01")]
    [InlineData("orders", "no_such_setting\01\0", "42704")]
    [InlineData("orders", "options\0-c default_transaction_read_only=on\0", "0A000")]
    public async Task A_wrong_startup_gets_its_error(string database, string more, string code)
    {
        using RawDriver driver = await RawDriver.OpenAsync(_transaction, database, more);

        Assert.Equal($"E:{code}", Short(Assert.Single(driver.Greeting)));
    }

    [Fact]
    public async Task A_newer_protocol_is_negotiated_down()
    {
        using RawDriver driver = await RawDriver.OpenAsync(
            Shop.PostgreSqlPort, Startup($"user\0{_transaction.Reply.Token}\0database\0orders\0", '\u0002'));

        Assert.Equal(('v', 'Z'), (driver.Greeting[0].Type, driver.Greeting[^1].Type));
    }

    [Fact]
    public async Task Too_much_sql_is_refused()
    {
        using RawDriver driver = await RawDriver.OpenAsync(_transaction, "orders");

        Assert.Equal("E:54000 Z:I", await driver.SendAsync([(byte)'Q', 5, 0, 0, 0]));
    }

    [Fact]
    public async Task A_token_that_the_server_quotes_reaches_no_error_and_no_log()
    {
        string token = _transaction.Reply.Token!;
        await Assert.ThrowsAsync<PostgresException>(
            () => _transaction.ExecuteAsync("orders", $"SELECT '{token}'::int"));

        Assert.Contains("\"TOKEN\"", (await _transaction.SendAsync("rollback")).Error, StringComparison.Ordinal);
        Assert.DoesNotContain(token, Shop.Log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_works_behind_PgBouncer()
    {
        await using PgBouncer pooler = await PgBouncer.StartAsync(Servers.Second, sessions: 10);
        await using SidecarProcess sidecar = await SidecarProcess.StartAsync(
            "pooled", Servers.Setting("orders"),
            $"Ccr:Databases:stock:Connection={pooler.ConnectionString("Database=stock")}");
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(sidecar);
        await transaction.InsertAsync("orders", Id);
        await transaction.InsertAsync("stock", Id);

        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
        Assert.Single(await IdsAsync("stock", Id));
    }

    private async Task<string?> AssertFailsAsync()
    {
        ControlReply reply = await _transaction.SendAsync("commit");
        Assert.Equal("failed", reply.State);
        Assert.Empty(await IdsAsync("orders", Id));
        return reply.Error;
    }
}
