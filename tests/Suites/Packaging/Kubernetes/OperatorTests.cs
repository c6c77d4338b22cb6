namespace Ccr.Kubernetes;

/// <summary>The manual's commands with the image of deploy/Dockerfile.</summary>
[Trait("Category", "Long")]
public sealed class OperatorTests(ShopCluster cluster, ITestOutputHelper output) : ShopTest(cluster, output)
{
    [Fact]
    public async Task Ccrctl_reaches_the_store_and_a_replica_from_outside_their_pods()
    {
        await Cluster.LoadAsync("ccr");
        await Cluster.DeployAsync();
        Pod drained = await OneOfAsync("shop");

        ProcessResult check = await Cluster.TryAsync(KubernetesManual.PieceWith("kubectl run ccrctl"), expected: 0);
        await Cluster.RunAsync(KubernetesManual.PieceWith("kubectl debug"));

        Assert.Contains("no problems", check.Output);
        Assert.Contains("cannot use CCR_STORE", (await Cluster.TryAsync(
            KubernetesManual.PieceWith("kubectl run ccrctl").Replace("check", "databases", StringComparison.Ordinal)))
            .Text);
        Assert.DoesNotContain("libgssapi", check.Text);
        await Cluster.RunAsync($"kubectl wait pod {drained.Name} --for condition=Ready=false");
        Assert.Contains("safe to switch", await Cluster.RunAsync($"kubectl logs {drained.Name} --all-containers"));
        await Cluster.RunAsync("kubectl delete deployment shop billing");
    }

    [Fact]
    public async Task The_orders_of_the_manual_survive_its_kill()
    {
        await Cluster.DeployAsync();

        string statuses = await Cluster.RunAsync(KubernetesManual.PieceWith("port-forward"));

        await Cluster.SettleAsync();
        string committed = statuses.Split('\n').Single(line => line.EndsWith(" 200", StringComparison.Ordinal));
        string[] rows = (await Cluster.RunAsync(KubernetesManual.PieceWith("SELECT count(*)"))).Split('\n');
        Assert.Equal(committed.Trim(), $"{Assert.Single(rows.Distinct())} 200");
        Assert.InRange(int.Parse(rows[0], provider: null), 198, 200); // the killed replica may have had a request
    }

    [Fact]
    public async Task Nodes_with_a_shared_certificate_commit_through_kills()
    {
        const string Run = "kubectl -n nodes exec ccr-0 -- ccrctl run";
        const string Transfer = $"{Run} 'ccr-1.files:alice add -1' 'ccr-2.files:bob add 1'";
        await Cluster.LoadAsync("ccr");
        await Cluster.RunAsync("""
            kubectl create namespace nodes
            kubectl label namespace nodes pod-security.kubernetes.io/enforce=restricted
            kubectl config set-context --current --namespace nodes; nft flush table ports || :
            """);
        Assert.Contains("committed", await Cluster.RunAsync(KubernetesManual.PieceWith("ccr-tls")));

        Assert.Contains("Name the node after it, with a number: ccr-0", (await Cluster.TryAsync(
            "kubectl exec ccr-0 -- ccr-node --node tokyo --data /var/lib/ccr/data --check-config")).Text);

        foreach (Pod pod in await Cluster.PodsAsync("app=ccr"))
        {
            await Cluster.RunAsync($"""
                for _ in 1 2 3 4 5 6; do {Transfer} & sleep 0.2; done
                kill -KILL {pod.Process}; kubectl delete pod {pod.Name}; wait
                """);
            await Until.TrueAsync(async () => (await Cluster.TryAsync(Transfer)).ExitCode == 0, "a transfer", 90_000);
        }

        string[] read = (await Cluster.RunAsync($"{Run} 'ccr-1.files:alice read' 'ccr-2.files:bob read'")).Split('\n');
        Assert.Equal(150, read[..2].Sum(line => int.Parse(line.Split(' ')[^1], provider: null)));
        await Until.TrueAsync(
            async () => (await Cluster.TryAsync("for n in 0 1 2; do kubectl exec ccr-$n -- ccrctl check; done"))
                .ExitCode == 0,
            "no node has a problem", 90_000);
        await Cluster.RunAsync("kubectl delete statefulset ccr");
    }

    [Fact]
    public async Task Artemis_names_the_security_context_with_which_it_runs()
    {
        string context = KubernetesManual.PieceWith("SYS_ADMIN");
        await Cluster.LoadAsync("ccr");
        Task<string> RunAsync(string name, string setting) => Cluster.RunAsync($$"""
            kubectl -n default apply -f - <<END
            apiVersion: v1
            kind: Pod
            metadata: { name: {{name}} }
            spec:
              restartPolicy: Never
              containers:
                - name: count
                  image: localhost/ccr:dev
                  {{setting}}
                  workingDir: /var/lib/ccr/data
                  command: [sh, -c, "ccrctl artemis run --group g --every 200ms --dir a -- sleep 60 &
                    until ccrctl artemis status g --dir a || ! kill -0 \$!; do sleep 1; done"]
            END
            kubectl -n default wait pod {{name}} --for jsonpath={.status.phase}=Succeeded --timeout 60s
            kubectl -n default logs {{name}}
            """);

        Assert.Contains($"'{context}'", await RunAsync("refused", ""));
        Assert.Contains("g: protected since", await RunAsync("allowed", context));
    }

    [Theory]
    [Needs("podman")]
    [InlineData("ccr", "ccrctl --version", "0.")]
    [InlineData("ccr", "ccr-node --node tokyo --data /var/lib/ccr/data --check-config", "tokyo")]
    [InlineData("ccr", "ccr-sidecar --help", "Ccr:Application")]
    [InlineData("ccr-shop", "", "ConnectionStrings")]
    public async Task Podman_runs_the_images_without_root(string image, string command, string printed)
    {
        await Cluster.LoadAsync();
        const string Podman = "podman --cgroup-manager cgroupfs --events-backend none --runtime runc";
        await Cluster.RunAsync($"{Podman} load -qi {await KubernetesNode.BuildAsync(image)}");

        ProcessResult run = await Cluster.TryAsync(
            $"{Podman} run --rm --pull never --network none --ulimit host localhost/{image}:dev {command}");

        Assert.Contains(printed, run.Text);
        Assert.Equal("1654", await Cluster.RunAsync($"{Podman} inspect -f '{{{{.User}}}}' localhost/{image}:dev"));
    }

    [Theory]
    [InlineData("monitoring", "kind: PrometheusRule")]
    [InlineData("cert-manager", "kind: Certificate")]
    [InlineData("sidecar", "restartPolicy: Always")]
    public async Task The_optional_parts_extend_the_shop(string part, string added)
    {
        await Cluster.LoadAsync();

        string objects = await Cluster.RunAsync($"kubectl kustomize deploy/kubernetes/{part}");

        Assert.Contains(added, objects);
        Assert.Contains("kind: Deployment", objects);
    }
}
