using Ccr.ApplicationSimulation.Services;
using Ccr.ApplicationSimulation.World;
using static Ccr.Simulation.Tests.ApplicationSeeds;

namespace Ccr.Simulation.Tests;

/// <summary>Applications that call each other over a simulated network.</summary>
public sealed class ServiceTests
{
    private static readonly string[] s_required =
    [
        "told Committed", "told RolledBack", "retry", "message delivered", "snapshot", "callback", "blackout",
        "orderly stop", "forwarded requests", "retried requests", "hedged requests", "rate limit",
        "handler with RunAsync", "handler without RunAsync", "log event 1109 BranchesRecovered",
        "empty retry budget", "switch of the balancer", "charge", "refund", "local handler",
        "statements for branches that a caller decides in its store",
        "statements for branches that a caller decides outside its store",
        .. Enum.GetValues<ServiceScenario>().Select(scenario => $"scenario {scenario}"),
        .. Enum.GetValues<Handling>().Select(handling => $"handler {handling}"),
        .. Enum.GetValues<HttpFault>().Except([HttpFault.None]).Select(fault => $"HTTP fault {fault}"),
        .. Enum.GetValues<ConnectionFault>().Select(fault => $"connection fault {fault}"),
    ];

    [Fact]
    [Trait("Category", "Integration")]
    public async Task A_few_seeds_hold() => Assert.Contains(
        await HoldAsync(1, 4, jobs: 1, hasServices: true), one => one.Counts.ContainsKey("forwarded requests"));

    [Fact]
    [Trait("Category", "Long")]
    public async Task A_seed_runs_the_same_way_after_other_seeds()
    {
        SeedResult[][] runs = await Task.WhenAll(
            HoldAsync(5, 12, jobs: 1, hasServices: true), HoldAsync(7, 12, jobs: 1, hasServices: true));

        Assert.Equal(runs[0][2..].Select(one => one.Hash), runs[1].Select(one => one.Hash));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task Eighty_seeds_hold_and_reach_every_kind_of_event() =>
        Assert.Empty(s_required.Except(await EventsAsync(13, 93, hasServices: true)));
}
