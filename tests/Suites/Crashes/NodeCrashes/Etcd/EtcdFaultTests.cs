using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Ccr.Ccrctl;
using Ccr.Demo;
using Ccr.Protocol.Messages;

namespace Ccr.NodeCrashes;

/// <summary>Three nodes with certificates on three etcd members, under load. One history covers all faults.</summary>
[Needs("etcd etcdctl")]
[Trait("Category", "Long")]
public sealed class EtcdFaultTests(ITestOutputHelper output) : IDisposable
{
    /// <summary>For starts and takeovers on a loaded machine.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    /// <summary>From the end of a fault until its doubts have ended. CI shares its cores with other tests.</summary>
    private static readonly TimeSpan DoubtLimit = TimeSpan.FromSeconds(Evidence.Soak.IsOn ? 10 : 30);

    private static readonly TimeSpan LongerThanLease = TimeSpan.FromSeconds(3);

    /// <summary>The first node announces this address, where a proxy listens.</summary>
    private static readonly IPAddress Front = IPAddress.Parse("127.0.0.2");

    private readonly TcpProxy _toEtcd = new(), _toNode = new();
    private LocalEtcd _etcd = null!;
    private AttackCluster _nodes = null!;
    private double _longest;
    private int _resolved;

    public void Dispose()
    {
        _nodes?.Dispose();
        _toEtcd.Dispose();
        _toNode.Dispose();
        _etcd?.Dispose();
    }

    [Fact]
    public Task Nodes_and_members_are_killed_paused_and_cut_off_and_no_outcome_is_mixed() =>
        Evidence.Evidence.OfAsync("processes", "etcd", RunAsync);

    private async Task RunAsync(Evidence.Evidence evidence)
    {
        await StartAsync();
        await using Load load = await Load.OpenAsync(_nodes, TestSeed.Of(46));
        load.Start();
        foreach ((string name, Func<Task> fault) in Faults())
        {
            await CommitsAsync(load, $"before: {name}");
            await fault();
            _toEtcd.Heal();
            _toNode.Heal();
            await _etcd.StartAsync();
            await DoubtsEndAsync(name);
            await RunningAsync();
        }

        await CommitsAsync(load, "at the end");
        await load.StopAsync();
        await _nodes.QuietAsync(Limit);
        await load.CheckAsync();
        output.WriteLine($"{load.Committed} committed, {load.RolledBack} rolled back, {load.Unknown} unknown");
        evidence.Count("actions committed", load.Committed).Count("in doubt, then resolved", _resolved)
            .Count("longest until quiet, seconds", Math.Round(_longest, 1));
    }

    private (string Name, Func<Task> Inject)[] Faults() =>
    [
        .. _nodes.Nodes.Select(node => ($"{node.Name} is killed", (Func<Task>)(() => KillAsync(node)))),
        ("the leader is killed", () => ForAWhileAsync(() => _etcd.Kill(Math.Max(0, _etcd.Leader)))),
        ("two members are killed", () => ForAWhileAsync(() => Array.ForEach([0, 2], _etcd.Kill))),
        ("requests to etcd are blocked", () => TakenOverAsync(_nodes.Nodes[1], () => _toEtcd.BlocksRequests = true)),
        ("responses of etcd are blocked", () => TakenOverAsync(_nodes.Nodes[1], () => _toEtcd.BlocksResponses = true)),
        ("requests to a node are blocked", () => ForAWhileAsync(() => _toNode.BlocksRequests = true)),
        ("responses of a node are blocked", () => ForAWhileAsync(() => _toNode.BlocksResponses = true)),
        ("a paused manager wakes up after its takeover", () => PauseAsync(_nodes.Nodes[2])),
    ];

