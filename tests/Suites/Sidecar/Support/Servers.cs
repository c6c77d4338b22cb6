using Ccr.Databases.Testing;

namespace Ccr.Sidecar.Tests;

/// <summary>Two servers and a sidecar, shared by the tests of a class. Each database has the table "ledger".</summary>
public sealed class Servers : IAsyncLifetime
{
    private static readonly string[] Databases = ["orders", "stock", "accounts"];

    private Task<SidecarProcess>? _shop;

    /// <summary>The server of "orders".</summary>
    public PostgreSqlCluster First { get; private set; } = null!;

    /// <summary>The server of "stock" and "accounts".</summary>
    public PostgreSqlCluster Second { get; private set; } = null!;

    public PostgreSqlCluster ServerOf(string database) => database == "orders" ? First : Second;

    /// <summary>The setting that gives a sidecar this database.</summary>
    public string Setting(string database, string more = "") =>
        $"Ccr:Databases:{database}:Connection={ServerOf(database).TcpConnectionString(database, more)}";

    /// <summary>The sidecar with "orders" and "stock". It starts at the first call.</summary>
    public Task<SidecarProcess> ShopAsync() =>
        _shop ??= SidecarProcess.StartAsync("shop", Setting("orders"), Setting("stock"));

    /// <summary>
    /// A sidecar's first transaction connects and compiles code, which can take seconds on a busy machine. So a test
    /// whose work must come before a short timeout calls this first.
    /// </summary>
    public static async Task WarmUpAsync(SidecarProcess sidecar, string database = "orders")
    {
        using ProgramTransaction transaction = await ProgramTransaction.BeginAsync(sidecar);
        await transaction.ExecuteAsync(database, "SELECT 1");
        Assert.Equal("committed", (await transaction.SendAsync("commit")).State);
    }

    /// <summary>The committed rows of the ledger that begin with the prefix, in order.</summary>
    public async Task<string[]> IdsAsync(string database, string prefix = "") =>
        (await ServerOf(database).ScalarAsync(
            $"SELECT string_agg(id, ',' ORDER BY id) FROM ledger WHERE starts_with(id, '{prefix}')", database))
        .Split(',', StringSplitOptions.RemoveEmptyEntries);

    public async ValueTask InitializeAsync()
    {
        (First, Second) = (await PostgreSqlCluster.StartNewAsync(), await PostgreSqlCluster.StartNewAsync());
        foreach (string database in Databases)
        {
            await ServerOf(database).ExecuteAsync($"CREATE DATABASE {database}");
            await ServerOf(database).ExecuteAsync("CREATE TABLE ledger (id text PRIMARY KEY)", database);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_shop is { IsCompletedSuccessfully: true })
        {
            await (await _shop).DisposeAsync();
        }

        await First.DisposeAsync();
        await Second.DisposeAsync();
    }
}
