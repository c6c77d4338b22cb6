using System.Net;

namespace Ccr.Health.Tests;

/// <summary>One of three nodes is drained, switched off and retired.</summary>
[Trait("Category", "Long")]
public sealed class RetirementTests(ITestOutputHelper output) : HealthTest(output)
{
    [Fact]
    public async Task A_retired_node_stays_forgotten_although_it_is_configured_announced_and_started_again()
    {
        Running osaka = await StartNodeAsync("osaka");
        Running tokyo = await StartNodeAsync("tokyo", "osaka");
        await StartNodeAsync("kyoto", "osaka");
        string version = (await osaka.PrintsAsync(@"version (\S+)", "status")).Groups[1].Value;
        await tokyo.PrintsAsync($"kyoto\t.*\tconnected\t{version}\nosaka\t.*\tconnected\t{version}\n", "status");
        await tokyo.PrintsAsync("\"incarnation\"", "locate", "osaka.files", "--json");
        Assert.Contains("is connected", await tokyo.CcrctlAsync(1, "peer", "retire", "osaka"));
        Assert.Contains("never met", await tokyo.CcrctlAsync(1, "peer", "retire", "nara"));

        Assert.Contains("\"safe\": true", await osaka.CcrctlAsync(0, "drain", "--json"));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await osaka.ProbeAsync("/readyz"));
        Assert.Equal(HttpStatusCode.OK, await osaka.ProbeAsync("/healthz"));
        Assert.Contains("is drained", await osaka.CcrctlAsync(1, "run", "--retries", "0", "osaka.files:a write 1"));
        Assert.Contains("is drained", await tokyo.CcrctlAsync(1, "run", "--retries", "0", "osaka.files:a write 1"));
        await osaka.StopAsync();
        Assert.StartsWith("UNKNOWN osaka: check-failed", await osaka.CcrctlAsync(3, "check"));
        await tokyo.PrintsAsync("^WARNING tokyo: peer-unreachable", "check");

        await tokyo.CcrctlAsync(0, "peer", "retire", "osaka");
        await tokyo.KillAsync();
        tokyo = await StartNodeAsync("tokyo", "osaka");
        osaka = await StartNodeAsync("osaka");
        await osaka.PrintsAsync("osaka was retired at tokyo", "check");
        await tokyo.PrintsAsync("kyoto\t.*\tconnected", "status");
        Assert.DoesNotContain("osaka", await tokyo.CcrctlAsync(0, "status"));
        await tokyo.PrintsAsync("^OK tokyo: no problems\n$", "check");
    }
}
