namespace Ccr.Health.Tests;

/// <summary>The only replica of an application dies. Another application may share its MariaDB.</summary>
[Trait("Category", "Long")]
[Needs("postgres mariadbd")]
public sealed class ReplicaTests(ITestOutputHelper output) : HealthTest(output)
{
    [Fact]
    public async Task After_a_kill_of_the_only_replica_the_takeover_is_pending_until_one_starts()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        string[] settings =
            ["Ccr:Application=shop", "Ccr:LogDatabase=orders", .. await DatabaseAsync(server, "orders")];
        string store = $"CCR_STORE={server.ConnectionString("orders")}";
        Running shop = await StartApplicationAsync(settings);
        await WatchApplication(shop).HealthyAsync();

        await shop.KillAsync();

        string report = await CcrctlProcessAsync(1, ["check"], store);
        Assert.StartsWith("WARNING orders: takeover-pending\n", report);
        Assert.Contains("start one, and it recovers the slot", report);
        await WatchApplication(await StartApplicationAsync(settings)).HealthyAsync();
        Assert.StartsWith("OK orders", await CcrctlProcessAsync(0, ["check"], store));
    }

    [Fact]
    public async Task The_branches_of_a_lost_replica_show_in_the_store_and_at_its_neighbour()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        await using MariaDbInstance maria = await MariaDbInstance.StartNewAsync();
        await maria.ExecuteAsync("CREATE TABLE t (id int)");
        string[] both =
        [
            "Ccr:LogDatabase=orders", "Ccr:DatabasesDecide=false", .. await DatabaseAsync(server, "orders"),
            "Ccr:Databases:stock:Kind=mariadb", $"ConnectionStrings:stock={maria.TcpConnectionString()}",
        ];
        string store = $"CCR_STORE={server.ConnectionString("orders")}";
        string stock = $"ConnectionStrings__stock=mysql://root@127.0.0.1:{maria.Port}/test";
        Running shop =
            await StartApplicationAsync(["Ccr:Application=shop", .. both], "CCR_FAILPOINT=after-force:log-commit");
        Running depot = await StartApplicationAsync(["Ccr:Application=depot", .. both]);
        Views views = WatchApplication(depot);
        await views.HealthyAsync();
        Assert.Matches("(?s)Several managers.*shop-r1", await CcrctlProcessAsync(2, ["list"]));
        Assert.Contains("node shop-r1", await CcrctlProcessAsync(0, ["--data", PathOf("share/ccr/shop"), "status"]));

        await Assert.ThrowsAsync<HttpRequestException>(() => shop.GetAsync("/write?row=1"));
        await views.ShowAsync("Degraded", "orphaned-branches");
        await depot.PrintsAsync("orphaned-branches stock", "check");
        Running check = Start("ccrctl", ["check"], store, stock);
        await check.Process.Exited.WaitAsync(Running.Limit);
        Assert.InRange(check.Process.ExitCode, 1, 2);
        Assert.All(
            (string[])["orphaned-branches orders", "orphaned-branches stock", "takeover-pending shop-r1"],
            problem => Assert.Contains(problem, check.Output));
        Assert.Contains("No replica runs for shop", check.Output);

        shop = await StartApplicationAsync(["Ccr:Application=shop", .. both]);
        await views.HealthyAsync();
        await server.StopAsync();
        await views.ShowAsync("Unhealthy", "store-unreachable", "database-unreachable");
        Assert.StartsWith("UNKNOWN", await CcrctlProcessAsync(3, ["check"], store, stock));
        await server.StartAsync();
        await views.HealthyAsync();

        await WatchApplication(shop).HealthyAsync();
        await Task.WhenAll(shop.StopAsync(), depot.StopAsync());
        Assert.StartsWith("OK orders", await CcrctlProcessAsync(0, ["check"], store, stock));
        Assert.Contains("stock was not scanned", await CcrctlProcessAsync(3, ["check"], store));
    }
}
