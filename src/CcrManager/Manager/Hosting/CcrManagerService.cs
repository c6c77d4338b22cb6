using Ccr.Protocol.Names;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr.CcrManager;

/// <summary>
/// The CCR Manager as a service of a generic host: alone in its executable, or inside an application.
/// </summary>
internal sealed class CcrManagerService : IHostedService, IAsyncDisposable
{
    private readonly CcrManagerOptions _options;
    private readonly IHostApplicationLifetime _lifetime;
    private readonly ILogger<CcrManagerService> _logger;
    private readonly TimeProvider _time;
    private readonly IReadOnlyList<IManagerCompanionFactory> _companions;
    private HostedManager? _manager;
    private IManagerRunner? _runner;

    /// <summary>Made by the container; see <see cref="CcrManagerServiceCollectionExtensions.AddCcrManager"/>.</summary>
    public CcrManagerService(
        IOptions<CcrManagerOptions> options, IHostApplicationLifetime lifetime, ILogger<CcrManagerService> logger,
        TimeProvider time, IEnumerable<IManagerCompanionFactory>? companions = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options.Value;
        _lifetime = lifetime;
        _logger = logger;
        _time = time;
        _companions = [.. companions ?? []];
    }

    /// <summary>Who the manager is: node, log, epoch. Null until it is started.</summary>
    public ManagerIdentity? Identity => Runtime?.Self;

    /// <summary>Where peers reach it, "HOST:PORT". Empty until it is started.</summary>
    public string Address => Runtime?.Address ?? "";

    /// <summary>The path of the socket of its Clients and Servers. Empty until it is started.</summary>
    public string SocketPath => Runtime?.Socket ?? "";

    /// <summary>Why it could not go on, or null.</summary>
    public string? Failure => Runtime?.Failure;

    internal ManagerRuntime? Runtime => _manager?.Runtime ?? _runner?.Runtime;

    /// <inheritdoc/>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        ManagerStart start = new(_options, _companions, _time, _logger, End);
        if ((_runner = _options.Runner?.Invoke()) is { } runner)
        {
            await runner.StartAsync(start, cancellationToken).ConfigureAwait(false);
            return;
        }

        await VanishingLog.RefuseAsync(start, cancellationToken).ConfigureAwait(false);
        _manager = await HostedManager.StartAsync(start, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if ((_manager?.StopAsync(cancellationToken) ?? _runner?.StopAsync(cancellationToken)) is { } stopping)
        {
            await stopping.ConfigureAwait(false);
            await DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        IAsyncDisposable? runner = Interlocked.Exchange(ref _runner, null);
        if ((Interlocked.Exchange(ref _manager, null) ?? runner) is { } manager)
        {
            await manager.DisposeAsync().ConfigureAwait(false);
        }
    }

    private void End(string reason, int exitCode) => FailureExit.End(_options, _lifetime, reason, exitCode);
}
