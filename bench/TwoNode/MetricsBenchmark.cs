using Ccr.Bench.Log;
using Ccr.Bench.Replicas;
using Ccr.Client;
using Ccr.Demo;

namespace Ccr.Bench.TwoNode;

/// <summary>
/// What monitoring costs. Two pairs of ccr-manager take turns of one second. In one pair, both managers have an HTTP
/// port and are scraped in each turn. The other pair has no such port, and so records nothing.
/// </summary>
internal sealed class MetricsBenchmark : IBenchmark
{
    private const int Clients = 64, WarmUpPairs = 10, Pairs = 30;

    public string Name => "metrics";

    public string Group => "core";

    public string Summary => "Transactions over two nodes, with metrics scraped every second and without";

    public async Task RunAsync(IReport report, CancellationToken cancellation)
    {
        using LogScratch scratch = new();
        await using Nodes plain = new(), scraped = new();
        await plain.StartAsync(Path.Combine(scratch.Root, "plain"), withHttp: false);
        await scraped.StartAsync(Path.Combine(scratch.Root, "http"), withHttp: true);
        PairedFigure warmUp = new("", "", "");
        PairedFigure figure = new($"scraped every second, {Clients} clients", "a second", "without --http");
        for (int pair = 0; pair < WarmUpPairs + Pairs; pair++)
        {
            cancellation.ThrowIfCancellationRequested();
            report.Progress($"metrics: pair {pair + 1} of {WarmUpPairs + Pairs}");
            await (pair < WarmUpPairs ? warmUp : figure).AddAsync(scraped.TurnAsync, plain.TurnAsync);
        }

        report.Add(figure.AtLeast(0.97));
    }

    private sealed class Nodes : IAsyncDisposable
    {
        private readonly HttpClient _scraper = new(new SocketsHttpHandler { UseProxy = false });
        private readonly Stack<IDisposable> _processes = [];
        private readonly List<string> _urls = [];
        private CcrClient[] _clients = [];

        public async Task StartAsync(string root, bool withHttp)
        {
            Directory.CreateDirectory(root);
            string[] peer = [];
            foreach (string node in (string[])["osaka", "tokyo"])
            {
                string data = Path.Combine(root, node), listen = $"127.0.0.1:{KeptPort.Take()}";
                string http = withHttp ? $"127.0.0.1:{KeptPort.Take()}" : "";
                _urls.AddRange(withHttp ? [$"http://{http}/metrics"] : []);
                _processes.Push(ServiceProcess.Start(
                    "manager", ["--node", node, "--data", data, "--listen", listen, "--http", http, .. peer], null,
                    data + ".txt"));
                await Until.TrueAsync(() => File.Exists(new NodeLayout(data).ManagerAddressFile), $"{node} starts");
                _processes.Push(await ChildProcess.StartAsync("server", node, data));
                peer = ["--peer", $"{node}={listen}"];
            }

            string socket = new NodeLayout(Path.Combine(root, "tokyo")).ManagerSocket;
            _clients = await Task.WhenAll(Enumerable.Range(0, Clients).Select(_ => CcrClient.ConnectAsync(socket)));
            await Until.TrueAsync(FindsServersAsync, "the nodes find each other's Servers");
        }

        public async Task<double> TurnAsync()
        {
            Task<List<long>> load = ActionLoad.MeasureAsync(_clients, seconds: 1);
            await Task.WhenAll(_urls.Select(_scraper.GetByteArrayAsync));
            return (await load).Count;
        }

        public async ValueTask DisposeAsync()
        {
            await Task.WhenAll(_clients.Select(client => client.DisposeAsync().AsTask()));
            _processes.ToList().ForEach(process => process.Dispose());
            _scraper.Dispose();
        }

        private async Task<bool> FindsServersAsync()
        {
            try
            {
                await using AtomicAction action = await _clients[0].TransOpenAsync(["tokyo.noop", "osaka.noop"]);
                return true;
            }
            catch (CcrRefusedException refused) when (refused.IsTransient)
            {
                return false;
            }
        }
    }
}
