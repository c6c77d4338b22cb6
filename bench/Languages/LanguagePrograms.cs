using System.Diagnostics;
using System.Globalization;
using Ccr.Bench.Db;
using Ccr.Bench.Replicas;
using Ccr.Databases.Testing;
using Ccr.Demo;

namespace Ccr.Bench.Languages;

/// <summary>A shop in Node.js and a service in Python, each with a sidecar, and the same pair in .NET.</summary>
internal sealed class LanguagePrograms : IAsyncDisposable
{
    internal const string ShopSidecar = "the shop's sidecar", DepotSidecar = "the service's sidecar";
    internal const string Node = "Node.js", Python = "Python", DotNetShop = ".NET shop", DotNetDepot = ".NET service";

    private static readonly TimeSpan s_limit = TimeSpan.FromMinutes(2);
    private static readonly string s_programs = Path.Combine(ThisBuild.RepositoryRoot, "bench/Languages/programs");

    private readonly List<SidecarProcess> _sidecars = [];
    private readonly Dictionary<string, TestProcess> _processes = [];

    /// <summary>The process ID of one of the programs.</summary>
    internal int this[string name] => _processes[name].Id;

    internal async Task StartAsync(ReplicaServers servers)
    {
        Prerequisites.Require("node", "npm", "/usr/lib/python3/dist-packages/psycopg/__init__.py");
        string[] connections = [.. servers.All.Select((one, at) => one.TcpConnectionString(DbAddresses.Names[at]))];
        string[] urls =
            [.. servers.All.Select((one, at) => $"postgresql://ccr@127.0.0.1:{one.Port}/{DbAddresses.Names[at]}")];
        string orders = $"Ccr:Databases:orders:Connection={connections[0]}";
        string stock = $"Ccr:Databases:stock:Connection={connections[1]}";
        (Uri python, Uri dotNetShop, Uri dotNetDepot) = (NewAddress(), NewAddress(), NewAddress());

        SidecarProcess depot =
            await AddSidecarAsync(DepotSidecar, "depot", stock, "Ccr:ServeAs=depot", $"Sidecar:Program={python}");
        SidecarProcess shop =
            await AddSidecarAsync(ShopSidecar, "shop", orders, stock, $"Ccr:Services:depot={depot.Url}");
        TestCommand service = new(
            "/usr/bin/python3", "-B", $"{s_programs}/depot.py", $"{python.Port}", $"{depot.PostgreSqlPort}", urls[1]);
        service.Environment["CCR_SOCKET"] = depot.Socket;
        service.Environment["PYTHONPATH"] = Path.Combine(ThisBuild.RepositoryRoot, "src/Packages/python");
        await AddAsync(Python, service);
        await AddAsync(
            DotNetDepot, new(["dotnet", .. CommitWay.Current, "ccr-service", .. connections, $"{dotNetDepot}"]));
        await AddAsync(
            DotNetShop,
            new(["dotnet", .. CommitWay.Current, "web", .. connections, $"{dotNetDepot}", $"{dotNetShop}"]));
        _processes[Node] = new TestCommand(Prerequisites.Find("node"), await InstallShopAsync())
        {
            Environment =
            {
                ["CCR_SOCKET"] = shop.Socket,
                ["CCR_CALLS"] = $"http://127.0.0.1:{shop.CallsPort}",
                ["PGPORT"] = $"{shop.PostgreSqlPort}",
                ["ORDERS"] = urls[0],
                ["STOCK"] = urls[1],
                ["DOTNET_SHOP"] = $"{dotNetShop}",
                ["PYTHON_DEPOT"] = $"{python}",
            },
            Pipes = Pipes.All,
        }.Start();
    }

    /// <summary>Several ways, with commas between them, share the clients. A failed transaction throws.</summary>
    internal async Task<LanguageTurn> TurnAsync(string ways, int clients, double seconds)
    {
        Dictionary<string, double> before = _processes.Keys.ToDictionary(name => name, CpuMsOf);
        await _processes[Node].Input.WriteLineAsync(
            string.Create(CultureInfo.InvariantCulture, $"{ways} {clients} {seconds}"));
        double[] answer = [.. (await _processes[Node].ExpectLineAsync(limit: s_limit)).Split(' ')
            .Select(number => double.Parse(number, CultureInfo.InvariantCulture))];
        return new LanguageTurn(
            answer[0] / answer[1],
            before.ToDictionary(one => one.Key, one => (CpuMsOf(one.Key) - one.Value) / answer[0]));
    }

    internal long PeakBytesOf(string name)
    {
        using Process process = Process.GetProcessById(this[name]);
        return process.PeakWorkingSet64;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (TestProcess process in _processes.Values.Except(_sidecars.Select(one => one.Process)))
        {
            process.Dispose();
        }

        await Task.WhenAll(_sidecars.Select(one => one.DisposeAsync().AsTask()));
    }

    private static Uri NewAddress() => new($"http://127.0.0.1:{KeptPort.Take()}/");

    /// <summary>Puts the shop beside the samples' packages and ccr-client, and returns its path.</summary>
    private static async Task<string> InstallShopAsync()
    {
        string folder = Directory.CreateDirectory(Path.Combine(ThisBuild.Artifacts, "bench-languages")).FullName;
        string samples = Path.Combine(ThisBuild.RepositoryRoot, "samples/languages");
        foreach (string file in (string[])[$"{samples}/package.json", $"{s_programs}/shop.mjs"])
        {
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)), overwrite: true);
        }

        string package = Path.Combine(ThisBuild.RepositoryRoot, "src/Packages/node");
        string[] install =
            ["install", "--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund", "--no-save", package];
        await new TestCommand([Prerequisites.Find("npm"), .. install]) { Directory = folder }.RunAsync();
        return Path.Combine(folder, "shop.mjs");
    }

    private double CpuMsOf(string name)
    {
        using Process process = Process.GetProcessById(this[name]);
        return process.TotalProcessorTime.TotalMilliseconds;
    }

    private async Task<SidecarProcess> AddSidecarAsync(string name, string application, params string[] settings)
    {
        _sidecars.Add(await SidecarProcess.StartAsync(application, settings));
        _processes[name] = _sidecars[^1].Process;
        return _sidecars[^1];
    }

    private async Task AddAsync(string name, TestCommand command)
    {
        _processes[name] = (command with { Pipes = Pipes.All }).Start();
        await _processes[name].ExpectLineAsync("ready", s_limit);
    }
}

/// <summary>The result of one turn.</summary>
/// <param name="PerSecond">The transactions in a second.</param>
/// <param name="CpuMs">Each program's CPU time for one transaction.</param>
internal sealed record LanguageTurn(double PerSecond, Dictionary<string, double> CpuMs);
