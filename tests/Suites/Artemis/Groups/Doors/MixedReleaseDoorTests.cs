using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>Behind a door, one node has the last release, or a checkpoint has an old jacket.</summary>
[Collection(nameof(Release))]
[Trait("Category", "Long")]
public sealed class MixedReleaseDoorTests
{
    [Fact]
    public Task An_old_backup_takes_over() => FailOverAsync(cluster => cluster.Backup);

    [Fact]
    public Task A_new_backup_takes_over_a_program_with_the_old_jacket() => FailOverAsync(cluster => cluster.Primary);

    [Fact]
    public async Task SQLite_with_the_old_jacket_is_not_protected()
    {
        using Work work = new();
        using Cluster cluster = await StartAsync(
            work, "/usr/bin/python3", "-c",
            "import signal, sqlite3; db = sqlite3.connect('shop.db'); db.execute('create table t(a)'); "
            + "open('../ready', 'w').close(); signal.pause()");
        WorldMachine primary = cluster.Primary;
        await cluster.UntilAsync(() => File.Exists(Path.Combine(primary.Disk, "ready")), "the database is open");
        await cluster.PairedAsync();
        Assert.Equal(0, await primary.ArtemisAsync("stop"));
        await cluster.ServingOf(primary).WaitAsync(Doored.Patience);

        primary.Ccrctl = cluster.Backup.Ccrctl;
        _ = primary.ArtemisAsync("restart");

        await ReportsAsync(cluster, primary, "SQLite could lose writes");
    }

    private static async Task<Cluster> StartAsync(Work work, params string[] command)
    {
        Release release = await Release.OfAsync(Release.Third);
        NamedFiles.SetRights(work.Folder, 0x1ED);
        Cluster cluster = await Cluster.MakeAsync(work.Folder, TimeSpan.FromMinutes(1));
        cluster.Primary.Ccrctl = release.CommandOf("ccrctl");
        await cluster.StartAsync(["--", .. command]);
        return cluster;
    }

    private static Task ReportsAsync(Cluster cluster, WorldMachine machine, string problem) => cluster.UntilAsync(
        () => File.Exists(machine.Group.StatusFile)
            && GroupStatus.Parse(File.ReadAllBytes(machine.Group.StatusFile)) is { } status
            && status.Why.Contains(problem, StringComparison.Ordinal),
        $"the status says '{problem}'");

    private static async Task FailOverAsync(Func<Cluster, WorldMachine> old)
    {
        Release release = await Release.OfAsync(Release.Last);
        using Shopping shop = await Shopping.OpenAsync(prepare: made =>
        {
            old(made).Ccrctl = release.CommandOf("ccrctl");
            return Task.CompletedTask;
        });
        Cluster cluster = shop.Cluster;
        await ServeAsync(shop);
        await cluster.PairedAsync();

        await MachineLoss.OfPrimaryAsync(cluster, shop.Customers);

        await ServeAsync(shop);
        await shop.SettleAsync();
    }

    private static Task ServeAsync(Shopping shop)
    {
        int enough = shop.Customers.Answered + 50;
        return shop.Cluster.UntilAsync(() => shop.Customers.Answered > enough, "the shop responds");
    }
}
