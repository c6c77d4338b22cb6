using System.Net;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Client.Watching;
using Ccr.Monitoring;
using Ccr.Protocol.Messages;
using Ccr.Transport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr.Services.Endpoints;

/// <summary>
/// A node's HTTP port: probes, metrics and the console. It starts before the manager and stops after it, so that a long
/// recovery does not fail the liveness probe.
/// </summary>
internal sealed partial class NodeEndpoints(IPEndPoint address, IServiceProvider services)
    : IHostedService, IConsoleSource, IAsyncDisposable
{
    private const string NoManager = "The manager is starting or stopping, or has no slot in its cluster: see its log.";

    private static readonly TimeSpan LaneTimeout = TimeSpan.FromSeconds(10);

    private readonly CcrManagerService _manager = services.GetRequiredService<CcrManagerService>();
    private readonly CcrManagerOptions _node = services.GetRequiredService<IOptions<CcrManagerOptions>>().Value;
    private HttpServer? _server;
    private PrometheusExporter? _metrics;
    private ConsoleSite? _console;

    public IPEndPoint Address => address;

    /// <summary>The console's address, once it has started.</summary>
    public string Url { get; private set; } = "";

    public bool IsApplication => false;

    public string Socket => Layout.ManagerSocket;

    public string Directory => Layout.Root;

    public IEnumerable<Replica> Replicas => [];

    public IEnumerable<PastProblem> EndedProblems => _manager.Runtime?.Health.History.Ended ?? [];

    private NodeLayout Layout => new(_node.Data);

    public static string AddressFileOf(CcrManagerOptions node) =>
        Path.Combine(new NodeLayout(node.Data).Root, "http.address");

    /// <summary>For /healthz and systemd's watchdog. A manager that is still starting counts as alive.</summary>
    public static Task<bool> IsAliveAsync(CcrManagerService manager, CancellationToken cancellation) =>
        manager.Runtime?.IsAliveAsync(LaneTimeout, cancellation) ?? Task.FromResult(true);

    public Task<NodeHealth> HealthAsync(CancellationToken cancellation) =>
        (_manager.Runtime ?? throw new OperationCanceledException()).Health.GetAsync(cancellation);

    public Task StartAsync(CancellationToken cancellationToken)
    {
        ILogger logger = services.GetRequiredService<ILogger<NodeEndpoints>>();
        HttpTls tls = new(Layout.Tls, [_node.Node, _node.Host ?? "", "localhost", "127.0.0.1", $"{address.Address}"]);
        _server = new HttpServer(
            address, tls, new RareWords(line => HttpRequestFailed(logger, line), TimeProvider.System));
        ManagerGauges.Publish();
        _metrics = new PrometheusExporter();
        _console = new ConsoleSite(this, services.GetServices<IConsoleSection>(), TimeProvider.System);
        HttpAccess access = new(_node, _server.Listener);
        _server.Start((request, caller, cancellation) => RespondAsync(request, caller, access, cancellation));

        IPAddress host = address.Address.Equals(IPAddress.Any) ? IPAddress.Loopback
            : address.Address.Equals(IPAddress.IPv6Any) ? IPAddress.IPv6Loopback : address.Address;
        IPEndPoint reached = new(host, ((IPEndPoint)_server.Listener.LocalEndPoint!).Port);
        bool hasCertificate = Layout.Tls.Exists || Layout.Tls.IsShared;
        Url = $"{(IPAddress.IsLoopback(host) || !hasCertificate ? "http" : "https")}://{reached}/";
        NodeLayout.WriteAddress(AddressFileOf(_node), Url);
        HttpListening(logger, Url);
        if (!IPAddress.IsLoopback(address.Address) && !hasCertificate)
        {
            HttpWithoutCertificates(logger, address);
        }

        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            await server.DisposeAsync().ConfigureAwait(false);
            _console?.Dispose();
            _metrics?.Dispose();
        }
    }

    /// <summary>The HTTP port is open.</summary>
    [LoggerMessage(910, LogLevel.Information, "The console, the metrics and the probes are at {Url}")]
    private static partial void HttpListening(ILogger logger, string url);

    /// <summary>A TLS handshake or an HTTP request failed.</summary>
    /// <remarks>Run <c>curl -v</c> with the client's certificate.</remarks>
    [LoggerMessage(911, LogLevel.Warning, "A request at the HTTP port failed. {Reason}")]
    private static partial void HttpRequestFailed(ILogger logger, string reason);

    /// <summary>Other machines get only the probes.</summary>
    /// <remarks>Run <c>ccrctl node init</c>. Do not proxy the loopback port without authentication.</remarks>
    [LoggerMessage(912, LogLevel.Warning, "Other machines get only the probes at {Address}. The metrics and the "
        + "console need certificates: create them with 'ccrctl node init NAME'.")]
    private static partial void HttpWithoutCertificates(ILogger logger, IPEndPoint address);

    private async Task<EndpointResponse> RespondAsync(
        HttpRequest request, HttpCaller caller, HttpAccess access, CancellationToken cancellation)
    {
        string path = request.Path.Trim('/');
        if (path is "healthz" or "readyz")
        {
            bool passes = (path == "healthz" || _manager.Runtime is { IsReady: true })
                && await IsAliveAsync(_manager, cancellation).ConfigureAwait(false);
            return passes ? EndpointResponse.Text(200, "ok") : EndpointResponse.Text(503, "unavailable");
        }

        return access.Refuse(request, caller)
            ?? (_manager.Runtime is null ? EndpointResponse.Text(503, NoManager)
            : path == "metrics" ? await _metrics!.ScrapeAsync(cancellation).ConfigureAwait(false)
            : await _console!.GetAsync(path, request.Query, cancellation).ConfigureAwait(false));
    }
}
