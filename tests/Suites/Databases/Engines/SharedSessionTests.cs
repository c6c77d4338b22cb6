using System.Transactions;
using Ccr.Engines.Tests.StandIn;
using Microsoft.Data.SqlClient;
using Microsoft.EntityFrameworkCore;

namespace Ccr.Engines.Tests;

/// <summary>Databases of one SQL Server instance and login commit together, in one session.</summary>
public sealed class SharedSessionTests : SqlServerTestBase
{
    [Theory]
    [InlineData(true, "")]
    [InlineData(true, "Enlist=true;MultipleActiveResultSets=true")]
    [InlineData(false, "")]
    public async Task Open_connections_to_two_databases_share_one_transaction(bool completes, string settings)
    {
        await StartAsync(settings);

        using (TransactionScope scope = new())
        {
            using DbConnection orders = Runtime.CreateConnection("orders"), again = Runtime.CreateConnection("orders");
            using DbConnection billing = Runtime.CreateConnection("billing");
            Array.ForEach([orders, again, billing], connection => connection.Open());
            orders.Execute("INSERT INTO sales VALUES (1)");
            billing.Execute("INSERT INTO sales VALUES (2)");
            Assert.Equal(("orders", "billing"), (orders.Database, billing.Database));
            Assert.Equal(1, again.QuerySingle<int>("SELECT id FROM sales"));
            if (completes)
            {
                scope.Complete();
            }
        }

        Assert.Equal(completes ? ("1", "2") : ("", ""), Stored);
        Assert.Single(Server.Requests, request => request.Text == "(begin)");
        Assert.All(Server.Tables.Keys, table => Assert.EndsWith(".sales", table, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Parallel_work_reaches_its_own_database_with_a_small_pool()
    {
        await StartAsync("Max Pool Size=2");

        await Task.WhenAll(Enumerable.Range(10, 20).Select(id => Runtime.RunAsync(cancel => Task.WhenAll(
            Task.Run(() => SellAsync(id, "orders"), cancel), Task.Run(() => SellAsync(id + 20, "billing"), cancel)))));

        Assert.Equal((string.Join(' ', Enumerable.Range(10, 20)), string.Join(' ', Enumerable.Range(30, 20))), Stored);
    }

    [Theory]
    [InlineData("Data Source=tcp:LOCALHOST, PORT;Initial Catalog=home;UID=shop;App=other")]
    [InlineData("Server=127.0.0.1,PORT;User ID=shop")] // the login's default database
    public async Task Another_spelling_of_the_instance_shares_the_session(string text)
    {
        text = text.Replace("PORT", $"{Server.Port}", StringComparison.Ordinal) + ";PWD=example;Encrypt=no";
        await StartAsync(add: setup => setup.AddSqlServer("other", text));

        await InScopeAsync(() => SellAsync(1, "orders", "other"));

        Assert.Equal(("1", "1"), (Stored.Orders, Server.Keys("home.sales")));
    }

    [Theory]
    [InlineData("User ID=another", false, "read-only")]
    [InlineData("Current Language=Deutsch", false, "Current Language")]
    [InlineData("", true, "Azure SQL Database")]
    public async Task A_database_that_cannot_share_is_rejected_before_its_work(string more, bool isAzure, string why)
    {
        Server.IsAzure = isAzure;
        await StartAsync(add: setup => setup.AddSqlServer("archive", Server.ConnectionString("home", more)));

        Exception error =
            await Assert.ThrowsAnyAsync<Exception>(() => InScopeAsync(() => SellAsync(1, "orders", "archive")));

        Assert.All(["orders", "archive", why], word => Assert.Contains(word, error.Message, StringComparison.Ordinal));
        Assert.Single(Server.Requests, request => request.Text.StartsWith("INSERT", StringComparison.Ordinal));
        Assert.Equal(("", ""), Stored);
    }

    [Fact]
    public async Task A_second_instance_can_be_read()
    {
        using StandInServer replica = new();
        string text = replica.ConnectionString("reports", "ApplicationIntent=ReadOnly");
        await Assert.ThrowsAnyAsync<Exception>(() => StartAsync(add: setup => setup.AddSqlServer("reports", text)));
        await StartAsync(add: setup => setup.AddSqlServer("reports", text, readOnly: true));

        await InScopeAsync(async () =>
            await SellAsync(await (await Runtime.OpenAsync("reports")).QuerySingleAsync<int>("SELECT 7"), "orders"));

        Assert.Equal(("7", ""), Stored);
        Assert.DoesNotContain(replica.Requests, request => request.Text == "(commit)");
    }

    [Fact]
    public async Task The_applications_own_connection_cannot_enlist()
    {
        await StartAsync();
        await using SqlConnection own = new(Server.ConnectionString("billing"));

        await Assert.ThrowsAnyAsync<Exception>(() => InScopeAsync(async () =>
        {
            await SellAsync(1, "orders");
            await own.ExecuteAsync("INSERT INTO sales VALUES (1)");
        }));

        Assert.Equal(("", ""), Stored);
    }

    [Fact]
    public async Task A_rollback_cancels_a_statement_that_waits_for_a_lock()
    {
        await StartAsync("Command Timeout=0");
        await using SqlConnection holder = new(Server.ConnectionString("billing"));
        await holder.OpenAsync();
        await holder.ExecuteAsync("BEGIN TRANSACTION; INSERT INTO sales VALUES (1)");
        Task waiting = Task.CompletedTask;

        await InScopeAsync(completes: false, work: async () =>
        {
            await SellAsync(1, "orders");
            Once("INSERT", _ => { });
            waiting = SellAsync(1, "billing");
            await Until.TrueAsync(() => Server.Before is null, "the statement has arrived");
        });

        await Assert.ThrowsAnyAsync<DbException>(() => waiting.WaitAsync(TimeSpan.FromMinutes(1)));
        await InScopeAsync(() => SellAsync(1, "orders"));
        Assert.Equal(("1", ""), Stored);
    }

    [Fact]
    public async Task The_applications_USE_stays_with_its_connection()
    {
        await StartAsync();

        await InScopeAsync(async () =>
        {
            DbConnection moved = await Runtime.OpenAsync("orders");
            await moved.ExecuteAsync("USE home");
            await SellAsync(1, "orders", "billing");
            await moved.ExecuteAsync("INSERT INTO sales VALUES (2)");
        });

        Assert.Equal((("1", "1"), "2"), (Stored, Server.Keys("home.sales")));
    }

    [Fact]
    public async Task The_drivers_transaction_is_handed_out_in_the_right_database()
    {
        await StartAsync();

        await InScopeAsync(async () =>
        {
            XaConnection billing = await Runtime.OpenAsync("billing");
            await SellAsync(1, "orders");
            await ((SqlConnection)billing.Inner).ExecuteAsync(
                "INSERT INTO sales VALUES (2)", transaction: (SqlTransaction)billing.InnerTransaction!);
        });

        Assert.Equal(("1", "2"), Stored);
    }

    [Fact]
    public async Task BeginTransaction_is_a_savepoint()
    {
        await StartAsync();

        await InScopeAsync(async () =>
        {
            await SellAsync(1, "orders");
            DbConnection billing = await Runtime.OpenAsync("billing");
            foreach (int id in new[] { 2, 3 })
            {
                await using DbTransaction part = await billing.BeginTransactionAsync();
                await billing.ExecuteAsync("INSERT INTO sales VALUES (@id)", new { id }, part);
                await part.SaveAsync("a\"]; --");
                await billing.ExecuteAsync("INSERT INTO sales VALUES (9)", transaction: part);
                await part.RollbackAsync("a\"]; --");
                await (id == 2 ? part.RollbackAsync() : part.CommitAsync());
            }
        });

        Assert.Equal(("1", "3"), Stored);
    }

    [Fact]
    public async Task With_MARS_readers_stay_open_until_the_commit()
    {
        await StartAsync("MultipleActiveResultSets=true");
        List<DbDataReader> readers = [];
        bool wereClosed = false;
        Once("(commit)", _ => wereClosed = readers.TrueForAll(reader => reader.IsClosed));

        await InScopeAsync(async () =>
        {
            await SellAsync(1, "orders");
            DbConnection orders = await Runtime.OpenAsync("orders");
            Assert.Throws<InvalidOperationException>(() => orders.BeginTransaction());
            readers.Add(await orders.ExecuteReaderAsync("SELECT id FROM sales"));
            readers.Add(await orders.ExecuteReaderAsync("SELECT id FROM sales"));
            await SellAsync(2, "orders");
            Assert.All(readers, reader => Assert.True(reader.Read()));
            await Assert.ThrowsAsync<InvalidOperationException>(() => SellAsync(3, "billing"));
        });

        Assert.True(wereClosed);
        Assert.Equal(("1 2", ""), Stored);
    }

    [Theory]
    [Trait("Category", "Integration")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Contexts_of_EF_Core_commit_together_and_a_deadlock_repeats_both(bool retriesOnFailure)
    {
        await StartAsync();
        int attempts = 0;

        await Runtime.RunAsync(async cancel =>
        {
            await SaveAsync("orders", 1);
            if (++attempts == 1)
            {
                FailOnce("INSERT", 1205);
            }

            await SaveAsync("billing", 3);
        });
        Exception? inScope =
            await Record.ExceptionAsync(() => InScopeAsync(() => SaveAsync("orders", 5), completes: false));
        await SaveAsync("billing", 7);

        Assert.Equal(retriesOnFailure ? typeof(InvalidOperationException) : null, inScope?.GetType());
        Assert.Equal((2, ("1 2", "3 4 7 8")), (attempts, Stored));

        async Task SaveAsync(string database, int id)
        {
            await using Shop shop = new(new DbContextOptionsBuilder()
                .UseSqlServer(sql => _ = retriesOnFailure ? sql.EnableRetryOnFailure() : sql)
                .UseCcr(Runtime.Database(database)).Options);
            shop.AddRange(new Sale(id), new Sale(id + 1));
            await shop.SaveChangesAsync();
            Assert.Equal(2, await shop.Set<Sale>().CountAsync(sale => sale.Id >= id));
            Assert.True(await shop.Database.CanConnectAsync());
        }
    }

    private sealed record Sale(int Id);

    private sealed class Shop(DbContextOptions options) : DbContext(options)
    {
        protected override void OnModelCreating(ModelBuilder modelBuilder) =>
            modelBuilder.Entity<Sale>().ToTable("sales").Property(sale => sale.Id).ValueGeneratedNever();
    }
}
