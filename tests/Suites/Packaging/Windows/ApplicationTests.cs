using System.Runtime.Versioning;
using Ccr.Databases.Testing;
using Ccr.Windows.Support;

namespace Ccr.Windows;

/// <summary>Applications of Windows, with two databases of a PostgreSQL on Linux.</summary>
[SupportedOSPlatform("linux")]
[Collection(nameof(Wine))]
[Trait("Category", "Long")]
public sealed class ApplicationTests(Wine wine) : IAsyncLifetime
{
    private const string App = "Ccr.WindowsApp", Prepared = "SELECT count(*) FROM pg_prepared_xacts";
    private static readonly string[] Databases = ["orders", "stock"];

    private PostgreSqlCluster _server = null!;

    private string Orders => _server.TcpConnectionString("orders");

    private string Stock => _server.TcpConnectionString("stock");

    public async ValueTask InitializeAsync()
    {
        _server = await PostgreSqlCluster.StartNewAsync();
        foreach (string database in Databases)
        {
            await _server.ExecuteAsync($"CREATE DATABASE {database}");
            await _server.ExecuteAsync("CREATE TABLE numbers (n int)", database);
        }
    }

    public async ValueTask DisposeAsync() => await _server.DisposeAsync();

    [Fact]
    public async Task An_embedded_manager_ends_scopes_and_finishes_its_decision_after_a_kill()
    {
        string[] shop = [App, "scopes", @"C:\shop", Orders, Stock];
        using Running killed = wine.Start(
            [.. shop, "1", "2", "-3", "-4", "5"], ("CCR_FAILPOINT", "after-force:log-commit@3"));
        await killed.EndsAsync(Wine.Killed);
        Assert.Equal("2", await _server.ScalarAsync(Prepared));

        await wine.RunAsync(shop);

        await BothHaveAsync("1,2,5");
    }

    [Fact]
    public async Task A_scope_goes_on_over_HTTP_on_another_node_whose_passwords_are_closed_to_others()
    {
        using WineNode osaka = new(wine, "osaka"), tokyo = new(wine, "tokyo", osaka.AsPeer);
        await osaka.StartAsync();
        await tokyo.StartAsync();
        using Running service = wine.Start([App, "serve", osaka.Data, Stock]);
        string url = (await service.SaysAsync("Now listening on")).Split(' ')[^1];

        await wine.RunAsync(App, "call", tokyo.Data, Orders, url);

        await BothHaveAsync("1,3");
        Assert.All( // what wine makes of a list; its administrators are the group
            [osaka.Data, osaka.Data + @"\databases.json"],
            path => Assert.False(File.GetUnixFileMode(wine.OnLinux(path)).HasFlag(UnixFileMode.OtherRead)));
    }

    private async Task BothHaveAsync(string numbers)
    {
        await Until.TrueAsync(async () => await _server.ScalarAsync(Prepared) == "0", "nothing is prepared");
        foreach (string database in Databases)
        {
            Assert.Equal(numbers, await _server.ScalarAsync(
                "SELECT string_agg(n::text, ',' ORDER BY n) FROM numbers", database));
        }
    }
}
