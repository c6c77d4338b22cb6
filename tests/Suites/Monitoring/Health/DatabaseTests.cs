namespace Ccr.Health.Tests;

/// <summary>A node's database is down, or accepts connections and never answers.</summary>
[Trait("Category", "Long")]
[Needs("postgres")]
public sealed class DatabaseTests(ITestOutputHelper output) : HealthTest(output)
{
    [Fact]
    public async Task A_database_that_does_not_answer_is_never_reported_as_empty()
    {
        await using PostgreSqlCluster server = await PostgreSqlCluster.StartNewAsync();
        Running node = await StartNodeAsync(
            "tokyo", null, "CCR_CCR__DATABASES__orders__KIND=postgresql",
            $"CCR_CCR__DATABASES__orders__CONNECTION={server.TcpConnectionString()}Password=hunter2");
        await node.PrintsAsync("orders\t.*\tanswers", "databases");
        Views views = await WatchNodeAsync(node);
        await views.HealthyAsync();

        await server.StopAsync();
        await views.ShowAsync("Degraded", "database-unreachable"); // the application does not use it
        Assert.DoesNotMatch("hunter2|\"prepared\"", await node.CcrctlAsync(2, "check", "--json"));
        Assert.DoesNotContain("No branch is prepared", await node.CcrctlAsync(3, "orphans"));
        Assert.Contains("not scanned", await node.CcrctlAsync(3, "databases", "scan"));
        Assert.Matches("orders\t.*\tdoes not answer", await node.CcrctlAsync(0, "databases"));
        Assert.Matches("orders\t.*\tdoes not answer", await node.CcrctlAsync(0, "status"));
        await node.LogsAsync(@"\[1108\] The database orders does not answer");
        Assert.DoesNotMatch("--gone|Database decisions", node.Output);
        await server.StartAsync();
        await views.HealthyAsync();

        server.Pause();
        try
        {
            await views.ShowAsync("Degraded", "database-unreachable");
        }
        finally
        {
            server.Continue();
        }

        await views.HealthyAsync();
        Assert.Contains("No branch is prepared", await node.CcrctlAsync(0, "orphans"));
    }
}
