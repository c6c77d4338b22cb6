namespace Ccr.Http.Tests;

/// <summary>The usual deadlocks between a caller and its service (SEM-12). The long tier has other shapes.</summary>
[Trait("Category", "Integration")]
public sealed class ServiceDeadlockTests(World world, ITestOutputHelper output) : CycleTest(world, output)
{
    [Fact]
    public async Task A_cycle_through_the_callers_database_and_a_service_loses_its_youngest_transaction()
    {
        App depot = await DeployAsync("depot"), shop = await DeployAsync("shop", [depot], replicas: 2);
        Step local = Lock(), remote = Call(depot, Lock());

        // The first victim waits in the service, and the second one in the caller.
        Assert.Equal((int[])[1, 2], await CollideAsync((shop[0], remote, local), (shop[1], local, remote)));
        Assert.Equal((int[])[1, 2], await CollideAsync((shop[0], local, remote), (shop[1], remote, local)));

        Assert.Equal((4, 4), (await CounterAsync(shop), await CounterAsync(depot)));
        Assert.Collection(
            Victims,
            error => Assert.Matches(@"^Deadlock across services: (\S+) waits in \S+ at depot-r1 for (\S+); \2 waits in "
                + @"\S+ at shop-r\d for \1\. \1 is the victim", error),
            error => Assert.Matches(@"^Deadlock across services: \S+ waits in \S+ at shop-r\d for ", error));
    }

    [Fact]
    public async Task Pools_that_are_filled_in_two_orders_have_no_victim()
    {
        App depot = await DeployAsync("depot", pool: 2), shop = await DeployAsync("shop", [depot], pool: 2);
        Step local = Insert(), remote = Call(depot, Insert());

        int[] attempts = await CollideAsync(
            (shop[0], local, remote), (shop[0], local, remote), (shop[0], remote, local), (shop[0], remote, local));

        Assert.Equal([1, 1, 1, 1], attempts);
        await ExpectAsync(1, 4, 4);
    }
}
