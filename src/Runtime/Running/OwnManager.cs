using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Resources.Xa;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr;

/// <summary>The manager inside the program, with the databases of its own log and of the logs that it adopts.</summary>
internal sealed class OwnManager : IManagerCompanionFactory, IAsyncDisposable
{
    /// <summary>A caller that has moved can finish a branch only when the service answers at its address.</summary>
    private const int ServiceStartMs = 2_000;

    private readonly CcrSetup _setup;
    private readonly EmbeddedCcrManager _manager;
    private readonly List<NodeDatabases> _databases = [];
    private readonly Lock _lock = new();
    private NodeDatabases? _own;
    private string _left = "";

    /// <param name="setup">The program's setup.</param>
    /// <param name="lifetime">Asked to stop when the manager cannot go on.</param>
    /// <param name="options">Null: those of the log's directory.</param>
    /// <param name="store">Null: that directory.</param>
    /// <param name="onlyAdopts">True: it has no log of its own, and recovers those of dead processes.</param>
    public OwnManager(
        CcrSetup setup, IHostApplicationLifetime? lifetime, EmbeddedCcrManagerOptions? options = null,
        ISlotStore? store = null, bool onlyAdopts = false)
    {
        _setup = setup;
        // Not the container's clock: a program's tests stop that one.
        _manager = new EmbeddedCcrManager(
            Options.Create(options ?? LogPlace.Of(setup)),
            lifetime ?? new ApplicationLifetime(setup.Loggers.CreateLogger<ApplicationLifetime>()),
            setup.Loggers.CreateLogger<EmbeddedCcrManager>(), TimeProvider.System,
            [this, new OwnLocationServer.Factory(setup)], setup.Configuration)
        {
            AdoptsAtStart = true,
            Store = store,
            OnlyAdopts = onlyAdopts,
            Network = setup.Network,
        };
    }

    /// <summary>Why it could not go on, or null.</summary>
    public string? Failure => _manager.Failure;

    /// <summary>Null until it is started.</summary>
    public ManagerIdentity? Identity => _manager.Identity;

    /// <summary>Null until it is started, and after it has stopped.</summary>
    public NodeLayout? Layout => _manager.Layout;

    /// <summary>Recovers the logs of dead processes. Null until it is started.</summary>
    public Adoption? Adoption => _manager.Adoption;

    /// <summary>Null until it is started, and after it has stopped.</summary>
    public HealthMonitor? Health => _manager.Own?.Runtime.Health;

    private NodeDatabases Own => Running.Single(one => !one.IsAdopted);

    /// <summary>Why the databases have refused the log; null where they were not asked.</summary>
    private string? Reason { get; init; }

    private NodeDatabases[] Running
    {
        get
        {
            lock (_lock)
            {
                return [.. _databases.Where(one => one.IsRunning)];
            }
        }
    }

    /// <summary>One that keeps its log in a directory. That is logged, with the reason.</summary>
    public static OwnManager InDirectory(CcrSetup setup, IHostApplicationLifetime? lifetime, string reason)
    {
        EmbeddedCcrManagerOptions options = LogPlace.Of(setup);
        HostingLog.Store(setup.Logger, options.Application, $"the directory {options.Root}", reason);
        return new OwnManager(setup, lifetime, options) { Reason = setup.WhyDirectory is null ? reason : null };
    }

    /// <summary>Starts it, and finishes what earlier runs left prepared.</summary>
    public async Task<NodeLayout> StartAsync(CancellationToken cancellation)
    {
        try
        {
            await _manager.StartAsync(cancellation).ConfigureAwait(false);
        }
        catch (Exception e)
            when (_manager.Store is null
                && e is FormatException or IOException { InnerException: IOException or UnauthorizedAccessException })
        {
            throw new IOException(
                $"{e.Message} UseLog, or the setting Ccr:LogFolder, names that directory."
                + (Reason is null ? "" : $" The log needs a directory, because {Reason}."), e);
        }

        _own = Own;
        foreach (XaDatabase database in _setup.Databases.Values)
        {
            database.BeforeUse ??= () => BeforeUse(database);
        }

        _left = await FinishAsync(isLast: false, cancellation).ConfigureAwait(false);
        return _manager.Layout!;
    }

    /// <summary>The start of one that only adopts: it finishes what it finds now, and keeps looking.</summary>
    public async Task AdoptAsync(CancellationToken cancellation)
    {
        await _manager.StartAsync(cancellation).ConfigureAwait(false);
        if (await FinishAsync(isLast: false, cancellation).ConfigureAwait(false) is [_, ..] left)
        {
            HostingLog.NotRecovered(_setup.Logger, left);
        }
    }

    /// <summary>True while <see cref="BeforeUse"/> has to write.</summary>
    public bool IsUnused(XaDatabase database) => _own!.IsUnused(database.Name);

    /// <summary>A branch is about to begin in a database.</summary>
    public void BeforeUse(XaDatabase database)
    {
        _own!.IsInUse(database.Name);
        ThrowIfFailed(); // a database could still decide, without the manager
    }

    /// <summary>The databases are registered: what could not be reached before may be at a new address.</summary>
    public async Task EndStartAsync(CancellationToken cancellation)
    {
        if (_left.Length > 0 && Own.HasReplacements)
        {
            _left = await FinishAsync(isLast: false, cancellation).ConfigureAwait(false);
        }

        cancellation.ThrowIfCancellationRequested();
        ThrowIfFailed();
        if (_left.Length > 0)
        {
            HostingLog.NotRecovered(_setup.Logger, _left);
        }
    }

    /// <summary>Finishes what the program has left to it, and stops.</summary>
    public async Task StopAsync(CancellationToken hurry)
    {
        if (Failure is null && await FinishAsync(isLast: true, hurry).ConfigureAwait(false) is [_, ..] left)
        {
            HostingLog.LeftBehind(_setup.Logger, left);
            hurry = new CancellationToken(canceled: true); // it was waited for already
        }

        await _manager.StopAsync(hurry).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => _manager.DisposeAsync();

    IManagerCompanion IManagerCompanionFactory.Create()
    {
        lock (_lock)
        {
            _databases.RemoveAll(one => one.IsOver);
            _databases.Add(new NodeDatabases(_setup.Recovery));
            return _databases[^1];
        }
    }

    private void ThrowIfFailed()
    {
        if (Failure is { } failure)
        {
            throw new CcrManagerLostException(failure);
        }
    }

    private async Task<string> FinishAsync(bool isLast, CancellationToken cancellation)
    {
        using CancellationTokenSource enough = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        int timeoutMs = _setup.Settings.RecoveryTimeoutMs;
        bool isServiceStart = !isLast && _manager.Store is not null && _setup.Settings.ServeAs is not null;
        enough.CancelAfter(isServiceStart && timeoutMs is < 0 or > ServiceStartMs ? ServiceStartMs : timeoutMs);
        IReadOnlyList<string>[] left =
            await Task.WhenAll(Running.Select(one => one.FinishAsync(isLast, enough.Token))).ConfigureAwait(false);
        return string.Join(' ', left.SelectMany(one => one).Distinct());
    }
}
