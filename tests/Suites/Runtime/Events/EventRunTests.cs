namespace Ccr.Runtime.Tests;

/// <summary>Real replicas under load go through ordinary events, mixed with kills. A seed draws the order.</summary>
[Collection(nameof(Servers))]
[Trait("Category", "Long")]
[Needs(CondaServers.PostgreSql)]
public sealed class EventRunTests(ITestOutputHelper output)
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(101, Evidence.Soak.IsOn ? 6 : 1)];

    [Fact]
    public Task A_short_series_of_events_needs_no_person() => RunAsync(
        seed: 1, replicas: 2, TimeSpan.FromMinutes(2),
        [
            OrdinaryEvent.Deployment, OrdinaryEvent.StoreSwitchover, OrdinaryEvent.StoreUpgrade,
            OrdinaryEvent.Maintenance, OrdinaryEvent.Clone,
        ]);

    [Theory]
    [MemberData(nameof(Seeds))]
    public Task After_each_event_all_branches_end_within_30_seconds(int seed) => RunAsync(
        seed, replicas: 3, TimeSpan.FromSeconds(30),
        [
            .. Enum.GetValues<OrdinaryEvent>(), OrdinaryEvent.Deployment, OrdinaryEvent.Deployment,
            OrdinaryEvent.StoreSwitchover, OrdinaryEvent.Restart, OrdinaryEvent.ScaleToZero,
        ]);

    private async Task RunAsync(int seed, int replicas, TimeSpan limit, OrdinaryEvent[] events)
    {
        Random random = TestSeed.Random(seed);
        random.Shuffle(events);
        await using PostgreSqlCluster orders = await PostgreSqlCluster.StartNewAsync();
        await using PostgreSqlCluster stock = await PostgreSqlCluster.StartNewAsync();
        await using Deployment shop = new(orders, stock, limit, output);
        await using EventRun run = new(shop, orders, stock, random, replicas);

        await run.RunAsync(events);

        Assert.True(shop.Caught > 0, "No replica was killed with a prepared branch.");
    }
}
