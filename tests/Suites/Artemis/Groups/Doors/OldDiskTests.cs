using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>A node's disk is put back to a snapshot, as after a bad upgrade.</summary>
[Trait("Category", "Long")]
public sealed class OldDiskTests
{
    [Fact]
    public async Task A_backup_that_is_known_to_be_behind_waits_for_an_operator()
    {
        using Shopping shop = await Shopping.OpenAsync(aloneAfter: "5min", every: "1s");
        Cluster cluster = shop.Cluster;
        (WorldMachine tokyo, WorldMachine osaka) = (cluster.Primary, cluster.Backup);
        await TakeSnapshotAsync(shop, osaka);
        await StallCheckpointsAsync(cluster, tokyo);
        await LoseAsync(osaka);
        await PutBackAsync(cluster, osaka);
        await cluster.KeepBackupAsync();

        await cluster.UntilAsync(() => osaka.Problems().Contains(StatusProblem.Behind), "it is reported");
        await LoseAsync(tokyo);

        await cluster.UntilAsync(
            () => osaka.Said.Contains("cannot be taken over: This node has only", StringComparison.Ordinal),
            "the backup says what would be lost");
        Assert.Equal(PairingRole.Backup, Cluster.RoleOf(osaka));
        await osaka.SignalAsync("TERM", "ccrctl.pid");
        await cluster.ServingOf(osaka).WaitAsync(Doored.Patience);
        _ = osaka.ArtemisAsync("restart");
        await osaka.AwaitAsync("groups/shop/member", "there");
    }

    [Fact]
    public async Task A_primary_that_is_behind_lets_the_backup_resume_the_program()
    {
        using Shopping shop = await Shopping.OpenAsync(probeSeconds: 1);
        Cluster cluster = shop.Cluster;
        (WorldMachine tokyo, WorldMachine osaka) = (cluster.Primary, cluster.Backup);
        await TakeSnapshotAsync(shop, tokyo);
        await Task.WhenAll(LoseAsync(tokyo), LoseAsync(osaka));
        await osaka.PowerOnAsync();
        await Task.WhenAll(cluster.StartNodeAsync(osaka), PutBackAsync(cluster, tokyo));
        await cluster.KeepBackupAsync();

        cluster.Restart();

        await shop.GoesOnAsync();
        await shop.SettleAsync();
        Assert.Equal(1, await cluster.ServingOf(tokyo).WaitAsync(Doored.Patience));
    }

    /// <summary>The group's directory is copied while its server stands still. More orders follow.</summary>
    private static async Task TakeSnapshotAsync(Shopping shop, WorldMachine machine)
    {
        await machine.SignalAsync("STOP", "ccrctl.pid");
        await machine.AwaitAsync("ccrctl.pid", "stopped");
        await machine.RunAsync(
            $"cd {machine.Mounted}/groups && mkdir ../snapshot && cp -a shop/{{journal,segments,pairing}} ../snapshot "
            + "&& { [ ! -e shop/commit-log ] || cp shop/commit-log ../snapshot; }");
        await machine.SignalAsync("CONT", "ccrctl.pid");
        await shop.GoesOnAsync();
        await shop.GoesOnAsync();
    }

    /// <summary>
    /// Afterwards no checkpoint can repair the backup, and none is on its way there. One that failed on its way would
    /// make the primary continue alone at once. The next periodic checkpoint waits for the stopped door.
    /// </summary>
    private static async Task StallCheckpointsAsync(Cluster cluster, WorldMachine primary)
    {
        await primary.SignalAsync("STOP", "groups/shop/door");
        await cluster.UntilAsync(() => primary.Problems().Contains(StatusProblem.Checkpoints), "checkpoints stall");
        await primary.SignalAsync("STOP", "groups/shop/member");
    }

    private static async Task LoseAsync(WorldMachine machine)
    {
        await machine.UnplugAsync();
        await machine.PowerOffAsync();
    }

    private static async Task PutBackAsync(Cluster cluster, WorldMachine machine)
    {
        await machine.PowerOnAsync();
        await machine.RunAsync($"cd {machine.Mounted}/groups/shop && rm -r segments && cp -a ../../snapshot/* .");
        await cluster.StartNodeAsync(machine);
    }
}
