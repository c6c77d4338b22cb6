using System.Diagnostics;

namespace Ccr.Kubernetes;

/// <summary>Planned changes of deploy/kubernetes/shop. No request may fail.</summary>
[Trait("Category", "Long")]
public sealed class ShopDeploymentTests(ShopCluster cluster, ITestOutputHelper output) : ShopTest(cluster, output)
{
    [Fact]
    public async Task A_rolling_update_from_the_last_release_fails_no_request()
    {
        string released = await ReleaseBuild.OfAsync(ReleaseBuild.Last, "samples/KubernetesShop", "KubernetesShop.dll");
        await Cluster.LoadAsync($"released={released}");
        await Cluster.DeployAsync();
        await Cluster.ScaleToZeroAsync("deployment shop billing", ShopCluster.Replicas);
        await Cluster.RunAsync("""
            kubectl set image deployment shop billing '*=localhost/released:dev'
            kubectl scale deployment shop --replicas 3; kubectl scale deployment billing --replicas 2
            """);
        await Cluster.SettleAsync();

        string[] failures = await DuringAsync(_ => Cluster.DeployAsync());

        Assert.Empty(failures);
        Assert.DoesNotContain("released", await Cluster.RunAsync("kubectl get pods -o jsonpath={..image}"));
    }

    [Fact]
    public async Task A_renewal_of_the_certificates_and_a_rolling_restart_fail_no_request()
    {
        await Cluster.DeployAsync();
        await Cluster.RunAsync("kubectl wait job --all --for delete --timeout 90s");
        Pod[] pods = await Cluster.PodsAsync(ShopCluster.Replicas);
        string[] before = await Task.WhenAll(pods.Select(CertificateOfAsync));

        string[] failures = await DuringAsync(async _ =>
        {
            await Cluster.DeployAsync();
            await Until.TrueAsync(
                async () => !(await Task.WhenAll(pods.Select(CertificateOfAsync))).Intersect(before).Any(),
                "all pods have the new certificates", 120_000);
            await Cluster.RunAsync("kubectl rollout restart deployment shop billing"); // also for new handshakes
        });

        Assert.Empty(failures);

        Task<string> CertificateOfAsync(Pod pod) =>
            Cluster.RunAsync($"cksum </proc/{pod.Process}/root/etc/ccr/tls.crt");
    }

    [Fact]
    public async Task A_burst_of_300_orders_fails_no_request()
    {
        await Cluster.DeployAsync();

        string[] failures = await DuringAsync(customers => customers.BurstAsync(300));

        Assert.Empty(failures);
    }

    [Fact]
    public async Task With_a_quarter_of_a_CPU_the_replicas_start_and_fail_no_request()
    {
        string plain = Path.Combine(ThisBuild.Artifacts, "images", "plain");
        await TestProcess.RunAsync(
            "dotnet", "publish", Path.Combine(ThisBuild.RepositoryRoot, "tests/Programs/PlainShop"), "-o", plain,
            "--use-current-runtime", "--no-self-contained", "--disable-build-servers", "-p:PublishReadyToRun=true",
            "--artifacts-path", $"{plain}-build");
        await Cluster.LoadAsync($"plain={plain}/Ccr.PlainShop.dll");
        await Cluster.DeployAsync();
        await Cluster.ScaleToZeroAsync("deployment shop billing", ShopCluster.Replicas);
        await Cluster.RunAsync("""
            kubectl set resources deployment shop billing --limits cpu=250m
            kubectl scale deployment billing --replicas 2; kubectl rollout status deployment billing
            """);
        double plainSeconds = await SecondsUntilReadyAsync("plain"), seconds = await SecondsUntilReadyAsync("ccr-shop");
        Output.WriteLine($"ready after {seconds:0.0} s, and on plain Npgsql after {plainSeconds:0.0} s");
        await Cluster.RunAsync("kubectl scale deployment shop --replicas 3");
        await Cluster.SettleAsync();

        string[] failures = await DuringAsync(customers => customers.AreServedAsync(100));

        Assert.Empty(failures);
        Assert.Equal("0 0 0 0 0", await Cluster.RunAsync(
            $"kubectl get pods -l '{ShopCluster.Replicas}' -o jsonpath={{..containerStatuses..restartCount}}"));
        await Cluster.ScaleToZeroAsync("deployment shop billing", ShopCluster.Replicas);
        await Cluster.RunAsync("kubectl delete deployment shop billing");
    }

    private async Task<double> SecondsUntilReadyAsync(string image)
    {
        await Cluster.ScaleToZeroAsync("deployment shop", "app=shop");
        await Cluster.RunAsync($"kubectl set image deployment shop shop=localhost/{image}:dev");
        long began = Stopwatch.GetTimestamp();
        await Cluster.RunAsync("kubectl scale deployment shop --replicas 1; kubectl rollout status deployment shop");
        return Stopwatch.GetElapsedTime(began).TotalSeconds;
    }
}
