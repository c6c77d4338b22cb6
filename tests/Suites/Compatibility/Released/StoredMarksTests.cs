using System.Data.Common;

namespace Ccr.Released.Tests;

/// <summary>
/// A replica of release 44657c39 was killed with a mark in the decision tables of orders and stock. It has two prepared
/// branches in stock. The database orders has a decision for the sale "decided", and none for "undecided".
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredMarksTests
{
    private static readonly string[] Databases = ["orders", "stock"];

    [Theory]
    [InlineData(StoredServer.PostgreSql, "63637210-e208-2d12-4e73-c339c8fbfd13")]
    [InlineData(StoredServer.MariaDb, "63637210-877d-331d-e391-e5768134bb6e")]
    public async Task A_mark_is_no_decision_and_prevents_no_snapshot(string engine, string mark)
    {
        await using StoredServer server =
            await StoredServer.StartAsync(new ServerArchive(ServerArchive.Seventh, engine));
        string table = $"{server.Prefix}decisions", isMark = $"action = '{mark}' AND NOT committed";
        string now = server.IsPostgreSql ? "now()" : "UTC_TIMESTAMP(6)";
        foreach (string database in Databases)
        {
            // A mark counts for a minute. The replica is to have died just now.
            await server.ReadAsync($"UPDATE {table} SET at = {now} WHERE {isMark}", database);
        }

        await AssertMarkedAsync();
        Assert.Empty(await server.SalesAsync("shop", "stock"));
        int others = await server.PreparedAsync() - 2;

        await using CcrRuntime ccr = await CcrRuntime.StartAsync(ccr => server.Configure(ccr, "shop", Databases));

        await Until.TrueAsync(async () => await server.PreparedAsync() == others, "both branches have ended", 120_000);
        await server.AssertDecidedAsync("shop", Databases);
        (string, string) snapshot = await ccr.ReadAsync(
            Databases,
            async cancel => (await SalesAsync(ccr, "orders", cancel), await SalesAsync(ccr, "stock", cancel)));
        Assert.Equal(("decided old", "decided old"), snapshot);
        await AssertMarkedAsync();

        async Task AssertMarkedAsync()
        {
            foreach (string database in Databases)
            {
                Assert.Equal([mark], await server.ReadAsync($"SELECT action FROM {table} WHERE {isMark}", database));
            }
        }
    }

    private static async Task<string> SalesAsync(CcrRuntime ccr, string database, CancellationToken cancel)
    {
        await using DbCommand command = (await ccr.OpenAsync(database, cancel)).CreateCommand();
        command.CommandText = "SELECT sale FROM sales ORDER BY 1";
        await using DbDataReader reader = await command.ExecuteReaderAsync(cancel);
        return string.Join(' ', reader.Cast<DbDataRecord>().Select(row => row.GetString(0)));
    }
}
