using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using MySqlConnector;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>Work runs again after a proven rollback, and never otherwise.</summary>
[Trait("Category", "Integration")]
public sealed class RetriedWorkTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    private const string Conflict = "DO $$ BEGIN RAISE SQLSTATE '40001'; END $$";

    private int _attempts;

    /// <summary>The server commits, and then sends the error in place of its response.</summary>
    [Theory]
    [InlineData("57P01", "FATAL", true)]
    [InlineData("08P01", "FATAL", true)]
    [InlineData("57014", "ERROR", true)]
    [InlineData("57014", "ERROR", false)]
    public async Task An_error_after_the_commit_is_no_rollback(string state, string severity, bool isOwn)
    {
        Db orders = await DatabaseAsync("orders");
        using LateErrorProxy proxy = new(PostgreSql.Port);
        await using CcrRuntime ccr = await StartAsync([orders = orders with { Gate = proxy }]);

        Exception? error = await Record.ExceptionAsync(() => ccr.RunAsync(async cancel =>
        {
            await using DbConnection connection =
                isOwn ? new NpgsqlConnection(orders.Text) : ccr.CreateConnection("orders");
            await connection.ExecuteAsync("INSERT INTO t VALUES (1)");
            proxy.Error = ++_attempts == 1 ? (severity, state) : null;
        }));

        Assert.Equal(isOwn ? typeof(CcrOutcomeUnknownException) : null, error?.GetType());
        Assert.Equal(("1", 1), (await orders.AskAsync("SELECT count(*) FROM t"), _attempts));
    }

    [Fact]
    public async Task An_own_connection_is_retried_after_a_rejected_commit_and_after_a_loss_before_it()
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("""
            CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE SQLSTATE '40001'; END $$;
            CREATE CONSTRAINT TRIGGER refuse AFTER INSERT ON t INITIALLY DEFERRED
                FOR EACH ROW WHEN (NEW.id = 1) EXECUTE FUNCTION refuse()
            """);
        await using CcrRuntime ccr = await StartAsync([orders]);

        await ccr.RunAsync(async cancel =>
        {
            await using NpgsqlConnection own = new(orders.Text);
            await own.ExecuteAsync($"INSERT INTO t VALUES ({++_attempts})");
            await own.ExecuteAsync(_attempts == 2 ? "SELECT pg_terminate_backend(pg_backend_pid())" : "SELECT 1");
        });

        Assert.Equal("3", await orders.AskAsync("SELECT string_agg(id::text, ',') FROM t"));
    }

    [Theory]
    [InlineData("COMMIT")]
    [InlineData("ROLLBACK; INSERT INTO t VALUES (2)")]
    public async Task Work_that_may_have_committed_by_itself_is_damage_and_is_not_repeated(string sql)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);
        int damaged = 0;
        ccr.Transactions.Damaged += (_, _) => damaged++;

        Exception? error = await Record.ExceptionAsync(() => ccr.RunAsync(async cancel =>
        {
            await InsertAsync(await ccr.OpenAsync("orders", cancel), 1);
            if (++_attempts == 1)
            {
                await ExecuteAsync(ccr.Open("orders").Inner, sql);
                await ExecuteAsync(await ccr.OpenAsync("stock", cancel), Conflict);
            }
        }));

        Assert.Equal((1, true, 1), (_attempts, error is not null, damaged));
        Assert.Equal("1", await orders.AskAsync("SELECT count(*) FROM t"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_commit_after_the_programs_own_commit_reports_damage(bool isAlone)
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);

        CcrRolledBackException error = await Assert.ThrowsAsync<CcrRolledBackException>(() => ccr.RunAsync(async _ =>
        {
            await ExecuteAsync(ccr.Open("orders").Inner, "INSERT INTO t VALUES (1); COMMIT");
            await (isAlone ? Task.CompletedTask : InsertAsync(ccr.Open("stock"), 1));
        }));

        Assert.Contains("orders", Assert.Single(error.Outcome.Damages).Text);
        await AssertEndedAsync(1, isThere: false, stock);
    }

    [Theory]
    [InlineData(false, "statement")]
    [InlineData(true, "statement")]
    [InlineData(true, "reader")]
    [InlineData(true, "own")]
    [InlineData(true, "part")]
    [InlineData(false, "part")]
    [InlineData(true, "swallowed")]
    public async Task A_lost_connection_is_retried_however_the_work_meets_it(bool isMariaDb, string use)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([orders]);

        await ccr.RunAsync(async cancel =>
        {
            await using DbConnection connection =
                use == "own" ? new MySqlConnection(orders.Text) : ccr.CreateConnection("orders");
            await connection.OpenAsync(cancel);
            await using DbTransaction? part = use == "part" ? await connection.BeginTransactionAsync(cancel) : null;
            await InsertAsync(connection, 1);
            try
            {
                await (++_attempts == 1 ? LoseAsync(connection) : Task.CompletedTask);
                await (part?.CommitAsync(cancel) ?? Task.CompletedTask);
            }
            catch (Exception) when (use is "part" or "swallowed")
            {
                await (part?.RollbackAsync(cancel) ?? InsertAsync(connection, 2));
                throw;
            }
        });

        Assert.Equal(("1", 2), (await orders.AskAsync("SELECT count(*) FROM t"), _attempts));

        async Task LoseAsync(DbConnection connection)
        {
            await using DbDataReader? rows = use != "reader" ? null : await connection.ExecuteReaderAsync(
                "SELECT REPEAT('x', 1000000) FROM information_schema.collations LIMIT 60");
            orders.Gate.Disconnect(reset: true);
            while (rows is not null && await rows.ReadAsync())
            {
                // Until the buffers are empty.
            }

            await InsertAsync(connection, 2);
        }
    }

    [Fact]
    public async Task The_only_session_is_retried_if_MariaDB_has_closed_it_before_the_commit()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([stock]);

        await ccr.RunAsync(async cancel =>
        {
            XaConnection connection = await ccr.OpenAsync("stock", cancel);
            await InsertAsync(connection, 1);
            if (++_attempts == 1)
            {
                stock.Gate.Disconnect();
                Assert.True(DriverTraits.SocketOf(connection.Inner)!.Poll(
                    TimeSpan.FromMinutes(1), System.Net.Sockets.SelectMode.SelectRead));
            }
        });

        Assert.Equal(("1", 2), (await stock.AskAsync("SELECT count(*) FROM t"), _attempts));
    }

    [Fact]
    [Trait("Servers", "MariaDB")]
    public async Task A_snapshot_conflict_in_MariaDB_is_retried()
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await stock.AskAsync("INSERT INTO t VALUES (1)");
        await using CcrRuntime ccr = await StartAsync([stock]);

        await ccr.RunAsync(async cancel =>
        {
            DbConnection connection = await ccr.OpenAsync("stock", cancel);
            await connection.ExecuteAsync("SET innodb_snapshot_isolation = ON; SELECT * FROM t");
            await stock.AskAsync(++_attempts == 1 ? "UPDATE t SET id = 2" : "SELECT 1");
            await connection.ExecuteAsync("UPDATE t SET id = id + 10");
        });

        Assert.Equal(("12", 2), (await stock.AskAsync("SELECT id FROM t"), _attempts));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_rollback_after_a_deadlock_does_not_replace_the_error(bool blocks)
    {
        Db stock = await DatabaseAsync("stock", isMariaDb: true);
        await stock.AskAsync("ALTER TABLE t ADD PRIMARY KEY (id), ADD n int; INSERT INTO t VALUES (1, 0), (2, 0)");
        await using CcrRuntime ccr = await StartAsync([stock]);

        await Task.WhenAll(CountAsync(1), CountAsync(2));

        Assert.Equal(("4", 3), (await stock.AskAsync("SELECT sum(n) FROM t"), _attempts));

        Task CountAsync(int first) => ccr.RunAsync(async cancel =>
        {
            DbConnection connection = await ccr.OpenAsync("stock", cancel);
            await using DbTransaction part = await connection.BeginTransactionAsync(cancel);
            try
            {
                await connection.ExecuteAsync($"UPDATE t SET n = n + 1 WHERE id = {first}");
                Interlocked.Increment(ref _attempts);
                await Until.TrueAsync(() => _attempts >= 2, "both hold a row");
                await connection.ExecuteAsync($"UPDATE t SET n = n + 1 WHERE id = {3 - first}");
                await part.CommitAsync(cancel);
            }
            catch (DbException)
            {
                await (blocks ? Task.Run(part.Rollback, cancel) : part.RollbackAsync(cancel));
                throw;
            }
        });
    }

    [Fact]
    public async Task A_rollback_to_a_savepoint_that_never_existed_still_fails()
    {
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("stock", isMariaDb: true)]);
        using TransactionScope scope = Scope();
        await using DbTransaction part = await (await ccr.OpenAsync("stock")).BeginTransactionAsync();

        await Assert.ThrowsAsync<MySqlException>(() => part.RollbackAsync("none"));
    }

    [Fact]
    public async Task The_errors_that_a_contexts_strategy_adds_are_retried()
    {
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")]);
        await using DbContext context = new(new DbContextOptionsBuilder()
            .UseNpgsql(npgsql => npgsql.EnableRetryOnFailure(["P0002"])).UseCcr(ccr.Database("orders")).Options);

        await ccr.RunAsync(cancel => context.Database.CreateExecutionStrategy().ExecuteAsync(() =>
            context.Database.ExecuteSqlRawAsync(++_attempts == 1 ? Conflict.Replace("40001", "P0002") : "SELECT 1")));

        Assert.Equal(2, _attempts);
    }
}
