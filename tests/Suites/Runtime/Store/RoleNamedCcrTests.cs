using Ccr.Resources.Xa;
using Npgsql;

namespace Ccr.Runtime.Tests;

/// <summary>With the default search_path, the tests' role would find the schema ccr before its own tables.</summary>
[Trait("Category", "Integration")]
public sealed class RoleNamedCcrTests(Servers servers, ITestOutputHelper output) : ReplicaTest(servers, output)
{
    private const string Remedy = "ALTER ROLE ccr SET search_path = public;";
    private const string HasSchema = "SELECT to_regnamespace('ccr') IS NOT NULL";

    [Fact]
    public async Task Nothing_creates_the_schema()
    {
        Db orders = await UsualAsync("orders"), stock = await UsualAsync("stock");
        CcrRuntime ccr = CcrOf(await StartReplicaAsync(DefaultsOf(orders, stock), ccr => ccr.AddInbox("orders")));

        await WriteAsync(ccr, 1, orders, stock);
        await using NpgsqlConnection connection = new($"{orders.Text};Pooling=false");
        await connection.OpenAsync();
        Func<Task>[] others =
        [
            () => ccr.RunAsync(cancel => ccr.Inbox.TryAddAsync("shop", "1", cancel).AsTask()),
            () => DecisionTable.OpenAsync(connection, "orders"),
            () => SetupScript.RunAsync(orders, "ccr"),
        ];
        foreach (Func<Task> other in others)
        {
            Assert.Contains(Remedy, (await Assert.ThrowsAnyAsync<Exception>(other)).Message);
        }

        await AssertEndedAsync(1, isThere: true, orders, stock);
        Assert.Contains(Remedy, Assert.Single(Seen.Lines("The log of shop is kept in")));
        Assert.Equal(("False", "False"), (await orders.AskAsync(HasSchema), await stock.AskAsync(HasSchema)));
    }

    [Fact]
    public async Task The_remedy_allows_the_schema()
    {
        Db orders = await UsualAsync("orders"), stock = await UsualAsync("stock");
        await orders.AskAsync($"ALTER ROLE ccr IN DATABASE {orders.Own} SET search_path = public");
        await stock.AskAsync($"ALTER ROLE ccr IN DATABASE {stock.Own} SET search_path = public, ccr");

        await SetupScript.RunAsync(orders, "ccr");
        await StartReplicaAsync(DefaultsOf(stock));

        Assert.Equal("True", await orders.AskAsync(HasSchema));
        Assert.Equal("the database stock", Assert.Single(Stores));
    }

    [Fact]
    public async Task An_existing_schema_is_used_but_gets_no_table_that_hides_another()
    {
        Db orders = await UsualAsync("orders"), stock = await UsualAsync("stock");
        await orders.AskAsync("CREATE TABLE log (line text); CREATE SCHEMA ccr");
        await stock.AskAsync("CREATE SCHEMA ccr; ALTER TABLE t SET SCHEMA ccr");

        await StartReplicaAsync(DefaultsOf(orders));
        await StopReplicasAsync();
        await WarmUpAsync(CcrOf(await StartReplicaAsync(DefaultsOf(orders, stock))), orders, stock);

        Assert.Contains("search_path = public, ccr;", Seen.Lines("The log of shop is kept in")[0]);
        Assert.Equal("the database stock", Stores[1]);
        Assert.Equal("0", await orders.AskAsync("SELECT count(line) FROM log"));
    }

    private async Task<Db> UsualAsync(string name)
    {
        Db database = await DatabaseAsync(name);
        await database.AskAsync($"ALTER DATABASE {database.Own} SET search_path = \"$user\", public");
        return database;
    }
}
