using System.Text.Json.Nodes;
using Ccr.Client;
using Ccr.Demo;
using Ccr.Resources.Files;

namespace Ccr.Monitoring.Tests.Support;

/// <summary>ccr-node with an HTTP port, as a process. It keeps its directory and ports over restarts.</summary>
internal sealed class TestNode(string name, params string[] arguments) : IDisposable
{
    private readonly DirectoryInfo _scratch = TestFolder.Create();
    private ServiceProcess? _process;

    public static string[] Command => Environment.GetEnvironmentVariable("CCR_NATIVE") is { Length: > 0 } native
        ? [Path.Combine(native, "ccr-node")]
        : ["dotnet", ThisBuild.OutputOf("Ccr.Node", "ccr-node.dll")];

    public static HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public NodeLayout Layout => new(Path.Combine(_scratch.FullName, name));

    public string Address { get; } = $"127.0.0.1:{KeptPort.Take()}";

    public int HttpPort { get; } = KeptPort.Take();

    public string Url => $"http://127.0.0.1:{HttpPort}/";

    public string[] AsPeer => ["--peer", $"{name}={Address}"];

    public ServiceProcess Process => _process!;

    /// <summary>What it has printed since its last start.</summary>
    public string Output => File.ReadAllText(LogFile);

    private string LogFile => Path.Combine(_scratch.FullName, "output");

    /// <param name="failpoint">Where it kills itself.</param>
    /// <param name="through">A command that runs it, such as env.</param>
    public async Task StartAsync(string? failpoint = null, params string[] through)
    {
        _process?.Dispose();
        File.Delete(LogFile);
        string[] http = arguments.Contains("--http") ? [] : ["--http", $"{HttpPort}"];
        _process = ServiceProcess.Start(
            [.. through, .. Command, "--node", name, "--data", Layout.Root, "--listen", Address, .. http, .. arguments],
            failpoint, LogFile);
        await Until.TrueAsync(
            () => Task.FromResult(File.ReadAllText(LogFile).Contains("Ctrl-C", StringComparison.Ordinal)),
            () => $"{name} starts: {File.ReadAllText(LogFile)}", Eventually.Limit);
    }

    public Task<string> GetAsync(string path) => Http.GetStringAsync(Url + path);

    public async Task<JsonNode> JsonAsync(string path) => JsonNode.Parse(await GetAsync(path))!;

    /// <summary>Commits a write to a file of each node, and returns the transaction's ID.</summary>
    public async Task<string> CommitAsync(params string[] nodes)
    {
        await using CcrClient client = await CcrClient.ConnectAsync(Layout.ManagerSocket);
        await using CcrFiles files = new();
        await using AtomicAction action = await WriteAsync(client, files, nodes);
        Assert.True((await action.TransCloseAsync()).IsCommitted);
        return action.Id.ToString();
    }

    /// <summary>The same, at a node that dies at its failpoint.</summary>
    public async Task<string> DieInCommitAsync(params string[] nodes)
    {
        await using CcrClient client = await CcrClient.ConnectAsync(Layout.ManagerSocket);
        await using CcrFiles files = new();
        using CancellationTokenSource dead = new();
        AtomicAction action = await WriteAsync(client, files, nodes);
        Task closing = Task.Run(async () => await action.TransCloseAsync(cancellation: dead.Token));
        await Process.Exited.WaitAsync(Eventually.Limit);
        await dead.CancelAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => closing);
        return action.Id.ToString();
    }

    public void Dispose()
    {
        _process?.Dispose();
        _scratch.Delete(recursive: true);
    }

    private static async Task<AtomicAction> WriteAsync(CcrClient client, CcrFiles files, string[] nodes)
    {
        string[] servers = [.. nodes.Select(node => $"{node}.files")];
        AtomicAction action = null!;
        await Eventually.PassesAsync(async () => action = await client.TransOpenAsync(servers));
        foreach (string server in servers)
        {
            await files.ReplaceTextAsync(action, server, "balance", $"{action.Id}");
        }

        return action;
    }
}
