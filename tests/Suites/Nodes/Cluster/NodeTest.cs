using Ccr.Resources.Files;

namespace Ccr.Clustering.Tests;

/// <summary>A test with ccr-node processes.</summary>
public abstract class NodeTest(ITestOutputHelper output) : EtcdTest(output)
{
    internal const string AfterDecision = "after-force:log-commit";

    private readonly List<ServiceProcess> _processes = [];

    /// <summary>The nodes that run another build of ccr-node.</summary>
    internal Dictionary<string, string> Programs { get; } = [];

    public override async ValueTask DisposeAsync()
    {
        _processes.ForEach(process => process.Dispose());
        await base.DisposeAsync();
    }

    internal ServiceProcess Run(string node, string? failpoint, params string[] arguments)
    {
        string program = Programs.GetValueOrDefault(node) ?? ThisBuild.OutputOf("Ccr.Node", "ccr-node.dll");
        _processes.Add(ServiceProcess.Start(
            ["dotnet", program, .. arguments], failpoint, OutputOf(node)));
        return _processes[^1];
    }

    /// <summary>Starts a member with a node.json.</summary>
    internal ServiceProcess Start(string node, string? failpoint = null, params string[] arguments)
    {
        string file = Path.Combine(Folder, $"{node}.json");
        File.WriteAllText(file, $$"""
            { "Node": "{{node}}", "Data": "{{Layout(node).Root}}",
              "Cluster": { "Etcd": ["{{Etcd.Urls}}"], "Name": "shop", "LeaseMs": "3s" } }
            """);
        return Run(node, failpoint, ["--config", file, .. arguments]);
    }

    internal string OutputOf(string node) => Path.Combine(Folder, $"{node}.txt");

    internal Task<string> AtAsync(string node, string pattern, params string[] arguments) =>
        CtlUntilAsync(pattern, ["--data", Layout(node).Root, .. arguments]);

    internal Task<string> ShownAsync(string pattern) =>
        CtlUntilAsync(pattern, "cluster", "--cluster", $"{Etcd.Urls}/shop");

    /// <summary>Repeats a transaction until the node has killed itself at its failpoint.</summary>
    internal async Task CrashAsync(
        string node, ServiceProcess process, string[] servers, Func<AtomicAction, Task>? work = null)
    {
        await AtAsync(node, $@"{node}\.files", "status");
        await using CcrClient client = await CcrClient.ConnectAsync(Layout(node).ManagerSocket);
        await using CcrFiles files = new();
        Exception? last = null;
        async Task AttemptAsync()
        {
            await using AtomicAction action = await client.TransOpenAsync(servers);
            await Task.WhenAll(servers.Select(server => files.ReplaceTextAsync(action, server, "value", "new")));
            await (work?.Invoke(action) ?? Task.CompletedTask);
            await action.TransCloseAsync();
        }

        await Until.TrueAsync(
            async () =>
            {
                last = (await Task.WhenAny(AttemptAsync(), process.Exited)).Exception;
                await Task.Delay(TimeSpan.FromMilliseconds(100));
                return process.HasExited;
            },
            () => $"{node} reaches its failpoint. {last}",
            Wait.Limit * 2);
    }

    internal Task CommittedAtAsync(string node) => AtAsync(node, @"\bnew\b", "run", $"{node}.files:value read");
}
