using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.Data.Sqlite;

namespace Ccr.Released.Tests;

/// <summary>
/// Replicas of release 84610335 were killed during a commit. Each application has the sale "decided", which must
/// commit. Some also have the sale "undecided", which must roll back.
/// </summary>
[Collection(nameof(CcrRuntime))]
[Trait("Category", "Long")]
[Needs(StoredServer.Programs)]
public sealed class StoredBranchesTests
{
    [Theory]
    [InlineData(StoredServer.PostgreSql)]
    [InlineData(StoredServer.MariaDb)]
    public async Task The_callback_finds_the_tenant_of_a_dead_replica(string engine)
    {
        await using StoredServer server = await StoredServer.StartAsync(engine);
        Task<string?> FindAsync(string name, CancellationToken cancel) =>
            Task.FromResult(name == "north" ? server.TextOf(name) : null);

        await server.RecoverAsync(4, ccr => server.Configure(
            server.IsPostgreSql ? ccr.AddPostgreSqlTenants(FindAsync) : ccr.AddMariaDbTenants(FindAsync),
            "tenants", "orders"));

        await server.AssertDecidedAsync("tenants", "orders", "north");
    }

    [Theory]
    [InlineData("relief")] // Its slot has the state "failover", and its branches are of the earlier timeline.
    [InlineData("busy")] // Its commit record is in a reserved batch, and empty batches follow.
    public async Task The_commit_record_in_a_postgresql_slot_is_found(string application)
    {
        await using StoredServer server = await StoredServer.StartAsync(StoredServer.PostgreSql);

        await server.RecoverAsync(2, ccr => server.Configure(ccr, application, "orders", "stock"));

        await server.AssertDecidedAsync(application, "orders", "stock");
        Assert.DoesNotContain(application, (await server.AskAsync("list", "--held")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task One_phase_postgresql_decides_for_the_prepared_branches()
    {
        await using StoredServer server = await StoredServer.StartAsync(StoredServer.PostgreSql);

        await server.RecoverAsync(4, ccr =>
            server.Configure(ccr, "hosted", "orders", "stock").AddOnePhasePostgreSql("cart", server.TextOf("cart")));

        await server.AssertDecidedAsync("hosted", "cart", "orders", "stock");
    }

    /// <summary>Ccr knows the file by its inode and birth time. Only an image of its file system keeps those.</summary>
    [Fact]
    [Needs("root")]
    public async Task The_sqlite_file_decides_for_the_prepared_branches()
    {
        await using StoredServer server = await StoredServer.StartAsync(StoredServer.PostgreSql);
        string cart = $"Data Source={server.PathOf("cart/cart.db")};Pooling=false";
        await server.MountAsync("loop", "cart.img", "cart");

        await server.RecoverAsync(4, ccr => server.Configure(ccr, "kiosk", "orders", "stock").AddSqlite("cart", cart));

        await server.AssertDecidedAsync("kiosk", "orders", "stock");
        await using SqliteConnection connection = new(cart);
        await connection.OpenAsync();
        await using SqliteCommand sales = new("SELECT group_concat(sale) FROM sales", connection);
        Assert.Equal("decided", await sales.ExecuteScalarAsync());
    }

    /// <summary>The stored order is a "forget" for the dead start of the slot. No later start may execute it.</summary>
    [Theory]
    [InlineData(StoredServer.PostgreSql)]
    [InlineData(StoredServer.MariaDb)]
    public async Task Damage_outlasts_the_order_of_a_dead_replica_and_a_new_order_clears_it(string engine)
    {
        await using StoredServer server = await StoredServer.StartAsync(engine);
        async Task<long> NumberAsync(string term) => long.Parse(
            (await server.ReadAsync($"SELECT {term} FROM {server.Prefix}slots WHERE node = 'audit-r1'"))[0],
            CultureInfo.InvariantCulture);
        async Task<JsonArray> HeldAsync() => JsonNode.Parse(
            (await server.AskAsync("list", "--held", "--slot", "audit-r1", "--json")).Output)!["actions"]!.AsArray();
        Assert.Single(await HeldAsync());
        long epoch = await NumberAsync("epoch");

        await using CcrRuntime ccr = await CcrRuntime.StartAsync(ccr =>
        {
            string stock = server.TextOf("stock");
            server.Configure(ccr, "audit", "orders");
            _ = server.IsPostgreSql ? ccr.AddPostgreSql("warehouse", stock) : ccr.AddMariaDb("warehouse", stock);
        });
        await Until.TrueAsync(async () => await NumberAsync("epoch") > epoch, "the slot is taken over", 120_000);

        // A replica looks for orders within two seconds, which is less than three heartbeats.
        long beats = await NumberAsync("beat - position");
        await Until.TrueAsync(async () => await NumberAsync("beat - position") > beats + 3, "heartbeats", 120_000);
        Assert.Single(await HeldAsync());

        (int code, string output) = await server.AskAsync("forget", "audit-r1:1.65536", "--yes", "--i-know");
        Assert.True(code == 0, output);
        Assert.Empty(await HeldAsync());
        Assert.NotEqual(await server.SalesAsync("audit", "orders"), await server.SalesAsync("audit", "stock"));
    }
}
