using Ccr.Databases.Testing;

namespace Ccr.Http.Tests;

/// <summary>Deadlocks of connection pools across services (SEM-12).</summary>
[Trait("Category", "Long")]
public sealed class PoolCycleTests(World world, ITestOutputHelper output) : CycleTest(world, output)
{
    [Fact]
    public async Task The_pools_of_two_services_have_no_victim()
    {
        App bank = await DeployAsync("bank", pool: 1), depot = await DeployAsync("depot", [bank], pool: 1);
        App shop = await DeployAsync("shop", [depot]);
        Step near = Call(depot, Insert()), far = Call(depot, Call(bank, Insert()));

        Assert.Equal((int[])[1, 1], await CollideAsync((shop[0], near, far), (shop[0], far, near)));

        Assert.Equal((2, 2), (await CountAsync(depot.Database, 1), await CountAsync(bank.Database, 1)));
    }

    [Fact]
    public async Task A_cycle_of_a_lock_and_a_pool_has_no_victim()
    {
        App depot = await DeployAsync("depot", pool: 2), shop = await DeployAsync("shop", [depot], replicas: 2);
        Step remote = Call(depot, Insert());

        int[] attempts =
            await CollideAsync((shop[0], Lock(), remote), (shop[0], remote, Lock()), (shop[1], remote, Lock()));

        Assert.Equal([1, 1, 1], attempts);
        Assert.Equal((3, 3), (await CounterAsync(shop), await CountAsync(Depot, 1)));
    }

    [Fact]
    public async Task A_full_pool_gets_no_extra_connection_while_one_of_its_holders_works()
    {
        App depot = await DeployAsync("depot", pool: 2), shop = await DeployAsync("shop", [depot], pool: 1);
        Step local = Insert(), remote = Call(depot, Insert());
        int admitted = 0, admittedEarly = -1;
        Step note = _ => Task.FromResult(Interlocked.Increment(ref admitted));
        Step slow = async _ =>
        {
            await Task.Delay(TimeSpan.FromSeconds(4));
            admittedEarly = Volatile.Read(ref admitted);
        };

        int[] attempts = await CollideAsync(
            (shop[0], local, Both(remote, note)), (shop[0], remote, Both(local, note)), (shop[0], remote, slow));

        Assert.Equal([1, 1, 1], attempts);
        Assert.Equal(0, admittedEarly);
    }

    [Fact]
    public async Task A_burst_in_two_orders_commits_on_replicas_with_small_pools()
    {
        const int Orders = 80;
        App depot = await DeployAsync("depot", replicas: 2, pool: 3);
        App shop = await DeployAsync("shop", [depot], replicas: 2, pool: 3);
        Step local = Insert(), remote = Call(depot, Insert());
        int attempts = 0, holders = 0;
        await CollideAsync((shop[0], local, remote), (shop[1], local, remote)); // makes the links

        await Task.WhenAll(Enumerable.Range(0, Orders).Select(n => CcrOf(shop[n % 2]).RunAsync(async _ =>
        {
            Interlocked.Increment(ref attempts);
            await (n % 4 < 2 ? local : remote)(shop[n % 2]);
            Interlocked.Increment(ref holders);
            await Until.TrueAsync(() => Volatile.Read(ref holders) >= 12, "all four pools are full");
            await (n % 4 < 2 ? remote : local)(shop[n % 2]);
        })));

        Assert.Equal(Orders, attempts);
        await ExpectAsync(1, Orders + 2, Orders + 2);
    }
}
