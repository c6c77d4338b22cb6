using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>Behind a door, one node has a release. The third one has no direct commits.</summary>
[Collection(nameof(Release))]
[Trait("Category", "Long")]
public sealed class MixedReleaseDoorTests
{
    [Theory]
    [InlineData(Release.Third)]
    [InlineData(Release.Last)]
    public Task An_old_backup_gets_transactions_and_takes_over(string commit) =>
        FailOverAsync(commit, cluster => cluster.Backup);

    [Theory]
    [InlineData(Release.Third)]
    [InlineData(Release.Last)]
    public Task A_new_backup_takes_over_a_program_with_the_old_jacket(string commit) =>
        FailOverAsync(commit, cluster => cluster.Primary);

    /// <summary>The old release would ignore the commit log, and resume from before released responses.</summary>
    [Fact]
    public async Task The_old_release_rejects_a_backup_that_was_killed_during_direct_commits()
    {
        Release release = await Release.OfAsync(Release.Third);
        using Shopping shop = await Shopping.OpenAsync();
        WorldMachine backup = shop.Cluster.Backup;
        await shop.Cluster.UntilAsync(() => backup.Group.ReadState().Agreement is not null, "the backup has agreed");
        await backup.SignalAsync("KILL", "ccrctl.pid");
        await shop.Cluster.ServingOf(backup).WaitAsync(Doored.Patience);

        backup.Ccrctl = release.CommandOf("ccrctl");

        Assert.NotEqual(0, await backup.ArtemisAsync("restart", "--alone").WaitAsync(Doored.Patience));
        Assert.Contains("Use a newer one", backup.Said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_old_backup_does_not_protect_a_Go_program()
    {
        using Work work = new();
        using Cluster cluster =
            await StartAsync(work, made => made.Backup, await GoPrograms.OrdersAsync(GoPrograms.Debian));

        await ReportsAsync(cluster, cluster.Primary, "cannot resume Go or static programs");
    }

    [Fact]
    public async Task SQLite_with_the_old_jacket_is_not_protected()
    {
        using Work work = new();
        using Cluster cluster = await StartAsync(
            work, made => made.Primary, "/usr/bin/python3", "-c",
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

    private static async Task<Cluster> StartAsync(Work work, Func<Cluster, WorldMachine> old, params string[] command)
    {
        Release release = await Release.OfAsync(Release.Third);
        NamedFiles.SetRights(work.Folder, 0x1ED);
        Cluster cluster = await Cluster.MakeAsync(work.Folder, TimeSpan.FromMinutes(1));
        old(cluster).Ccrctl = release.CommandOf("ccrctl");
        await cluster.StartAsync(["--", .. command]);
        return cluster;
    }

    private static Task ReportsAsync(Cluster cluster, WorldMachine machine, string problem) => cluster.UntilAsync(
        () => File.Exists(machine.Group.StatusFile)
            && GroupStatus.Parse(File.ReadAllBytes(machine.Group.StatusFile)) is { } status
            && status.Why.Contains(problem, StringComparison.Ordinal),
        $"the status says '{problem}'");

    private static async Task FailOverAsync(string commit, Func<Cluster, WorldMachine> old)
    {
        Release release = await Release.OfAsync(commit);
        using Shopping shop = await Shopping.OpenAsync(prepare: made =>
        {
            old(made).Ccrctl = release.CommandOf("ccrctl");
            return Task.CompletedTask;
        });
        Cluster cluster = shop.Cluster;
        await ServeAsync(shop);
        await cluster.PairedAsync();
        if (commit == Release.Third)
        {
            CheckpointRecord[] committed = [.. cluster.Backup.Group.ReadState().Candidates];
            Assert.Distinct(committed.Select(one => one.Action));
        }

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
