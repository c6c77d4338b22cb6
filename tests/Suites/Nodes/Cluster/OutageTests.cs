using System.Text.RegularExpressions;

namespace Ccr.Clustering.Tests;

/// <summary>A flush waits while etcd cannot write, says why, and loses nothing.</summary>
[Trait("Category", "Long")]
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
        await Until.TrueAsync(() => tokyo.WriteFailure is EtcdException { Error: EtcdError.Slow }, "a timeout");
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
        Assert.Contains("quota", ClusterRegister.WriteFailure(store.Cluster));

        Task flush = CommitAsync(tokyo, 2);
        string advice = await LoggedAsync("is over its quota");
        Assert.False(flush.IsCompleted);
        await FollowAsync(advice);

        await flush;
        await Until.TrueAsync(() => ClusterRegister.WriteFailure(store.Cluster) is null, "a witness could write");
        Assert.Equal(Enumerable.Range(1, 2), await SurvivorsAsync(tokyo));
    }

    [Theory]
    [InlineData(2_500_000, "has never compacted")]
    [InlineData(8_200_000, "Nothing commits when it is full")]
    public async Task An_etcd_that_fills_up_is_reported_while_it_still_commits(int bytes, string warning)
    {
        await NewEtcd(1, "--quota-backend-bytes=10000000").StartAsync();
        ClusterStore store = Store("tokyo").Start();
        ClusterSlot tokyo = await ClaimAsync(store);

        // etcd updates the size when it commits a batch, so the fillers are written slowly.
        await EventuallyAsync(() =>
        {
            store.Cluster.Txn([], [Ops.Put("filler", new byte[200_000])]);
            return store.Cluster.Etcd.Status() is { } status && status.DbSize >= bytes ? status : null;
        });

        Assert.Contains("% of its quota", await ReportedAsync(store, warning));
        await CommitAsync(tokyo, 1);
    }

    [Fact]
    public async Task A_lease_that_has_expired_before_its_use_is_granted_again()
    {
        await NewEtcd().StartAsync();
        SpyEtcd spy = new(Options());
        ClusterStore store = Store("tokyo", etcd: spy);
        ClusterSlot tokyo = await EventuallyAsync(() =>
        {
            spy.ExpireNextLease();
            return store.TryClaimName();
        });
        await EventuallyAsync(() => store.Cluster.ReadSlot("tokyo") is { HasOwner: false } expired ? expired : null);

        await EventuallyAsync(() =>
        {
            tokyo.Check(tokyo.Record.Origin);
            return store.Cluster.ReadSlot("tokyo").Lease;
        });
    }

    /// <summary>Pastes the quoted commands of a message into a shell.</summary>
    private async Task FollowAsync(string advice)
    {
        string commands = string.Join(" && ", Regex.Matches(advice, "'(etcdctl [^']*)'").Select(one => one.Groups[1]));
        TestCommand shell = new("sh", "-c", commands) { Environment = { ["ETCDCTL_ENDPOINTS"] = Etcd.Urls } };
        shell.Environment["ETCDCTL_DIAL_TIMEOUT"] = shell.Environment["ETCDCTL_COMMAND_TIMEOUT"] = "30s";
        await shell.RunAsync();
    }
}
