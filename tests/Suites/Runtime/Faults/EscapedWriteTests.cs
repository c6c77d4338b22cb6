using System.Data.Common;
using System.Transactions;
using Ccr.Client;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>A write that would commit beside its transaction is rejected.</summary>
[Trait("Category", "Integration")]
public sealed class EscapedWriteTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    private const string Insert = "INSERT INTO t VALUES (1)";

    private readonly TaskCompletionSource _go = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_task_of_a_failed_attempt_can_read_but_cannot_write_in_any_way(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        await orders.AskAsync(isMariaDb
            ? $"CREATE FUNCTION put() RETURNS int DETERMINISTIC BEGIN {Insert}; RETURN 1; END; "
                + $"CREATE PROCEDURE add1() {Insert}"
            : $"CREATE FUNCTION put() RETURNS int LANGUAGE sql AS '{Insert} RETURNING 1'; "
                + $"CREATE PROCEDURE add1() LANGUAGE sql AS '{Insert}'");
        await using CcrRuntime ccr = await StartAsync([orders]);

        await await AbandonAsync(ccr, async () =>
        {
            await using DbConnection connection = ccr.CreateConnection("orders");
            await Assert.ThrowsAsync<TransactionAbortedException>(() => connection.ExecuteAsync($"/* a */ {Insert}"));
            Assert.Throws<TransactionAbortedException>(() => connection.Execute("SELECT 1; DELETE FROM t"));
            await connection.OpenAsync();
            foreach (string sql in (string[])["SELECT put()", "CALL add1()"])
            {
                await Assert.ThrowsAnyAsync<DbException>(() => connection.ExecuteAsync(sql));
                await using DbTransaction local = await connection.BeginTransactionAsync();
                await Assert.ThrowsAnyAsync<DbException>(() => connection.ExecuteAsync(sql, transaction: local));
            }

            foreach (string sql in (string[])[
                "VALUES (put())", "SELECT 1; COMMIT; SELECT put()", "START TRANSACTION READ WRITE",
                isMariaDb ? "SET sql_select_limit = put()" : "EXPLAIN ANALYZE SELECT put()",
                $@"SELECT {(isMariaDb ? "" : "E")}'\''; {Insert}; SELECT ''"])
            {
                Assert.NotNull(await Record.ExceptionAsync(() => connection.ExecuteAsync(sql)));
            }

            await connection.ExecuteAsync("START TRANSACTION");
            await Assert.ThrowsAnyAsync<DbException>(() => connection.ExecuteAsync("SELECT put()"));
            await connection.ExecuteAsync("COMMIT WORK");
            Assert.Contains(
                "did not commit", Assert.Throws<InvalidOperationException>(() => ccr.Open("orders")).Message);
            Assert.Equal(0, await connection.ExecuteScalarAsync<int>("SELECT abs(count(*)), 'DELETE' FROM t"));
            using (new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled))
            {
                await InsertAsync(connection, 2);
            }

            await ccr.RunAsync(_ => InsertAsync(ccr.Open("orders"), 3));
            await Assert.ThrowsAsync<TransactionAbortedException>(() => InsertAsync(connection, 1));
            await connection.ExecuteAsync("SELECT abs(1)");
        });

        await ccr.RunAsync(_ => InsertAsync(ccr.Open("orders"), 4)); // the pooled session is writable again
        Assert.Equal("9", await orders.AskAsync("SELECT sum(id) FROM t"));
    }

    [Fact]
    public async Task Nor_can_it_write_through_a_context_a_data_source_or_OpenNpgsql()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);

        await await AbandonAsync(ccr, async () =>
        {
            await using Shop shop = ShopOf(ccr);
            shop.AddRange(new Row { Id = 1 }, new Row { Id = 2 });
            Assert.IsType<TransactionAbortedException>(
                (await Assert.ThrowsAnyAsync<Exception>(() => shop.SaveChangesAsync())).GetBaseException());
            Assert.Equal(0, await shop.Set<Row>().CountAsync());
            await using DbCommand command = ccr.Database("orders").CreateDataSource().CreateCommand(Insert);
            await Assert.ThrowsAsync<TransactionAbortedException>(() => command.ExecuteNonQueryAsync());
            await using NpgsqlConnection lent = ccr.OpenNpgsql("orders");
            Assert.Equal(0, await lent.ExecuteScalarAsync<int>("SELECT count(*) FROM t"));
            await Assert.ThrowsAsync<PostgresException>(() => InsertAsync(lent, 1));
            await lent.CloseAsync();
            await Assert.ThrowsAsync<PostgresException>(() => lent.ExecuteAsync(Insert));
        });

        Assert.Equal("0", await orders.AskAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task Nor_can_it_write_into_the_retry_through_a_shared_connection()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using DbConnection shared = ccr.CreateConnection("orders");
        Task? late = null;

        await ccr.RunAsync(async cancel =>
        {
            await shared.OpenAsync(cancel);
            if (late is null)
            {
                late = AfterGoAsync(async () =>
                {
                    await shared.ExecuteAsync("SELECT count(*) FROM t");
                    await Assert.ThrowsAsync<TransactionAbortedException>(() => shared.ExecuteAsync(Insert));
                });
                throw new NpgsqlException("Lost.", new IOException());
            }

            _go.SetResult();
            await late;
            await shared.ExecuteAsync(Insert);
        });

        Assert.Equal("1", await orders.AskAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task A_retry_that_saves_the_entity_of_such_a_task_does_not_commit_if_it_catches_the_error()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using Shop shared = ShopOf(ccr);
        Task? late = null;

        await Assert.ThrowsAnyAsync<InvalidOperationException>(() => ccr.RunAsync(async cancel =>
        {
            if (late is null)
            {
                late = AfterGoAsync(() => Task.FromResult(shared.Add(new Row { Id = 1 })));
                throw new NpgsqlException("Lost.", new IOException());
            }

            _go.SetResult();
            await late;
            await Record.ExceptionAsync(() => shared.SaveChangesAsync(cancel));
        }));

        Assert.Equal("0", await orders.AskAsync("SELECT count(*) FROM t"));
    }

    [Fact]
    public async Task An_inner_run_that_outlives_its_attempt_says_that_the_transaction_has_ended()
    {
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")]);
        Task? late = null;

        await Assert.ThrowsAsync<FormatException>(() => ccr.RunAsync(cancel =>
        {
            late = ccr.RunAsync(_ => AfterGoAsync(() => WriteAsync(ccr)), cancel);
            throw new FormatException();
        }));
        _go.SetResult();

        await Assert.ThrowsAsync<TransactionAbortedException>(() => late!);
    }

    [Theory]
    [InlineData("run", false)]
    [InlineData("scope", false)]
    [InlineData("suppress", true)]
    public async Task A_task_of_an_inner_scope_belongs_to_the_attempt_unless_that_was_suppressed(
        string inner, bool writes)
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        Task? late = null;

        await Assert.ThrowsAsync<FormatException>(() => ccr.RunAsync(async cancel =>
        {
            using TransactionScope? scope = inner == "run" ? null : new(
                writes ? TransactionScopeOption.Suppress : TransactionScopeOption.Required,
                TransactionScopeAsyncFlowOption.Enabled);
            await (scope is null ? ccr.RunAsync(_ => Start(), cancel) : Start());
            throw new FormatException();
        }));
        _go.SetResult();

        Assert.Equal(writes, await Record.ExceptionAsync(() => late!) is null);
        Assert.Equal((writes, 0), (await orders.HasAsync(1), Seen.Lines("did not commit").Length));

        Task<Task> Start() => Task.FromResult(late = AfterGoAsync(() => WriteAsync(ccr)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_during_the_commit_waits_for_the_outcome(bool commits)
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("CREATE TABLE codes (id int UNIQUE INITIALLY DEFERRED)");
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using NpgsqlConnection other = new($"{orders.Text};Pooling=false");
        await other.OpenAsync();
        await other.ExecuteAsync("BEGIN; INSERT INTO codes VALUES (1)");
        TaskCompletionSource hasRead = new();
        Task? late = null;

        Task run = ccr.RunAsync(async cancel =>
        {
            await ExecuteAsync(await ccr.OpenAsync("orders", cancel), "INSERT INTO codes VALUES (1)");
            late = AfterGoAsync(async () =>
            {
                await using DbConnection connection = ccr.CreateConnection("orders");
                await connection.OpenAsync(CancellationToken.None);
                await connection.ExecuteAsync("SELECT count(*) FROM t");
                Task write = InsertAsync(connection, 1);
                hasRead.SetResult();
                await write;
            });
        });
        await Until.TrueAsync(
            async () => await orders.AskAsync("SELECT 1 FROM pg_locks WHERE NOT granted") != "", "it waits");
        _go.SetResult();
        await hasRead.Task;
        await other.ExecuteAsync(commits ? "ROLLBACK" : "COMMIT");

        Assert.Equal(commits, await Record.ExceptionAsync(() => run) is null);
        Assert.Equal(commits, await Record.ExceptionAsync(() => late!) is null);
        Assert.Equal(commits, await orders.HasAsync(1));
    }

    [Fact]
    public async Task The_rejection_ends_after_ten_minutes_with_one_warning()
    {
        Db orders = await DatabaseAsync("orders");
        Clock clock = new();
        await using CcrRuntime ccr = await StartAsync([orders], setup => setup.UseScopeOptions(new() { Time = clock }));

        await await AbandonAsync(ccr, async () =>
        {
            clock.Ahead = TimeSpan.FromMinutes(9);
            await Assert.ThrowsAsync<TransactionAbortedException>(() => WriteAsync(ccr));
            clock.Ahead = TimeSpan.FromMinutes(10);
            await WriteAsync(ccr);
            await WriteAsync(ccr);
        });

        Assert.Equal("2", await orders.AskAsync("SELECT count(*) FROM t"));
        Assert.Contains("ten minutes", Assert.Single(Seen.Lines("did not commit")));
    }

    [Fact]
    public async Task The_limit_of_the_retries_follows_the_applications_clock()
    {
        Clock clock = new();
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")], setup => setup.Time = clock);

        await Assert.ThrowsAsync<NpgsqlException>(() => ccr.RunAsync(_ =>
        {
            clock.Ahead += TimeSpan.FromSeconds(31);
            throw new NpgsqlException("Lost.", new IOException());
        }));

        Assert.Equal(31, clock.Ahead.TotalSeconds);
    }

    [Fact]
    public async Task A_write_beside_a_transaction_that_is_not_ambient_is_rejected_unless_it_is_declared()
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync($"CREATE FUNCTION put() RETURNS int LANGUAGE sql AS '{Insert} RETURNING 1'");
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using Shop shop = ShopOf(ccr);

        await using (AtomicAction action = await ccr.BeginAsync())
        {
            Assert.Equal(0, await shop.Set<Row>().CountAsync());
            using (CcrAmbient.EnterNothing())
            {
                await WriteAsync(ccr);
            }

            shop.Add(new Row { Id = 2 });
            Exception error = await Assert.ThrowsAnyAsync<Exception>(() => shop.SaveChangesAsync());
            Assert.Contains("CcrAmbient.Enter(action)", error.GetBaseException().Message);
            await Assert.ThrowsAsync<InvalidOperationException>(() => WriteAsync(ccr));
            await Assert.ThrowsAsync<PostgresException>(() => shop.Database.ExecuteSqlRawAsync("SELECT put()"));
            await using NpgsqlConnection lent = ccr.OpenNpgsql("orders");
            await Assert.ThrowsAsync<PostgresException>(() => lent.ExecuteAsync(Insert));
        }

        await shop.SaveChangesAsync();
        Assert.Equal("3", await orders.AskAsync("SELECT sum(id) FROM t"));
    }

    [Fact]
    public async Task A_context_without_UseCcr_is_named_and_so_is_one_that_commits_on_its_own()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        await using CcrRuntime ccr = await StartAsync([orders, stock]);

        string message = (await Assert.ThrowsAsync<TransactionAbortedException>(() => SellAsync(stock.Text))).Message;
        Assert.Empty(Seen.Lines("commits on its own"));
        await SellAsync($"{stock.Text};Enlist=false");
        await SellAsync($"{stock.Text};Enlist=false");

        Assert.All(
            ["Shop lacks UseCcr", "Open stock through Ccr", "Enlist=false", "the connection then commits on its own"],
            words => Assert.Contains(words, message));
        Assert.Contains("DbContext Shop", Assert.Single(Seen.Lines("commits on its own")));

        Task SellAsync(string connectionString) => ccr.RunAsync(async cancel =>
        {
            await WriteAsync(ccr);
            await using Shop plain = new(new DbContextOptionsBuilder().UseNpgsql(connectionString).Options);
            await plain.Database.ExecuteSqlRawAsync(Insert, cancel);
        });
    }

    private static Shop ShopOf(CcrRuntime ccr) =>
        new(new DbContextOptionsBuilder().UseNpgsql().UseCcr(ccr.Database("orders")).Options);

    private static async Task WriteAsync(CcrRuntime ccr)
    {
        await using DbConnection connection = ccr.CreateConnection("orders");
        await connection.ExecuteAsync(Insert);
    }

    /// <summary>Starts a task in an attempt that fails, and lets it go on afterwards.</summary>
    private async Task<Task> AbandonAsync(CcrRuntime ccr, Func<Task> task)
    {
        Task? late = null;
        await Assert.ThrowsAsync<FormatException>(() => ccr.RunAsync(_ =>
        {
            late = AfterGoAsync(task);
            throw new FormatException();
        }));
        _go.SetResult();
        return late!;
    }

    private async Task AfterGoAsync(Func<Task> task)
    {
        await _go.Task;
        await task();
    }

    private sealed class Clock : TimeProvider
    {
        public TimeSpan Ahead { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Ahead.TotalSeconds * TimestampFrequency);
    }

    private sealed class Row
    {
        public int Id { get; set; }
    }

    private sealed class Shop(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Row>().ToTable("t").Property(row => row.Id).HasColumnName("id");
    }
}
