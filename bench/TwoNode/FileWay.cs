using System.Globalization;
using Ccr.Bench.Db;
using Ccr.Bench.Replicas;
using Ccr.Client;
using Ccr.Databases.Testing;
using Ccr.Demo;

namespace Ccr.Bench.TwoNode;

/// <summary>
/// The files of tokyo and osaka, and the program file-ways of TestApp that changes them. It does that by hand, or
/// through two ccr-node processes as in docs/nodes/getting-started.md.
/// </summary>
internal sealed class FileWay(string root) : IAsyncDisposable
{
    private const int ClientsMax = 64, AccountsOfClient = 100, LedgerBytes = 8 << 20, EntryBytes = 100;

    private static readonly string[] s_nodes = ["tokyo", "osaka"];

    private readonly List<TestProcess> _nodes = [];
    private CommitWay? _program;
    private long _transfers, _appends;

    /// <summary>The ccr-node of this checkout.</summary>
    internal static string CurrentNode => ThisBuild.OutputOf("Ccr.Node", "ccr-node.dll");

    private static IEnumerable<string> Accounts =>
        Enumerable.Range(0, ClientsMax * AccountsOfClient).Select(one => one.ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns when every account has been changed once, so that none of the files is new.</summary>
    /// <param name="node">The ccr-node.dll that serves the files. Null: they are changed by hand.</param>
    internal async Task StartAsync(string? node)
    {
        foreach (string name in s_nodes)
        {
            Directory.CreateDirectory(FileOf(name, ""));
            await File.WriteAllBytesAsync(FileOf(name, "ledger"), new byte[LedgerBytes]);
            Accounts.ToList().ForEach(account => File.WriteAllText(FileOf(name, account), "0\n"));
        }

        if (node is not null)
        {
            await StartNodesAsync(node);
        }

        _program = await CommitWay.StartAsync(
            node is null ? "hand" : "ccr", DataOf("tokyo"), DataOf("osaka"),
            [ThisBuild.OutputOf("Ccr.TestApp", "Ccr.TestApp.dll"), "file-ways"]);
        await TransferAsync(ClientsMax, seconds: 0, AccountsOfClient);
    }

    /// <summary>Each client moves one unit at a time from one of its accounts at tokyo to that at osaka.</summary>
    internal async Task<CommitTurn> TransferAsync(int clients, double seconds, int count = 1)
    {
        CommitTurn turn = await _program!.TurnAsync(clients, seconds, count, "transfer");
        _transfers += (long)turn.Count;
        return turn;
    }

    /// <summary>One client appends to the large file of each node.</summary>
    internal async Task<CommitTurn> AppendAsync(double seconds)
    {
        CommitTurn turn = await _program!.TurnAsync(clients: 1, seconds, count: 1, "append");
        _appends += (long)turn.Count;
        return turn;
    }

    /// <summary>One client appends to, writes, reads, moves, deletes and replaces files of 1 MiB or 10 GiB.</summary>
    internal Task<CommitTurn> ChangeFileAsync(bool isLarge, double seconds) =>
        _program!.TurnAsync(clients: 1, seconds, count: 1, isLarge ? "large-file" : "small-file");

    /// <summary>Works until the JIT compilers of the nodes have optimized what a transfer runs.</summary>
    internal Task WarmUpAsync() => TransferAsync(clients: 8, OtherBuild.IsShort ? 25 : 45);

    /// <summary>The throughput of transfers, in turns with that of a baseline.</summary>
    internal async Task<PairedFigure> CompareAsync(
        FileWay baseline, string baselineName, int clients, CancellationToken cancellation)
    {
        PairedFigure figure = new($"files on two nodes, {DbFigures.Clients(clients)}", "a second", baselineName);
        for (int pairs = OtherBuild.IsShort ? 7 : 15; pairs > 0; pairs--)
        {
            cancellation.ThrowIfCancellationRequested();
            await figure.AddAsync(() => RateAsync(this), () => RateAsync(baseline));
        }

        return figure;

        async Task<double> RateAsync(FileWay way)
        {
            CommitTurn turn = await way.TransferAsync(clients, clients > 8 ? 1 : 0.5);
            return turn.Count / turn.Seconds;
        }
    }

    /// <summary>Throws unless the files hold each transaction exactly once.</summary>
    internal void Verify()
    {
        foreach ((string name, int change) in s_nodes.Zip([-1, 1]))
        {
            long sum = Accounts.Sum(
                one => long.Parse(File.ReadAllText(FileOf(name, one)), CultureInfo.InvariantCulture));
            long grown = new FileInfo(FileOf(name, "ledger")).Length - LedgerBytes;
            if (sum != change * _transfers || grown != _appends * EntryBytes)
            {
                throw new InvalidOperationException($"{DataOf(name)} has the sum {sum} after {_transfers} transfers, "
                    + $"and {grown} more bytes after {_appends} appends.");
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_program?.DisposeAsync() ?? default);
        _nodes.ForEach(node => node.Dispose());
    }

    private async Task StartNodesAsync(string program)
    {
        string[] addresses = [.. s_nodes.Select(_ => $"127.0.0.1:{KeptPort.Take()}")];
        for (int own = 0, other = 1; own < s_nodes.Length; own++, other--)
        {
            _nodes.Add(new TestCommand(
                "dotnet", program, "--node", s_nodes[own], "--data", DataOf(s_nodes[own]), "--listen", addresses[own],
                "--peer", $"{s_nodes[other]}={addresses[other]}")
            {
                Environment = { ["CCR_STOP_WITH_INPUT"] = "1" },
                Pipes = Pipes.All,
            }.Start());
            await _nodes[own].ExpectLineAsync($"Node {s_nodes[own]} is up", TimeSpan.FromMinutes(2));
        }
    }

    private string DataOf(string node) => Path.Combine(root, node);

    private string FileOf(string node, string name) => Path.Combine(new NodeLayout(DataOf(node)).FilesDirectory, name);
}
