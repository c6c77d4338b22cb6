namespace Ccr.Clustering.Tests;

/// <summary>A flush waits while etcd cannot write, says why, and loses nothing.</summary>
public sealed class OutageTests(ITestOutputHelper output) : EtcdTest(output)
{
    [Fact]
    public async Task A_slow_etcd_is_given_more_time()
    {
        await NewEtcd().StartAsync();
        ClusterStore store = Store("tokyo", Options(Proxy.Forward(Etcd)));
        ClusterSlot tokyo = await ClaimAsync(store);
        Proxy.BlocksResponses = true;

        Task flush = CommitAsync(tokyo, 1);
        await Until.TrueAsync(() => tokyo.WriteFailure?.Message.Contains("did not answer within") == true, "a timeout");
        Assert.False(flush.IsCompleted);
        (Proxy.Delay, Proxy.BlocksResponses) = (TimeSpan.FromMilliseconds(800), false);
        await flush;

        store.Heartbeat.Beat();
        Assert.Contains("etcd", Assert.Single(new ClusterHealth(store).Known()).Cause);
        Proxy.Heal();
        Assert.Equal(1, Assert.Single(await SurvivorsAsync(tokyo)));
    }

    [Fact]
    public async Task One_member_may_be_lost_and_without_a_leader_a_flush_waits()
    {
        await NewEtcd(3).StartAsync();
        ClusterStore store = Store("tokyo").Start();
        ClusterSlot tokyo = await ClaimAsync(store);
        string origin = tokyo.Record.Origin;
        Assert.Equal("tokyo", await EventuallyAsync(() => ClusterRegister.Claim(store.Cluster, 7, "tokyo").Winner));
        Etcd.Kill(0);
        await CommitAsync(tokyo, 1);
        Assert.Equal("tokyo", await EventuallyAsync(() => ClusterRegister.Claim(store.Cluster, 7, "osaka").Winner));
        Etcd.Kill(1);

        Task flush = CommitAsync(tokyo, 2);
        await Until.TrueAsync(
            () => store.Heartbeat.LastingFailure?.Message.Contains("has no leader") == true, "no leader", 60_000);
        Assert.False(flush.IsCompleted);
        Etcd.Kill(2);
        await Etcd.StartAsync();

        await flush;
        Assert.Equal(origin, tokyo.Record.Origin); // a restart is no restore
        Assert.Equal(Enumerable.Range(1, 2), await SurvivorsAsync(tokyo));
    }

    [Fact]
    public async Task Over_the_quota_a_flush_waits_until_the_advice_is_followed()
    {
        await NewEtcd(1, "--quota-backend-bytes=2000000").StartAsync();
        ClusterStore store = Store("tokyo").Start();
        ClusterSlot tokyo = await ClaimAsync(store);
        await CommitAsync(tokyo, 1);
        await Until.TrueAsync(
            () => Record.Exception(() => store.Cluster.Txn([], [Ops.Put("filler", new byte[200_000])]))
                is EtcdException { Error: EtcdError.OverQuota },
            "the quota is reached");
        await Until.TrueAsync(() => store.Cluster.Alarms.Count > 0, "the alarm is raised");

        Task flush = CommitAsync(tokyo, 2);
        await LoggedAsync("is over its quota");
        Assert.False(flush.IsCompleted);
        Etcd.Ctl("compact", "--physical", $"{(await EventuallyAsync(store.Cluster.Etcd.Status)).Header.Revision}");
        Etcd.Ctl("defrag");
        Etcd.Ctl("alarm", "disarm");

        await flush;
        Assert.Equal(Enumerable.Range(1, 2), await SurvivorsAsync(tokyo));
    }
}
