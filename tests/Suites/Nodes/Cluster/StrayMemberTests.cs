namespace Ccr.Clustering.Tests;

/// <summary>One of three URLs leads to an etcd of its own.</summary>
[Trait("Category", "Long")]
public sealed class StrayMemberTests(ITestOutputHelper output) : EtcdTest(output)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_running_node_keeps_its_log_in_the_real_etcd_and_names_the_url(bool keepsData)
    {
        await NewEtcd(3).StartAsync();
        ClusterStore store = Store("tokyo").Start();
        ClusterSlot tokyo = await ClaimAsync(store);
        string origin = tokyo.Record.Origin;
        await CommitAsync(tokyo, 1);
        await SeparateAsync(1, keepsData);

        // The node passes the stray member on its way from either of the others.
        Etcd.Kill(0);
        Etcd.Kill(2);
        Task flush = CommitAsync(tokyo, 2);
        await Until.TrueAsync(
            () => flush.IsCompleted || store.Heartbeat.Failure?.Message.Contains(UrlOf(1)) == true, "a try", 60_000);
        Assert.False(flush.IsCompleted);
        await Etcd.StartAsync();
        await flush;

        await ReportedAsync(store, $"etcd at {UrlOf(1)} is not used");
        Assert.Equal(origin, tokyo.Record.Origin);
        Assert.Equal(Enumerable.Range(1, 2), await SurvivorsAsync(tokyo, Options($"{UrlOf(0)},{UrlOf(2)}")));
    }

    [Fact]
    public async Task A_node_that_starts_founds_no_cluster_in_the_stray_member()
    {
        await NewEtcd(3).StartAsync();
        await SeparateAsync(0, keepsData: false);

        await CommitAsync(await ClaimAsync(Store("tokyo")), 1);

        Assert.Null((await EventuallyAsync(() => Store("a", Options(UrlOf(0))).Cluster.ReadSlot("tokyo"))).Record);
        Assert.NotNull((await EventuallyAsync(() => Store("b", Options(UrlOf(1))).Cluster.ReadSlot("tokyo"))).Record);
    }

    [Fact]
    public async Task A_restore_with_a_new_cluster_id_is_followed_when_the_members_agree()
    {
        await NewEtcd(3).StartAsync();
        ClusterSlot tokyo = await ClaimAsync(Store("tokyo").Start());
        await CommitAsync(tokyo, 1);
        string origin = tokyo.Record.Origin, snapshot = Path.Combine(Etcd.Folder, "snapshot");
        Etcd.Save(snapshot);
        await CommitAsync(tokyo, 2);

        Etcd.Restore(snapshot, "--initial-cluster-token=second");
        await Etcd.StartAsync();

        await LoggedAsync("it has another cluster ID");
        await Until.TrueAsync(() => tokyo.Record.Origin != origin, "the log is whole again", 60_000);
        Assert.Equal(Enumerable.Range(1, 2), await SurvivorsAsync(tokyo));
    }

    private string UrlOf(int member) => Etcd.Urls.Split(',')[member];

    /// <summary>Starts a member as a cluster of its own: with an empty disk, or with its keys and the old ID.</summary>
    private async Task SeparateAsync(int member, bool keepsData)
    {
        string peer = $"http://127.0.0.1:{KeptPort.Take()}";
        Etcd.Kill(member);
        Etcd.Flags =
        [
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}",
            $"--initial-cluster=m{member}={peer}",
            keepsData ? "--force-new-cluster" : $"--data-dir={Path.Combine(Etcd.Folder, "empty")}",
        ];
        await Etcd.StartAsync();
        Etcd.Flags = [];
    }
}
