using Ccr.Artemis.Processes.Support;
using Ccr.Demo;
using Ccr.TestSupport;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>The primary's disk fails, and its machine stays up.</summary>
[Needs(DiskImage.Needs)]
[Trait("Category", "Long")]
public sealed class DiskFaultTests
{
    [Theory]
    [InlineData("dead")]
    [InlineData("full")]
    [InlineData("hanging")]
    public async Task A_primary_that_cannot_store_checkpoints_gives_way(string fault)
    {
        using Shopping shop = await Shopping.OpenAsync(probeSeconds: 1, image: ("tokyo", "ext4"));
        Cluster cluster = shop.Cluster;
        Assert.True(await cluster.Primary.ArtemisAsync("status", "--wait", "90s") == 0, cluster.Said);

        (fault switch { "dead" => shop.Disk!.Break, "full" => shop.Disk!.Fill, _ => (Action)Freeze })();

        await cluster.UntilAsync(() => Cluster.RoleOf(cluster.Backup) == PairingRole.Alone, "the backup takes over");
        await shop.GoesOnAsync();
        await shop.SettleAsync();

        void Freeze() => shop.Disk!.Freeze(true);
    }

    [Fact]
    public async Task Up_names_a_dead_disk()
    {
        await using Doored group = new();
        using DiskImage disk = new("ext4", Path.Combine(group.Work.Folder, "groups"));
        string[] up = ["up", "--group", "p", "--", "true"];
        Assert.Equal(0, await group.CcrctlAsync(up));
        disk.Break();

        Assert.Equal(1, await group.CcrctlAsync(up));

        Assert.Matches("Input/output error.*Repair the disk", group.Said);
    }

    /// <summary>Without a door each checkpoint is a transaction, which waits for this node's flushes too.</summary>
    [Fact]
    public async Task A_primary_does_not_blame_its_own_delay_on_the_backup()
    {
        using Work work = new();
        NamedFiles.SetRights(work.Folder, 0x1ED);
        DiskImage disk = new("ext4", Path.Combine(work.Folder, "tokyo"));
        using Cluster cluster = await Cluster.MakeAsync(work.Folder, TimeSpan.FromSeconds(2));
        using (disk)
        {
            (WorldMachine tokyo, WorldMachine kyoto) = (cluster.Primary, cluster.Witness);
            await Task.WhenAll(new[] { tokyo, cluster.Backup, kyoto }.Select(cluster.StartNodeAsync));
            _ = kyoto.CcrctlAsync("artemis", "witness", "--listen", $"{kyoto.Address}:7403");
            await cluster.KeepBackupAsync();
            _ = tokyo.ArtemisAsync(
                "run", "--backup", "osaka", "--witness", "kyoto", "--alone-after", "1s", "--every", "20ms", "--",
                "sleep", "600");
            await cluster.PairedAsync();
            Assert.True(await tokyo.ArtemisAsync("status", "--wait", "90s") == 0, cluster.Said);

            disk.Freeze(true);
            await kyoto.RunAsync("sleep 4");
            await tokyo.UnplugAsync();

            await cluster.UntilAsync(
                () => Cluster.RoleOf(cluster.Backup) == PairingRole.Alone
                    || cluster.Backup.Said.Contains("has continued alone", StringComparison.Ordinal),
                "the backup has asked the witness");
            Assert.Equal(PairingRole.Alone, Cluster.RoleOf(cluster.Backup));
        }
    }
}
