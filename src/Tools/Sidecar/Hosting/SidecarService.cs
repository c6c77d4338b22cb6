using System.Net.Sockets;
using Ccr.Client;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Ccr.Sidecar;

/// <summary>
/// Opens and closes the sidecar's ports around Ccr's own start and stop. New work can arrive only while Ccr runs. The
/// ports for drivers and calls stay open until Ccr has finished the last branch.
/// </summary>
internal sealed class SidecarService(IServiceProvider services, SidecarOptions options, CcrRuntime ccr)
    : IHostedLifecycleService, IAsyncDisposable
{
    private readonly ILogger _logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(SidecarHost.Name);
    private readonly OpenAttempts _attempts = new();
    private readonly Stack<IDisposable> _parts = [];
    private readonly Stack<WebServer> _servers = [];
    private SocketListener? _control;
    private WebServer? _serving;
    private volatile bool _isReady;

    private string? CallsUrl => ccr.Setup.Services.IsEmpty ? null : $"http://127.0.0.1:{options.Calls}";

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        options.Check(ccr.Setup);
        NpgsqlNames.Sidecar.Require(typeof(NpgsqlConnection).Assembly);
        await RemoveOldSocketAsync(cancellationToken);
        Own(new SocketListener(new DriverPort(ccr, _attempts), _logger))
            .ListenOnLoopback(options.PostgreSql, "Sidecar:PostgreSql");
        if (options.Health is { } health)
        {
            HealthEndpoints endpoints = Own(new HealthEndpoints(services, () => _isReady));
            _servers.Push(await WebServer.StartAsync(services, "Sidecar:Health", health, endpoints.RespondAsync));
        }

        if (CallsUrl is { } calls)
        {
            CallRelay relay = Own(new CallRelay(ccr.Setup.Settings.Services, _attempts));
            _servers.Push(await WebServer.StartAsync(services, "Sidecar:Calls", calls, relay.RelayAsync));
        }
    }

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        if (options is { Listen: { } listen, Program: { } program })
        {
            ServingRelay relay = Own(new ServingRelay(ccr, _attempts, program));
            _servers.Push(_serving = await WebServer.StartAsync(
                services, "Sidecar:Listen", listen, relay.RelayAsync, services.GetServices<IStartupFilter>()));
        }

        ControlReply open = new(ControlReply.Open) { Port = options.PostgreSql, Calls = CallsUrl };
        _control = Own(new SocketListener(new ControlSocket(ccr, _attempts, open), _logger));
        _control.ListenAt(options.Control, "Sidecar:Control");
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
