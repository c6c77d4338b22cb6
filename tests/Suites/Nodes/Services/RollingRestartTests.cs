using System.Collections.Concurrent;
using Ccr.LocationServer;
using Ccr.Resources.Files;

namespace Ccr.Services.Tests;

/// <summary>
/// Three nodes are restarted in turn, while programs on all of them commit at all of them. The last node also has a
/// Server that stops before it, and starts long after it.
/// </summary>
public sealed class RollingRestartTests : IDisposable
{
    private static readonly string[] Nodes = ["tokyo", "osaka", "kyoto"];
    private static readonly string[] Servers = Array.ConvertAll(Nodes, node => node + ".files");
    private static readonly string[] AllServers = [.. Servers, "slow"];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("ccr-roll-");
    private readonly Dictionary<string, TestProcess> _running = [];
    private readonly Dictionary<string, string> _addresses = [];
    private readonly ConcurrentQueue<string> _failures = new();
    private readonly int[] _commits = new int[2 * Nodes.Length];
    private volatile bool _ends;

    [Fact]
    [Trait("Category", "Long")]
    [Needs("Linux")]
    public async Task Programs_that_retry_see_no_failure()
    {
        foreach (string node in Nodes)
        {
            await StartAsync(node);
        }

        CcrServer slow = StartSlowServer(incarnation: 1);
        foreach (string node in Nodes)
        {
            await FindsAllAsync(node);
        }

        Task load = Task.WhenAll(Enumerable.Range(0, _commits.Length).Select(i => Task.Run(() => RunAsync(i))));
        try
        {
            foreach (string node in Nodes)
            {
                await AllCommitAsync(load);
                await (node == Nodes[^1] ? slow.DisposeAsync() : default);
                _running[node].Signal("TERM");
                Assert.Equal(0, await _running[node].ExitCodeAsync());
                _running[node].Dispose();
                await StartAsync(node);
            }

            await Task.Delay(TimeSpan.FromMilliseconds(new LocationOptions().SettleMs + 2_000));
            slow = StartSlowServer(incarnation: 2);
            await AllCommitAsync(load);
        }
        finally
        {
            _ends = true;
            await load;
            await slow.DisposeAsync();
        }

        Assert.Empty(_failures.Distinct());
        foreach (string node in Nodes)
        {
            Assert.Equal(_commits, Enumerable.Range(0, _commits.Length).Select(
                program => File.ReadAllText(Path.Combine(LayoutOf(node).FilesDirectory, $"count-{program}")).Length));
        }
    }

    public void Dispose()
    {
        _running.Values.ToList().ForEach(node => node.Dispose());
        _folder.Delete(recursive: true);
    }

    private NodeLayout LayoutOf(string node) => new(Path.Combine(_folder.FullName, node));

    private async Task StartAsync(string node)
    {
        _running[node] = RunningProgram.Start("ccr-node", _folder.FullName,
        [
            "up", "--node", node, "--data", node, "--listen", _addresses.GetValueOrDefault(node, "127.0.0.1:0"),
            .. _addresses.Where(peer => peer.Key != node).Select(peer => $"--peer={peer.Key}={peer.Value}"),
        ]);
        _addresses[node] = (await _running[node].PrintsAsync("CCR Manager")).Split(' ')[^1];
    }

    private CcrServer StartSlowServer(long incarnation) => CcrServer.Start(
        new CcrServerOptions
        {
            Name = AllServers[^1],
            Kind = "test",
            Incarnation = incarnation,
            ManagerSocket = LayoutOf(Nodes[^1]).ManagerSocket,
            LocationSocket = LayoutOf(Nodes[^1]).LocationSocket,
        },
        new Unchanged());

    private async Task FindsAllAsync(string node)
    {
        await using LocationClient client = await LocationClient.ConnectAsync("unix:" + LayoutOf(node).LocationSocket);
        foreach (string server in AllServers)
        {
            await Wait.UntilAsync(() => client.LookUpAsync(server, fresh: true), answer => answer is PlaceFound);
        }
    }

    private Task AllCommitAsync(Task load)
    {
        int[] before = [.. _commits];
        return Until.TrueAsync(
            () => load.IsCompleted || _commits.Zip(before).All(count => count.First >= count.Second + 3),
            "every program commits", 90_000);
    }

    /// <summary>Each commit adds one character to the program's file on each node.</summary>
    private async Task RunAsync(int program)
    {
        await using CcrClient client =
            await CcrClient.ConnectAsync(LayoutOf(Nodes[program % Nodes.Length]).ManagerSocket);
        await using CcrFiles files = new();
        string path = $"count-{program}";
        while (!_ends)
        {
            CcrRetryResult result = await CcrRetry.RunAsync(client, AllServers, async (action, cancel) =>
            {
                foreach (string server in Servers)
                {
                    string? count = await files.ReadTextAsync(action, server, path, forUpdate: true, cancel);
                    await files.ReplaceTextAsync(action, server, path, count + "x", cancel);
                }
            });
            if (result.Outcome.IsCommitted)
            {
                Interlocked.Increment(ref _commits[program]);
            }
            else
            {
                _failures.Enqueue($"{result.Outcome.Refusal!.Code}: {result.Outcome.Refusal.Text}");
            }
        }
    }

    private sealed class Unchanged : IBranchResource
    {
        public ValueTask<BranchVote> PrepareAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchVote.NoChange);

        public ValueTask<BranchEnd> CommitAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.Committed);

        public ValueTask<BranchEnd> RollbackAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.RolledBack);

        public ValueTask<BranchEnd> CommitOnePhaseAsync(BranchContext branch, CancellationToken cancellation) =>
            new(BranchEnd.Committed);

        public IReadOnlyList<FoundBranch> Found() => [];
    }
}
