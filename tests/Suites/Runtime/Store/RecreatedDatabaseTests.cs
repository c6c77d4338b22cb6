using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Ccr.Runtime.Tests;

/// <summary>Programs that create, drop or empty the database of their log while they run.</summary>
[Trait("Category", "Integration")]
public sealed class RecreatedDatabaseTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const string CreateTable = "CREATE TABLE t (id int)";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_first_transaction_after_the_database_is_created_or_recreated_commits(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock", isMariaDb);
        Db unpooled = With(orders, "Pooling=false"); // the program's own sessions would block the DROP
        string drop = $"DROP DATABASE {orders.Own}", create = $"CREATE DATABASE {orders.Own}";
        await stock.AskAsync(drop);
        IHost host = await StartReplicaAsync([.. DefaultsOf(unpooled, stock), "Ccr:ScanIntervalMs=-1"]);
        Assert.StartsWith("Unhealthy The database orders", await HealthAsync(host));

        for (int row = 1; row <= 2; row++)
        {
            await (row == 1 ? Task.CompletedTask : DropAsync(stock, drop));
            await stock.AskAsync(create);
            await HealthAsync(host); // it has looked at the empty database
            Assert.Equal("0", await TablesAsync(orders)); // or EF Core's EnsureCreated would do nothing
            await orders.AskAsync(CreateTable);

            await WriteAsync(CcrOf(host), row, orders, stock);

            await AssertEndedAsync(row, isThere: true, orders, stock);
            await ForgottenAsync(host);
            Assert.Equal("1", await orders.AskAsync($"SELECT count(*) FROM {StoreTest.Slots(orders)}"));
        }

        await BecomesAsync(host, HealthStatus.Healthy);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_store_that_is_emptied_before_the_first_transaction_has_lost_nothing(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        IHost host = await StartReplicaAsync(DefaultsOf(orders, stock));

        await orders.AskAsync($"TRUNCATE {StoreTest.Log(orders)}; TRUNCATE {StoreTest.Slots(orders)}");
        await WriteAsync(CcrOf(host), 1, orders, stock);

        await AssertEndedAsync(1, isThere: true, orders, stock);
        await BecomesAsync(host, HealthStatus.Healthy);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Tests_may_empty_all_tables_between_their_transactions(bool isMariaDb)
    {
        Db orders = await DatabaseAsync("orders", isMariaDb), stock = await DatabaseAsync("stock");
        IHost host = await StartReplicaAsync(DefaultsOf(orders, stock));

        for (int row = 1; row <= 2; row++)
        {
            await WriteAsync(CcrOf(host), row, orders, stock);
            await AssertEndedAsync(row, isThere: true, orders, stock);
            await ForgottenAsync(host);
            await orders.AskAsync($"TRUNCATE {StoreTest.Log(orders)}; TRUNCATE {StoreTest.Slots(orders)}");
            await Until.TrueAsync(
                async () => await orders.AskAsync($"SELECT count(*) FROM {StoreTest.Slots(orders)}") == "1",
                "it has a new slot", 60_000);
        }

        await BecomesAsync(host, HealthStatus.Healthy);
    }

    [Fact]
    public async Task A_copy_of_a_template_is_healthy()
    {
        Db template = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        IHost first = await StartReplicaAsync(DefaultsOf(template, stock));
        await WriteAsync(CcrOf(first), 1, template, stock);
        await first.StopAsync();
        await DropAsync(stock, $"CREATE DATABASE {template.Own}_copy TEMPLATE {template.Own}");

        IHost host = await StartReplicaAsync(DefaultsOf(template with { Own = $"{template.Own}_copy" }, stock));

        await Until.TrueAsync(() => Seen.Values(1411, "Node").Length == 1, "the slot is renewed", 60_000);
        await BecomesAsync(host, HealthStatus.Healthy);
        Assert.Empty(Seen.Values(50, "Text"));
    }

    /// <summary>pg_restore creates the tables, loads their rows, and adds the keys last.</summary>
    [Fact]
    public async Task Nothing_is_written_to_tables_that_are_being_restored()
    {
        Db orders = await DatabaseAsync("orders"), stock = await DatabaseAsync("stock");
        IHost host = await StartReplicaAsync(DefaultsOf(orders, stock));

        await orders.AskAsync("CREATE TABLE dump AS TABLE ccr.slots; "
            + "ALTER TABLE ccr.slots DROP CONSTRAINT slots_pkey; TRUNCATE ccr.slots, ccr.log");
        await Until.TrueAsync(() => Seen.Lines("has no primary key").Length > 0, "it waits for the key", 60_000);
        await orders.AskAsync("INSERT INTO ccr.slots TABLE dump; ALTER TABLE ccr.slots ADD PRIMARY KEY (node)");

        await Until.TrueAsync(
            async () => !(await HealthAsync(host)).StartsWith("Unhealthy", StringComparison.Ordinal),
            "it has a slot again", 60_000);
        await WriteAsync(CcrOf(host), 1, orders, stock);
        await AssertEndedAsync(1, isThere: true, orders, stock);
    }

    [Fact]
    public async Task A_database_without_tables_is_healthy_and_gets_the_store_with_the_first_transaction()
    {
        Db orders = await DatabaseAsync("orders");
        await orders.AskAsync("DROP TABLE t");
        IHost host = await StartReplicaAsync(DefaultsOf(orders));
        await BecomesAsync(host, HealthStatus.Healthy);
        Assert.Equal("0", await TablesAsync(orders));

        await SellAsync(CcrOf(host), isAssisted: false, 1, [orders], before: $"{CreateTable}; ");

        Assert.True(await orders.HasAsync(1));
        Assert.Single(Stores, "the database orders");
    }

    /// <summary>The manager learns of a transaction's end a moment after its caller.</summary>
    private static Task ForgottenAsync(IHost host) => Until.TrueAsync(
        () => CcrOf(host).Parts.Manager!.Runner.Own?.Slot.Log is { HasUnfinished: false }, "it is forgotten", 60_000);

    private static Task<string> TablesAsync(Db database) => database.AskAsync(
        "SELECT count(*) FROM information_schema.tables WHERE table_schema "
        + (database.IsMariaDb ? "= DATABASE()" : "IN ('public', 'ccr')"));

    /// <summary>PostgreSQL waits five seconds for the sessions to end, which a busy machine may exceed.</summary>
    private static Task DropAsync(Db neighbor, string drop) => Until.TrueAsync(
        async () =>
        {
            try
            {
                await neighbor.AskAsync(drop);
                return true;
            }
            catch (Npgsql.PostgresException e) when (e.SqlState == "55006")
            {
                return false;
            }
        },
        "the database is dropped", 60_000);
}
