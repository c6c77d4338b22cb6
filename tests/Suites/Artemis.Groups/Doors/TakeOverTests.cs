using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>A backup that has won at the witness has to go on: nobody else may.</summary>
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
}
