using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>A backup that has won at the witness has to go on: nobody else may.</summary>
[Trait("Category", "Long")]
public sealed class TakeOverTests
{
    [Fact]
    public async Task A_take_over_waits_for_a_manager_that_is_being_started_again()
    {
        using Shopping shop = await Shopping.OpenAsync();
        Cluster cluster = shop.Cluster;
        (WorldMachine lost, WorldMachine heir) = (cluster.Primary, cluster.Backup);

        await lost.UnplugAsync();
        await heir.SignalAsync("KILL", "manager.pid");
        await lost.PowerOffAsync();
        cluster.ChangePlaces();
        await cluster.UntilAsync(
            () => heir.Said.Contains("waits for the manager", StringComparison.Ordinal)
                || cluster.ServingOf(heir).IsCompleted,
            "the take-over misses its manager");
        Assert.False(cluster.ServingOf(heir).IsCompleted, cluster.Said);

        await cluster.StartManagerAsync(heir);
        await shop.GoesOnAsync();
        await shop.SettleAsync();
    }

    [Fact]
    public async Task An_address_of_IPv6_moves_to_the_backup_and_the_neighbours_are_told()
    {
        using Shopping shop = await Shopping.OpenAsync(isSix: true);
        Cluster cluster = shop.Cluster;

        // What the customers' machine knows of its neighbours never grows old: only being told changes it.
        await cluster.World.RunAsync("ip ntable change name ndisc_cache dev switch base_reachable 3600000");
        await cluster.World.RunAsync("ip ntable change name ndisc_cache dev switch delay_probe 3600000");
        await MachineLoss.OfPrimaryAsync(cluster, shop.Customers);

        await shop.GoesOnAsync();
        Assert.Contains("ConnectionResetError", shop.Customers.Unknown);
        await shop.SettleAsync();
    }
}
