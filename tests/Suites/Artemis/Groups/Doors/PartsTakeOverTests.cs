using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>A shop in two parts behind a door, with a backup and a witness: each of their machines is lost.</summary>
[Trait("Category", "Long")]
public sealed class PartsTakeOverTests
{
    [Fact]
    public async Task The_whole_group_goes_on_at_the_backup_whichever_machine_is_lost()
    {
        using Shopping shop = await Shopping.OpenAsync(hasPart: true);
        Cluster cluster = shop.Cluster;
        Assert.Equal(1, await cluster.Witness.ArtemisAsync("join", "--at", cluster.Primary.Name, "--", "true"));
        Assert.Contains("kyoto is the witness of the group", cluster.Witness.Said, StringComparison.Ordinal);

        // Home and part go on alone, and both bring the backup up to date when it is back.
        await cluster.Backup.PowerOffAsync();
        await cluster.UntilAsync(() => Cluster.RoleOf(cluster.Primary) == PairingRole.Alone, "the home is alone");
        await shop.GoesOnAsync();
        await MachineLoss.RepairAsync(cluster);
        Assert.Equal(["198.18.0.2"], GroupReport.Read(cluster.Backup.Group).Parts);

        // The home must not take the part's silence for the backup's: only the backup has all that it takes.
        await cluster.Part!.UnplugAsync();
        await cluster.Part.PowerOffAsync();
        cluster.ChangePlaces();
        await cluster.UntilAsync(() => Cluster.RoleOf(cluster.Primary) == PairingRole.Alone, "the backup has won");
        await shop.GoesOnAsync();
        Assert.Equal(137, await cluster.ServingOf(cluster.Backup).WaitAsync(Doored.Patience));

        // Both parts are on one machine now, and have a backup again.
        await cluster.KeepBackupAsync();
        await cluster.PairedAsync();
        await MachineLoss.OfPrimaryAsync(cluster, shop.Customers);
        await shop.GoesOnAsync();

        // There they are killed and restarted together, as any group is.
        await cluster.Primary.SignalAsync("KILL", $"groups/{WorldMachine.GroupName}/member");
        await cluster.ServingOf(cluster.Primary).WaitAsync(Doored.Patience);
        cluster.Restart();
        await shop.GoesOnAsync();
        await shop.SettleAsync();
    }
}