    private async Task StartAsync()
    {
        _etcd = new LocalEtcd(3);
        await _etcd.StartAsync();
        NodePorts[] ports = [NodePorts.Free(), NodePorts.Free(), NodePorts.Free()];
        int spare = KeptPort.Take();
        Array.ForEach([ports[0].Manager, spare], port => _toNode.Forward(new IPEndPoint(Front, port), port));
        string proxied = _toEtcd.Forward(_etcd);
        _nodes = new AttackCluster(ports, node => new NodeSettings
        {
            HasCertificates = true,
            Cluster = ["--cluster", node == 1 ? proxied : _etcd.Urls, "--cluster:leasems", "2s"],
            MoreOfManager = node == 0 ? ["--host", $"{Front}", "--cluster:takeoverports", $"{spare}"] : [],
        });
        await RunningAsync();
    }

    private async Task RunningAsync()
    {
        _nodes.Nodes.ForEach(node => node.Start());
        await PollAsync(async () => (await StatesAsync()).Values.Count(one => one == "running") == 3, "all nodes run");
        await PollAsync(async () => await Record.ExceptionAsync(_nodes.ReadyAsync) is not TimeoutException, "Servers");
        _nodes.Nodes.ForEach(node => node.RefuseEnd());
    }

    /// <summary>The survivors' doubts end while the node is still down.</summary>
    private async Task KillAsync(AttackNode node)
    {
        await Task.WhenAll(node.Services.Select(service => service.KillAsync()));
        await TakenOverAsync(node, () => { });
        await DoubtsEndAsync($"{node.Name} is taken over");
        await RunningAsync();
    }

    /// <summary>The load goes on, so only the doubts in each living manager's first answer count.</summary>
    private async Task DoubtsEndAsync(string fault)
    {
        Stopwatch clock = Stopwatch.StartNew();
        await Task.WhenAll(_nodes.Nodes.Where(node => node.Manager.IsUp).Select(async node =>
        {
            HashSet<string>? first = null;
            await PollAsync(
                async () => (await node.UnendedAsync())?.Where(one => one.Outcome == Outcome.InDoubt)
                    .Select(one => $"{one.Action} {one.Branch}").ToHashSet() is { } now
                    && !(first ??= now).Overlaps(now),
                $"the doubts of {node.Name} end after: {fault}");
            Interlocked.Add(ref _resolved, first!.Count);
        }));
        _longest = Math.Max(_longest, clock.Elapsed.TotalSeconds);
        string took = $"{fault}: nothing is in doubt after {clock.Elapsed.TotalSeconds:0.0} s";
        output.WriteLine(took);
        Assert.True(clock.Elapsed <= DoubtLimit, took);
    }

    private async Task PauseAsync(AttackNode node)
    {
        await TakenOverAsync(node, node.Manager.Stop);
        node.Manager.Continue();
    }

    private Task TakenOverAsync(AttackNode node, Action fault)
    {
        fault();
        return PollAsync(
            async () => (await StatesAsync()).GetValueOrDefault(node.Name) == "taken-over",
            $"{node.Name} is taken over");
    }

    private static Task ForAWhileAsync(Action fault)
    {
        fault();
        return Task.Delay(LongerThanLease);
    }

    private Task CommitsAsync(Load load, string when)
    {
        int enough = load.Committed + 30;
        return PollAsync(() => Task.FromResult(load.Committed >= enough), $"transactions commit {when}");
    }

    private Task PollAsync(Func<Task<bool>> condition, string what) => Until.TrueAsync(
        async () =>
        {
            await Task.Delay(TimeSpan.FromMilliseconds(100)); // each look opens connections
            return await condition();
        },
        () => $"{what}\n{string.Join('\n', _nodes.Nodes.Select(node => $"{node.Name}: {node.Manager.LastWords()}"))}",
        Limit);

    private async Task<Dictionary<string, string>> StatesAsync()
    {
        using StringWriter json = new();
        Terminal terminal = new(json, TextWriter.Null, TextReader.Null, interactive: false);
        return await CommandLine.RunAsync(["cluster", "--cluster", _etcd.Urls, "--json"], terminal, default) != 0 ? []
            : JsonNode.Parse(json.ToString())!["members"]!.AsArray()
                .ToDictionary(one => (string)one!["node"]!, one => (string)one!["state"]!);
    }
}
