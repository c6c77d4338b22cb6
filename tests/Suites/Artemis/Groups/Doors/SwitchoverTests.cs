using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>Switchovers between 'run' and 'backup', in the setups that the systemd tests do not have.</summary>
[Trait("Category", "Long")]
public sealed class SwitchoverTests
{
    [Fact]
    public async Task A_group_on_two_nodes_is_switched_over_as_a_whole()
    {
        using Shopping shop = await Shopping.OpenAsync(hasPart: true);

        await SwitchOverAsync(shop.Cluster, shop.Cluster.ServingOf(shop.Cluster.Primary));

        await shop.GoesOnAsync();
        await shop.SettleAsync();
    }

    [Fact]
    public async Task Without_a_witness_nothing_is_fenced_and_the_former_primary_cannot_restart()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("ccr-w");
        try
        {
            NamedFiles.SetRights(directory.FullName, 0x1ED);
            using Cluster cluster = await Cluster.MakeAsync(directory.FullName, TimeSpan.Zero);
            (WorldMachine tokyo, WorldMachine osaka) = (cluster.Primary, cluster.Backup);
            await Task.WhenAll(cluster.StartNodeAsync(tokyo), cluster.StartNodeAsync(osaka));
            _ = osaka.ArtemisAsync(
                "backup", "--listen", $"{osaka.Address}:7403", "--take-over", "10min", "--fence", "touch fenced",
                "--on-take-over", "touch promoted", "--primary", "tokyo");
            Task<int> running = tokyo.ArtemisAsync("run", "--backup", "osaka", "--every", "1s", "--", "sleep", "600");

            await SwitchOverAsync(cluster, running);

            await osaka.AwaitAsync($"groups/{WorldMachine.GroupName}/member", "there");
            Assert.Equal(["promoted"], Directory.GetFiles(osaka.Disk + "/work").Select(Path.GetFileName));
            Assert.Equal(1, await tokyo.ArtemisAsync("restart").WaitAsync(Doored.Patience));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task A_cache_that_is_too_large_to_be_replicated_is_left_behind_only_on_request()
    {
        using Processes.Support.Work work = new();
        NamedFiles.SetRights(work.Folder, 0x1ED);
        using Cluster cluster = await Cluster.MakeAsync(work.Folder, TimeSpan.FromSeconds(10));
        await cluster.StartAsync("--every", "200ms", "--", "sh", "-c", "truncate -s 300M cache; exec sleep 600");
        WorldMachine tokyo = cluster.Primary;
        await cluster.UntilAsync(
            () => tokyo.Problems().SequenceEqual([StatusProblem.UncoveredFiles]), "the cache is the only problem");

        Assert.True(await tokyo.ArtemisAsync("switchover") == 1, cluster.Said);
        Assert.Matches("keeps running here.*cache.*--accept-loss", tokyo.Said);

        Assert.True(await tokyo.ArtemisAsync("switchover", "--accept-loss") == 0, cluster.Said);
    }

    private static async Task SwitchOverAsync(Cluster cluster, Task<int> running)
    {
        Assert.True(await cluster.Primary.ArtemisAsync("status", "--wait", "90s") == 0, cluster.Said);
        Assert.True(await cluster.Primary.ArtemisAsync("switchover") == 0, cluster.Said);
        Assert.Equal(0, await running.WaitAsync(Doored.Patience));
    }
}
