using System.Net;

namespace Ccr.Health.Tests;

/// <summary>A coordinator dies after its decision, and the operator guesses wrongly.</summary>
[Trait("Category", "Long")]
public sealed class InDoubtTests(ITestOutputHelper output) : HealthTest(output)
{
    [Fact]
    public async Task A_lost_peer_a_transaction_in_doubt_and_its_damage_come_and_go()
    {
        Running osaka = await StartNodeAsync("osaka");
        Running tokyo = await StartNodeAsync("tokyo", "osaka", "CCR_FAILPOINT=after-force:log-commit");
        Views views = await WatchNodeAsync(osaka);
        await tokyo.PrintsAsync("\"incarnation\"", "locate", "osaka.files", "--json");
        await views.HealthyAsync();

        using CancellationTokenSource interrupt = new();
        Task run = tokyo.TryAsync(["run", "tokyo.files:a write 1", "osaka.files:b write 1"], interrupt.Token);
        await tokyo.Process.Exited.WaitAsync(Running.Limit);
        await interrupt.CancelAsync();
        await run;

        string check = await views.ShowAsync("Degraded", "in-doubt", "peer-unreachable");
        string action = (await osaka.PrintsAsync("tokyo:[0-9.]+", "list", "--held")).Value;
        Assert.Matches($"{action} .* waits for the decision of tokyo", check);
        Assert.Contains($"--data {osaka.Data} list --held", check);
        Assert.Equal(HttpStatusCode.OK, await osaka.ProbeAsync("/readyz"));
        Assert.Contains("is in doubt", await osaka.CcrctlAsync(1, "peer", "retire", "tokyo"));
        Assert.Contains("not safe", await osaka.CcrctlAsync(1, "drain", "--timeout", "1ms"));
        await views.ShowAsync("Unhealthy", "in-doubt", "peer-unreachable", "draining");
        await osaka.CcrctlAsync(0, "drain", "--cancel");

        await osaka.CcrctlAsync(0, ["resolve", action, "--rollback", .. Confirmed]);
        await osaka.CcrctlAsync(0, "peer", "retire", "tokyo");
        await views.HealthyAsync();

        await osaka.CcrctlAsync(0, ["node", "reset", "tokyo", .. Confirmed]);
        await StartNodeAsync("tokyo", "osaka");
        Assert.StartsWith("CRITICAL osaka", await views.ShowAsync("Degraded", "heuristic-damage"));
        await osaka.CcrctlAsync(0, ["forget", action, .. Confirmed]);
        await views.HealthyAsync();
    }
}
