using Npgsql;

namespace Ccr.EfCore.Tests;

/// <summary>Where UseCcr differs from plain Npgsql, with the page that says so.</summary>
internal static class AllowedDifferences
{
    private const string Rejected = "InvalidOperationException orders(sales=)";

    [Scenario("north orders(sales=)")]
    [Differs(Rejected, "dotnet/databases.md", "| `ConfigureDataSource` |")]
    public static Task ConfigureDataSource_with_a_search_path(Shop shop) =>
        ShowPathAsync(shop, source => source.ConnectionStringBuilder.SearchPath = "north");

    [Scenario("north orders(sales=)")]
    [Differs(Rejected, "dotnet/databases.md", "| `ConfigureDataSource` |")]
    public static Task ConfigureDataSource_with_an_initializer(Shop shop) => ShowPathAsync(shop, source =>
        source.UsePhysicalConnectionInitializer(
            one => one.Execute("SET search_path = north"), one => one.ExecuteAsync("SET search_path = north")));

    [Scenario("")]
    [Differs(Rejected, "dotnet/databases.md", "| A connection string before `UseCcr` |")]
    public static async Task EnsureDeleted_after_an_earlier_string_for_another_database(Shop shop)
    {
        shop.Builder.Services.AddDbContext<OrdersContext>(options => options.UseNpgsql(shop.At("other")));
        await shop.BuildAsync();
        await shop.Orders().SellAsync();
        await shop.Orders().Database.EnsureDeletedAsync();
    }

    [Scenario("orders(sales=) other(sales=1) stock(sales=1)")]
    [Differs("TransactionAbortedException orders(sales=) other(sales=) stock(sales=)", "dotnet/databases.md",
        "may write only if it is alone")]
    public static async Task A_scope_with_a_database_that_Ccr_does_not_know(Shop shop)
    {
        shop.Names = ["orders", "stock"];
        await shop.CreateAsync("other");
        await shop.StartAsync(options => options.UseNpgsql(shop.At("other")));
        await shop.SellInBothAsync();
    }

    [Scenario("orders(sales=) other(sales=1) stock(sales=1)")]
    [Differs("TransactionAbortedException orders(sales=) other(sales=) stock(sales=)", "dotnet/testing.md",
        "both a replaced context and one of Ccr")]
    public static async Task RunAsync_with_a_replaced_context_and_one_of_Ccr(Shop shop)
    {
        shop.Names = ["orders", "stock"];
        await shop.CreateAsync("other");
        await shop.StartAsync(options => options.UseNpgsql(shop.At("other")));
        await shop.TransactAsync(async () =>
        {
            await shop.Orders().SellAsync();
            await shop.Get<StockContext>().SellAsync();
        });
    }

    [Scenario("Closed orders(sales=)")]
    [Differs("InvalidCastException orders(sales=)", "dotnet/transactions.md", "Unable to cast object of type")]
    public static async Task A_cast_to_NpgsqlConnection(Shop shop)
    {
        await shop.BuildAsync();
        shop.Note(((NpgsqlConnection)shop.Orders().Database.GetDbConnection()).FullState);
    }

    [Scenario("orders(sales=)")]
    [Differs(Rejected, "dotnet/databases.md", "| `ChangeDatabase` | Rejected")]
    public static async Task ChangeDatabase(Shop shop)
    {
        await shop.BuildAsync();
        DbConnection connection = shop.Orders().Database.GetDbConnection();
        await connection.OpenAsync();
        await connection.ChangeDatabaseAsync("postgres");
    }

    [Scenario("orders(sales=1)")]
    [Differs(Rejected, "dotnet/databases.md", "A connection that was opened before the scope")]
    public static async Task A_lock_from_before_the_scope(Shop shop)
    {
        await shop.StartAsync();
        OrdersContext context = shop.Orders();
        await context.Database.OpenConnectionAsync();
        await context.RunAsync("SELECT pg_advisory_lock(1)");
        await Shop.CommitAsync(() => context.SellAsync());
    }

    [Scenario("0 1 orders(sales=)")]
    [Differs("1 " + Rejected, "dotnet/databases.md", "share one database session")]
    public static async Task Uncommitted_rows_of_another_context_and_a_read_under_Suppress(Shop shop)
    {
        await shop.StartAsync();
        using TransactionScope scope = Shop.Scope();
        OrdersContext first = shop.Orders();
        await first.Database.OpenConnectionAsync();
        await first.SellAsync();
        shop.Note(await shop.Orders().Set<Sale>().CountAsync());
        using TransactionScope inner = Shop.Scope(TransactionScopeOption.Suppress);
        shop.Note(await first.AskAsync("SELECT count(*) FROM sales"));
    }

    private static async Task ShowPathAsync(Shop shop, Action<NpgsqlDataSourceBuilder> configure)
    {
        await shop.BuildAsync(options => options.UseNpgsql(npgsql => npgsql.ConfigureDataSource(configure)));
        shop.Note(await shop.Orders().AskAsync("current_setting('search_path')"));
    }
}
