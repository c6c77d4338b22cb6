namespace Ccr.Health.Tests;

/// <summary>ccrctl finds and drains an application, whose manager has not yet heard of its open transaction.</summary>
[Needs("postgres")]
[Trait("Category", "Integration")]
public sealed class DrainTests(ITestOutputHelper output) : HealthTest(output)
{
    [Fact]
    public Task A_drain_waits_for_a_transaction_of_an_embedded_manager() =>
        DrainAsync("shop-1", $"Ccr:LogFolder={PathOf("share/ccr/shop")}", "Ccr:DatabasesDecide=false");

    [Fact]
    [Trait("Category", "Long")]
    public Task A_drain_waits_for_a_transaction_of_a_replica() => DrainAsync("shop-r1", "Ccr:LogDatabase=orders");

    private async Task DrainAsync(string node, params string[] settings)
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        string[] orders = await DatabaseAsync(server, "orders"), stock = await DatabaseAsync(server, "stock");
        Running shop = await StartApplicationAsync(["Ccr:Application=shop", .. settings, .. orders, .. stock]);
        await Running.WaitAsync(async () => await shop.GetAsync("/write?row=1") == "committed", () => "a commit");
        Task<string> open = shop.GetAsync("/write?row=2&hold=true");
        await shop.GetAsync("/holding");

        string waiting = await CcrctlProcessAsync(1, ["drain", "--timeout", "1ms"]);
        Assert.Contains($"using --data {shop.Data} ({node})", waiting);
        Assert.Contains("open in applications: 1.", waiting);
        Assert.StartsWith($"transient: Node {node} is drained", await shop.GetAsync("/write?row=3"));
        await WatchApplication(shop).ShowAsync("Unhealthy", "draining");

        await shop.GetAsync("/release");
        Assert.Equal("committed", await open);
        Assert.Contains("It is safe", await CcrctlProcessAsync(0, ["--data", PathOf("share/ccr/shop"), "drain"]));

        await shop.CcrctlAsync(0, "drain", "--cancel");
        await WatchApplication(shop).HealthyAsync();
        Assert.Equal("committed", await shop.GetAsync("/write?row=4"));
        Assert.Equal("{1,2,4}", await server.ScalarAsync("SELECT array_agg(id ORDER BY id)::text FROM t", "stock"));
    }
}
