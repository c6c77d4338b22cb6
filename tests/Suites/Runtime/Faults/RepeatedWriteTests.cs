using System.Data.Common;
using System.Diagnostics;
using System.Transactions;
using Ccr.Client;
using Ccr.Client.Escapes;
using Ccr.Protocol.Messages;
using Ccr.Resources.Xa;
using Microsoft.EntityFrameworkCore;
using MySqlConnector;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>A retry does not repeat a write that the rollback has not undone.</summary>
[Trait("Category", "Integration")]
public sealed class RepeatedWriteTests(Servers servers, ITestOutputHelper output) : TwoDatabasesTest(servers, output)
{
    private const string Insert = "INSERT INTO t VALUES (1)", Count = "SELECT count(*) FROM t";

    private int _attempts;

    /// <summary>The spans of MySqlConnector, and those of Npgsql with a name, lack the connection string.</summary>
    [Theory]
    [InlineData(false, "Pooling=false")]
    [InlineData(false, "Pooling=true;Application Name=shop")]
    [InlineData(true, "Pooling=true")]
    public async Task A_write_on_an_earlier_connection_fails_the_transaction_unless_it_is_declared(
        bool isMariaDb, string settings)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb);
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using DbDataSource enlisting = SourceOf("true"), optingOut = SourceOf("false");
        await using DbConnection own = await enlisting.OpenConnectionAsync();
        await using DbConnection apart = await optingOut.OpenConnectionAsync();

        CcrRefusedException error = await Assert.ThrowsAsync<CcrRefusedException>(
            () => ccr.RunAsync(_ => Record.ExceptionAsync(() => own.ExecuteAsync(Insert)).AsTask()));
        Assert.Equal((RefusalCode.EffectOutside, "1"), (error.Refusal.Code, await orders.AskAsync(Count)));
        Assert.Contains("written to orders on a driver's own connection", error.Message);

        await Assert.ThrowsAsync<CcrRefusedException>(() => RunTwiceAsync(ccr, async () =>
        {
            await using DbTransaction local = await own.BeginTransactionAsync();
            await own.ExecuteAsync(Insert, transaction: local);
            await local.CommitAsync();
        }));
        Assert.Equal("1", await orders.AskAsync(Count));

        await RunTwiceAsync(ccr, async () =>
        {
            await own.ExecuteAsync("SELECT count(*), 'DELETE' FROM t");
            await apart.ExecuteAsync(Insert);
            await using DbCommand fromSource = ccr.Database("orders").Source.CreateCommand(Insert);
            await fromSource.ExecuteNonQueryAsync();
            using TransactionScope outside =
                new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
            await own.ExecuteAsync(Insert);
        });
        Assert.Equal("7", await orders.AskAsync(Count));

        DbDataSource SourceOf(string enlists) => isMariaDb
            ? new MySqlDataSource($"{orders.Text};{settings};AutoEnlist={enlists}")
            : NpgsqlDataSource.Create($"{orders.Text};{settings};Enlist={enlists}");
    }

    /// <summary>MySqlConnector 3 does not show whether such a connection opts out.</summary>
    [Fact]
    public async Task A_write_on_a_MariaDB_connection_without_a_pool_fails_the_transaction_unless_it_is_suppressed()
    {
        Db orders = await DatabaseAsync("orders", isMariaDb: true);
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using MySqlConnection own = new($"{orders.Text};Pooling=false;AutoEnlist=false");
        await own.OpenAsync();
        await using MySqlBatch batch = new(own) { BatchCommands = { new MySqlBatchCommand(Insert) } };

        await Assert.ThrowsAsync<CcrRefusedException>(() => ccr.RunAsync(_ => own.ExecuteAsync(Insert)));
        await Assert.ThrowsAsync<CcrRefusedException>(() => RunTwiceAsync(ccr, () => batch.ExecuteNonQueryAsync()));
        await RunTwiceAsync(ccr, async () =>
        {
            using TransactionScope outside =
                new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
            await own.ExecuteAsync(Insert);
        });

        Assert.Equal("4", await orders.AskAsync(Count));
    }

    [Fact]
    public async Task A_statement_that_may_have_written_there_commits_but_is_not_repeated()
    {
        const string block = $"DO 'BEGIN {Insert}; END'";
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using NpgsqlConnection own = new($"{orders.Text};Pooling=false;Enlist=true");
        await own.OpenAsync();

        await Assert.ThrowsAsync<CcrRefusedException>(() => RunTwiceAsync(ccr, () => own.ExecuteAsync(block)));
        await ccr.RunAsync(_ => own.ExecuteAsync(block));

        Assert.Equal("2", await orders.AskAsync(Count));
    }

    [Fact]
    public async Task Ccrs_own_commands_get_no_span()
    {
        await using CcrRuntime ccr = await StartAsync([await DatabaseAsync("orders")]);
        int spans = 0;
        using ActivityListener counter = new()
        {
            ShouldListenTo = source => source is { Name: "Npgsql", Version.Length: > 0 },
            ActivityStarted = span => spans +=
                RunAttempt.Current is null || AskingRequests.IsOpening(span.Source, span.OperationName) ? 0 : 1,
        };
        ActivitySource.AddActivityListener(counter);

        await ccr.RunAsync(async cancel => await InsertAsync(await ccr.OpenAsync("orders", cancel), 1));

        Assert.Equal((0, false), (spans, DriverSpans.IsNpgsqlTraced));
    }

    [Fact]
    public async Task A_context_without_UseCcr_does_not_save_an_entity_of_a_failed_attempt()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using DbConnection connection = ccr.CreateConnection("orders");
        await using Shop shop = new(new DbContextOptionsBuilder().UseNpgsql(connection).Options);

        await Assert.ThrowsAnyAsync<InvalidOperationException>(() => SellAsync(clears: false));
        Assert.Equal("0", await orders.AskAsync(Count));
        await SellAsync(clears: true);
        Assert.Equal("1", await orders.AskAsync(Count));

        Task SellAsync(bool clears) => RunTwiceAsync(ccr, async () =>
        {
            if (clears)
            {
                shop.ChangeTracker.Clear();
            }

            shop.Add(new Row { Id = _attempts + 1 });
            await (_attempts == 0 ? Task.CompletedTask : shop.SaveChangesAsync());
        });
    }

    [Fact]
    public async Task A_context_without_UseCcr_does_not_write_beside_a_transaction_from_BeginAsync()
    {
        Db orders = await DatabaseAsync("orders");
        await using CcrRuntime ccr = await StartAsync([orders]);
        await using Shop shop =
            new(new DbContextOptionsBuilder().UseNpgsql($"{orders.Text};Pooling=false;Enlist=true").Options);
        await using AtomicAction action = await ccr.BeginAsync();

        await Assert.ThrowsAsync<InvalidOperationException>(() => shop.Database.ExecuteSqlRawAsync(Insert));
        using (CcrAmbient.Enter(action))
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => shop.Database.ExecuteSqlRawAsync(Insert));
            await shop.Database.ExecuteSqlRawAsync("SET search_path = public");
        }

        Assert.Equal("0", await orders.AskAsync(Count));
    }

    /// <summary>The first attempt ends with a transient error.</summary>
    private Task RunTwiceAsync(CcrRuntime ccr, Func<Task> work)
    {
        _attempts = 0;
        return ccr.RunAsync(async _ =>
        {
            await work();
            if (++_attempts == 1)
            {
                throw new NpgsqlException("Lost.", new IOException());
            }
        });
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
