namespace Ccr.Kubernetes;

/// <summary>Faults in deploy/kubernetes/shop. Requests may fail, but none is split, and no person is needed.</summary>
[Trait("Category", "Long")]
public sealed class ShopFaultTests(ShopCluster cluster, ITestOutputHelper output) : ShopTest(cluster, output)
{
    /// <summary>Four customers send about 20 requests a second.</summary>
    private const int FailuresOfOneKill = 40;

    [Fact]
    public async Task Pods_are_deleted_without_a_grace_period()
    {
        await Cluster.DeployAsync();

        string[] failures = await DuringAsync(async _ =>
        {
            Pod shop = await OneOfAsync("shop"), billing = await OneOfAsync("billing");
            await Cluster.RunAsync($"""
                kill -KILL {shop.Process} {billing.Process}
                kubectl delete pod {shop.Name} {billing.Name} --force --grace-period 0
                """);
        });

        Assert.InRange(failures.Length, 0, 2 * FailuresOfOneKill);
    }

    /// <summary>The kernel prefers the container's own process, because the kubelet has raised its score.</summary>
    [Fact]
    public async Task A_container_is_killed_at_its_memory_limit()
    {
        await Cluster.DeployAsync();
        Pod pod = await OneOfAsync("billing");

        string[] failures = await DuringAsync(async _ =>
        {
            await Cluster.TryAsync($"""
                echo $$ >/sys/fs/cgroup/memory$(sed -n 's/^[0-9]*:memory://p' /proc/{pod.Process}/cgroup)/cgroup.procs
                exec dd if=/dev/zero of=/dev/null bs=245M count=1
                """);
            await Cluster.RunAsync(
                $"kubectl wait pod {pod.Name} --for 'jsonpath={{..lastState.terminated.reason}}=OOMKilled'");
        });

        Assert.InRange(failures.Length, 0, FailuresOfOneKill);
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("billing")]
    public async Task A_pod_is_cut_off_until_its_slot_is_taken_over(string application)
    {
        await Cluster.DeployAsync();
        Pod pod = await OneOfAsync(application);
        string store = application == "shop" ? "orders" : "accounts";
        Task<string[]> EpochsAsync() => Cluster.QueryAsync(store, "SELECT sum(epoch) FROM ccr.slots");

        string[] failures = await DuringAsync(async _ =>
        {
            string[] before = await EpochsAsync();
            await Cluster.RunAsync($$"""
                nft 'add table cut; add chain cut pod { type filter hook forward priority 0; }
                  add rule cut pod ip saddr {{pod.Address}} drop; add rule cut pod ip daddr {{pod.Address}} drop'
                """);
            await Until.TrueAsync(async () => (await EpochsAsync())[0] != before[0], "a takeover", 60_000);
            await Cluster.RunAsync("nft delete table cut");
        });

        Assert.InRange(failures.Length, 0, FailuresOfOneKill);
    }

    [Fact]
    public async Task Messages_survive_a_restart_of_the_databases_at_new_addresses_while_no_replica_runs()
    {
        await Cluster.DeployAsync();
        Pod before = await OneOfAsync("orders-db");

        await DuringAsync(async customers =>
        {
            await Cluster.QueryAsync("accounts", "ALTER TABLE receipts RENAME TO missing");
            await customers.AreServedAsync();
            await Cluster.ScaleToZeroAsync("deployment shop billing", ShopCluster.Replicas);
            await Cluster.QueryAsync("accounts", "ALTER TABLE missing RENAME TO receipts");
            Assert.NotEmpty(await Cluster.QueryAsync("orders", "SELECT 1 FROM ccr.outbox"));
            await Cluster.RunAsync($"kubectl delete pod -l '{ShopCluster.Databases}'");
            await Cluster.DeployAsync();
        });

        Assert.NotEqual(before.Address, (await OneOfAsync("orders-db")).Address);
    }

    [Fact]
    public async Task The_databases_restart_under_the_replicas()
    {
        await Cluster.DeployAsync();

        await DuringAsync(_ => Cluster.RunAsync($"kubectl delete pod -l '{ShopCluster.Databases}'"));

        Assert.Equal(2, (await Cluster.PodsAsync(ShopCluster.Databases)).Length);
    }
}
