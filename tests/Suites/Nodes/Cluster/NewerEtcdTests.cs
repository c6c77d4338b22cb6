namespace Ccr.Clustering.Tests;

/// <summary>
/// etcd 3.5.30 allows Maintenance.Status only to the role root, and 3.5.28 also Cluster.MemberList. The proxy turns
/// both into a request that every version allows only to root, so the denial is etcd's own.
/// </summary>
[Trait("Category", "Long")]
public sealed class NewerEtcdTests(ITestOutputHelper output) : EtcdTest(output)
{
    private string Snapshot => Path.Combine(Etcd.Folder, "snapshot");

    [Fact]
    public async Task A_user_with_only_the_prefix_commits_and_recognizes_a_restore_but_no_restart()
    {
        ClusterOptions options = await StartAsync();
        ClusterSlot tokyo = await ClaimAsync(Store("tokyo", options));
        await CommitAsync(tokyo, 1);
        Etcd.Kill(0);
        await Etcd.StartAsync();
        Assert.Equal(1, Assert.Single(await SurvivorsAsync(tokyo, options)));

        Etcd.Ctl("--user=root:r", "snapshot", "save", Snapshot);
        Etcd.Restore(Snapshot);
        await Etcd.StartAsync();

        ClusterConnection osaka = Store("osaka", options).Cluster;
        Assert.NotEqual(tokyo.Record.Origin, await EventuallyAsync(() => osaka.Verify()));
        await LoggedAsync("it was restored from a snapshot");
    }

    [Fact]
    public async Task Without_the_metrics_too_a_node_commits_and_reports_what_it_cannot_check()
    {
        Proxy.Replacements["GET /metrics"] = "GET /nothing";
        ClusterStore store = Store("tokyo", await StartAsync()).Start();

        await CommitAsync(await ClaimAsync(store), 1);

        await ReportedAsync(store, "a restored snapshot may go unnoticed");
    }

    /// <summary>Two URLs lead to the member, so that the client compares their answers.</summary>
    private async Task<ClusterOptions> StartAsync()
    {
        await NewEtcd(1, "--bcrypt-cost=4").StartAsync();
        string[] setup =
        [
            "user add root:r", "user grant-role root root", "user add shop:s", "role add shop",
            "role grant-permission shop --prefix readwrite /ccr/default/", "user grant-role shop shop", "auth enable",
        ];
        Array.ForEach(setup, command => Etcd.Ctl(command.Split(' ')));
        Proxy.Replacements["Maintenance/Status"] = Proxy.Replacements["Cluster/MemberList"] = "Maintenance/HashKV";
        ClusterOptions options = Options($"{Proxy.Forward(Etcd)},{Proxy.Forward(Etcd)}");
        (options.User, options.Password) = ("shop", "s");
        return options;
    }
}
