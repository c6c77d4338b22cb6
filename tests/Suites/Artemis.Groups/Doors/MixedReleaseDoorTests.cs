using Ccr.Artemis.Groups.Support;
using Ccr.Demo;

namespace Ccr.Artemis.Groups.Doors;

/// <summary>Behind a door, one node has the last release without direct commits.</summary>
[Collection(nameof(Release))]
public sealed class MixedReleaseDoorTests
{
    [Fact]
    public Task An_old_backup_gets_transactions_and_takes_over() => FailOverAsync(cluster => cluster.Backup);

    [Fact]
    [Trait("Category", "Soak")]
    public Task A_new_backup_takes_over_a_program_with_the_old_jacket() => FailOverAsync(cluster => cluster.Primary);

    /// <summary>The old release would ignore the commit log, and resume from before released responses.</summary>
    [Fact]
    [Trait("Category", "Soak")]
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

    private static async Task FailOverAsync(Func<Cluster, WorldMachine> old)
    {
        Release release = await Release.OfAsync(Release.Third);
        using Shopping shop = await Shopping.OpenAsync(prepare: made =>
        {
            old(made).Ccrctl = release.CommandOf("ccrctl");
            return Task.CompletedTask;
        });
        Cluster cluster = shop.Cluster;
        await ServeAsync(shop);
        await cluster.PairedAsync();
        CheckpointRecord[] committed = [.. cluster.Backup.Group.ReadState().Candidates];
        Assert.Distinct(committed.Select(one => one.Action));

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
