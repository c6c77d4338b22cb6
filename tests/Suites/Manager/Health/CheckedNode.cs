using System.Net;
using System.Text.Json.Nodes;
using Ccr.Ccrctl;
using Ccr.LocationServer;
using Ccr.Resources.Files;
using Ccr.TestSupport;
using Ccr.Transport;
using Microsoft.Extensions.Logging.Abstractions;

namespace Ccr.CcrManager.Tests;

/// <summary>
/// A whole node in the test's process. Other nodes reach each of its three ports through a proxy, which stands for a
/// firewall. The test can put the manager's clock forward.
/// </summary>
internal sealed class CheckedNode(string name) : IAsyncDisposable
{
    private const string Host = "127.0.0.2";

    private readonly SkippingTime _time = new();
    private readonly DirectoryInfo _tls = Directory.CreateTempSubdirectory("ccr-h");
    private LocationService? _location;
    private FilesHostedService? _files;

    public ManagerFixture Manager { get; private set; } = null!;

    public Dictionary<string, TcpProxy> Firewall { get; } = [];

    /// <summary>The node's certificates. It gets a copy of them at its start.</summary>
    public TlsFolder Tls => new NodeLayout(_tls.FullName).Tls;

    public string FileServer { get; set; } = $"{name}.files";

    public async Task StartAsync(CheckedNode? peer = null)
    {
        Manager = await ManagerFixture.StartAsync(name, options =>
        {
            (options.Host, options.PingTimeoutMs) = (Host, 3_600_000);
            foreach (string file in Directory.EnumerateFiles(_tls.FullName, "*", SearchOption.AllDirectories))
            {
                string copy = Path.Combine(options.Data, Path.GetRelativePath(_tls.FullName, file));
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                File.Copy(file, copy);
            }

            if (peer is not null)
            {
                options.Peers[peer.Manager.Node] = peer.Manager.Address;
            }
        }, _time);
        Forward("Manager", Manager.Address);
        Manager.Layout.Prepare();
        _location = await LocationService.StartAsync(
            new() { Node = name, Data = Manager.Folder, Host = Host }, TimeProvider.System, NullLogger.Instance);
        Forward("Location", _location.Address);
        _files = new FilesHostedService(
            new() { Node = name, Data = Manager.Folder, Host = Host, Name = FileServer, WaitLimitMs = 100 }, _time,
            new FakeLifetime(), NullLogger<FilesHostedService>.Instance);
        await _files.StartAsync(CancellationToken.None);
        Forward("Files", (await File.ReadAllTextAsync(Manager.Layout.FilesAddressFile)).Trim());
        await _files.Registered.WaitAsync(Wait.Limit);
    }

    public void CreateCertificate(int yearsAgo = 0) =>
        Tls.Create(NodeName.Parse(name), group: null, DateTimeOffset.UtcNow.AddYears(-yearsAgo));

    public void Trust(CheckedNode other) => Tls.Trust(other.Tls.NodeCertificate).Dispose();

    public void Skip(int seconds) => _time.Skip(seconds);

    public Task<CcrClient> ConnectAsync() => CcrClient.ConnectAsync(Manager.Layout.ManagerSocket);

    /// <summary>Opens a transaction and rolls it back. Returns the error, or null.</summary>
    public async Task<string?> TryOpenAsync(string server)
    {
        await using CcrClient client = await ConnectAsync();
        try
        {
            await using AtomicAction action = await client.TransOpenAsync([server]);
            return null;
        }
        catch (CcrException e)
        {
            return e.Message;
        }
    }

    public Task FindsAsync(string server) =>
        Until.TrueAsync(async () => await TryOpenAsync(server) is null, $"{name} finds {server}");

    public async Task<(int Code, string Text)> CcrctlAsync(params string[] arguments)
    {
        using StringWriter text = new();
        Terminal pipe = new(text, text, TextReader.Null, interactive: false);
        return (await CommandLine.RunAsync(["--data", Manager.Folder, .. arguments], pipe, default), text.ToString());
    }

    public async Task<JsonNode[]> ProblemsAsync() =>
        [.. JsonNode.Parse((await CcrctlAsync("check", "--json")).Text)!["problems"]!.AsArray().Select(one => one!)];

    /// <summary>Waits for a problem, while the clock gains so many seconds with each look.</summary>
    public async Task<JsonNode> ReportsAsync(string kind, int skipSeconds = 0, string words = "")
    {
        JsonNode[] all = [];
        await Until.TrueAsync(
            async () =>
            {
                Skip(skipSeconds);
                await Task.Delay(TimeSpan.FromMilliseconds(100)); // probes take real time
                return Array.Exists(all = await ProblemsAsync(), IsWanted);
            },
            () => $"{name} reports {kind} {words}, but has [{string.Join(", ", all.AsEnumerable())}]", Wait.Limit);
        return all.First(IsWanted);

        bool IsWanted(JsonNode one) =>
            (string?)one["kind"] == kind && $"{one["cause"]}".Contains(words, StringComparison.Ordinal);
    }

    public Task RecoversAsync() =>
        Until.TrueAsync(async () => (await CcrctlAsync("check")).Code == 0, $"{name} has no problem");

    public async ValueTask DisposeAsync()
    {
        await (_files?.StopAsync(CancellationToken.None) ?? Task.CompletedTask);
        await (_location?.DisposeAsync() ?? default);
        await (Manager?.DisposeAsync() ?? default);
        Firewall.Values.ToList().ForEach(proxy => proxy.Dispose());
        _tls.Delete(recursive: true);
    }

    private void Forward(string part, string address)
    {
        IPEndPoint announced = IPEndPoint.Parse(address.Replace("tcp:", "", StringComparison.Ordinal));
        (Firewall[part] = new TcpProxy()).Forward(announced, announced.Port);
    }

    private sealed class SkippingTime : TimeProvider
    {
        private long _skipped;

        public void Skip(int seconds) => Interlocked.Add(ref _skipped, seconds * TimestampFrequency);

        public override long GetTimestamp() => base.GetTimestamp() + Interlocked.Read(ref _skipped);
    }
}
