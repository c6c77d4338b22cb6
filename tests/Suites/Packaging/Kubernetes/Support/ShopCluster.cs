using System.Text.Json.Nodes;

namespace Ccr.Kubernetes;

/// <summary>The node with deploy/kubernetes/shop. Its namespace is the default of kubectl.</summary>
public sealed class ShopCluster : KubernetesNode
{
    public const string Replicas = "app in (shop, billing)", Databases = "app in (orders-db, stock-db)";

    private bool _isDeployed;

    /// <summary>Applies the manifests. They also undo what an earlier test has changed.</summary>
    public async Task DeployAsync()
    {
        await LoadAsync("postgres", "ccr-shop");
        ProcessResult applied = await TryAsync("kubectl apply -k deploy/kubernetes/shop", expected: 0);
        Assert.Equal("", applied.Error); // a violation of the Pod Security level is a warning here
        await RunAsync("kubectl config set-context --current --namespace shop");
        await SettleAsync();
        if (!_isDeployed)
        {
            _isDeployed = true;
            await LimitPortsAsync();
        }
    }

    /// <summary>Waits until all rollouts have ended, and all replicas are Healthy without anybody's help.</summary>
    public async Task SettleAsync()
    {
        ProcessResult rollout = await TryAsync("""
            for one in statefulset/{orders,stock}-db deployment/{billing,shop}; do
              kubectl rollout status $one --timeout 150s
            done
            """);
        Assert.True(rollout.ExitCode == 0, rollout.ExitCode == 0 ? "" : await DescribeAsync());
        using HttpClient http = NewHttpClient();
        Exception? late = await Record.ExceptionAsync(() => Until.TrueAsync(
            async () => (await Task.WhenAll((await PodsAsync(Replicas)).Select(pod => IsHealthyAsync(http, pod))))
                .All(isHealthy => isHealthy),
            "all replicas are Healthy", 120_000));
        Assert.True(late is null, late is null ? "" : await DescribeAsync());
    }

    public async Task<Pod[]> PodsAsync(string selector) =>
    [
        .. from pod in await ItemsAsync($"pods -l '{selector}'")
           let status = pod["status"]!
           select new Pod(
               $"{pod["metadata"]!["name"]}", $"{status["podIP"]}",
               $"{status["containerStatuses"]?[0]?["containerID"]}".Split('/')[^1]),
    ];

    /// <summary>Returns the rows, one on each line.</summary>
    public async Task<string[]> QueryAsync(string database, string sql) => (await RunAsync(
        $"kubectl exec {(database == "orders" ? "orders" : "stock")}-db-0 -c postgres -- "
        + $"psql -U postgres -d {database} -qAtc \"{sql}\"")).Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public Task ScaleToZeroAsync(string kinds, string selector) => RunAsync(
        $"kubectl scale {kinds} --replicas 0; kubectl wait pod -l '{selector}' --for delete --timeout 120s");

    /// <summary>
    /// The node has no plugin for a NetworkPolicy. So this rejects connections between pods, unless a policy lists
    /// their port. It does not check who connects.
    /// </summary>
    public async Task LimitPortsAsync()
    {
        ILookup<string, string> named = (await ItemsAsync("deployments,statefulsets"))
            .SelectMany(one => one["spec"]!["template"]!["spec"]!["containers"]![0]!["ports"]!.AsArray())
            .ToLookup(port => $"{port!["name"]}", port => $"{port!["containerPort"]}");
        IEnumerable<string> allowed =
            from policy in await ItemsAsync("networkpolicies")
            from rule in policy["spec"]!["ingress"]!.AsArray()
            from port in rule!["ports"]!.AsArray()
            select port!["endPort"] is { } end ? $"{port["port"]}-{end}" : named[$"{port["port"]}"].First();
        string ports = string.Join(", ", allowed.Distinct());
        await RunAsync($$"""
            nft 'add table ports; add chain ports pods { type filter hook forward priority 0; }
              add rule ports pods tcp flags syn / syn,ack tcp dport != { {{ports}} } reject'
            """);
    }

    /// <summary>For the message of a failed test.</summary>
    public async Task<string> DescribeAsync() => (await TryAsync("""
        kubectl get pods -o wide; kubectl get events --field-selector type=Warning | tail -n 15
        for pod in $(kubectl get pods -o name); do kubectl logs $pod --all-containers --prefix --tail 14 || :; done
        """)).Text;

    private static async Task<bool> IsHealthyAsync(HttpClient http, Pod pod) =>
        pod.Address != "" && await http.GetStringAsync(new Uri($"http://{pod.Address}:8080/health"))
            .ContinueWith(one => one.IsCompletedSuccessfully && one.Result == "Healthy", TaskScheduler.Default);

    private async Task<IEnumerable<JsonNode>> ItemsAsync(string what) =>
        JsonNode.Parse(await RunAsync($"kubectl get {what} -o json"))!["items"]!.AsArray().OfType<JsonNode>();
}

/// <summary>A pod, with the ID of its first container.</summary>
public sealed record Pod(string Name, string Address, string Container)
{
    /// <summary>A shell's expression for the process 1 of that container.</summary>
    public string Process => $"$(ctr -n k8s.io tasks list | awk '$1 == \"{Container}\" {{ print $2 }}')";
}
