using System.Collections.Concurrent;
using System.Net.Sockets;
using Ccr.Client;
using Ccr.Client.Ambient;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;
using Yarp.ReverseProxy.Forwarder;

namespace Ccr.Sidecar;

/// <summary>
/// Opens and closes the sidecar's ports around Ccr's own start and stop. New work can arrive only while Ccr runs. The
/// ports for drivers and calls stay open until Ccr has finished the last branch.
/// </summary>
internal sealed class SidecarService(IServiceProvider services, SidecarOptions options, CcrRuntime ccr)
    : IHostedLifecycleService, IAsyncDisposable
{
    private readonly ILogger _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(SidecarHost.Name);
    private readonly OpenAttempts _attempts = services.GetRequiredService<OpenAttempts>();
    private readonly Stack<IDisposable> _parts = [];
    private readonly Stack<WebServer> _servers = [];

    /// <summary>For the setting of each port, whether that port is full.</summary>
    private readonly ConcurrentQueue<(string Setting, Func<bool> IsFull)> _ports = [];
    private SocketListener? _control;
    private PassingRelay? _passing;
    private WebServer? _serving;
    private volatile bool _isReady;

    private string? CallsUrl => ccr.Setup.Services.IsEmpty ? null : $"http://127.0.0.1:{options.Calls}";

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        options.Check(ccr.Setup);
        NpgsqlNames.Sidecar.Require(typeof(NpgsqlConnection).Assembly);
        await RemoveOldSocketAsync(cancellationToken);
        SocketListener drivers = Own(new SocketListener(new DriverPort(ccr, _attempts, options.Replicas), _logger));
        drivers.ListenOnLoopback(options.PostgreSql, "Sidecar:PostgreSql");
        _ports.Enqueue(("Sidecar:PostgreSql", () => drivers.Connections.IsFull));
        if (options.Health is { } health)
        {
            HealthEndpoints endpoints = Own(new HealthEndpoints(
                services, () => _isReady, _ports.Where(port => port.IsFull()).Select(port => port.Setting)));
            SidecarMetrics.Publish();
            await StartAsync(new WebServer("Sidecar:Health", health, endpoints.RespondAsync));
        }

        if (CallsUrl is { } calls)
        {
            CallRelay relay = Own(new CallRelay(ccr.Setup.Settings.Services, _attempts));
            WebServer server = new("Sidecar:Calls", calls, relay.RelayAsync)
            {
                HeadBytes = SidecarLimits.CallHeadBytes,
                Malformed = new(_attempts),
            };
            _ports.Enqueue(("Sidecar:Calls", () => server.Connections.IsFull));
            await StartAsync(server);
        }
    }

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        if (options is { Listen: { } listen, Program: { } address })
        {
            ProgramAddress program = new(address);
            ServingRelay joining = Own(new ServingRelay(ccr, _attempts, program));
            _passing = Own(new PassingRelay(services.GetRequiredService<IHttpForwarder>(), program));
            _serving = new(
                "Sidecar:Listen", listen,
                http => TransactionContext.Locate() is WorkPlace.InRequest
                    ? joining.RelayAsync(http)
                    : _passing.RelayAsync(http))
            {
                Filters = [.. SidecarSpans.Filters, .. services.GetServices<IStartupFilter>()],
                TakesPlainHttp2 = true,
            };
            _ports.Enqueue(("Sidecar:Listen", () => _serving.Connections.IsFull || _passing.IsFull));
            await StartAsync(_serving);
        }

        ControlReply open = new(ControlReply.Open) { Port = options.PostgreSql, Calls = CallsUrl };
        _control = Own(new SocketListener(new ControlSocket(ccr, _attempts, open), _logger));
        _control.ListenAt(options.Control, "Sidecar:Control");
        _ports.Enqueue(("Sidecar:Control", () => _control.Connections.IsFull));
    }

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _isReady = true;
        SidecarLog.SidecarReady(_logger, options.Control, options.PostgreSql);
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        _isReady = false;
        return Task.CompletedTask;
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(SidecarLimits.Stop);

        // A request that is being served may still open a transaction of its own.
        _passing?.Stop();
        await (_serving?.StopAsync(limit.Token) ?? Task.CompletedTask);
        await (_control?.DrainAsync(limit.Token) ?? Task.CompletedTask).WaitAsync(cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        while (_servers.TryPop(out WebServer? server))
        {
            await server.DisposeAsync();
        }

        while (_parts.TryPop(out IDisposable? part))
        {
            part.Dispose();
        }
    }

    private Task StartAsync(WebServer server)
    {
        _servers.Push(server);
        return server.StartAsync(services);
    }

    private T Own<T>(T part)
        where T : IDisposable
    {
        _parts.Push(part);
        return part;
    }

    /// <summary>Removes the socket of a killed sidecar, but no running sidecar's, and no file with data.</summary>
    private async Task RemoveOldSocketAsync(CancellationToken cancellation)
    {
        FileInfo file = new(options.Control);
        if (file.Directory is { Exists: false } || file is { Exists: true, Length: > 0 }
            || Directory.Exists(file.FullName))
        {
            throw new ArgumentException(
                $"Sidecar:Control must name a new file in an existing directory, which '{options.Control}' does not.");
        }

        using Socket probe = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await probe.ConnectAsync(new UnixDomainSocketEndPoint(options.Control), cancellation);
        }
        catch (SocketException e)
        {
            if (file.Exists && e.SocketErrorCode == SocketError.ConnectionRefused)
            {
                file.Delete();
            }

            return;
        }

        throw new InvalidOperationException($"Another sidecar listens at '{options.Control}'. Change Sidecar:Control.");
    }
}
