using Ccr.Client;
using Ccr.Common.Time;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Ccr.Http;

/// <summary>
/// A service that joins other nodes' transactions through its own manager. Its work is done at databases of its node
/// (<see cref="BranchContext.Add"/>); it keeps nothing itself that would have to be recovered.
/// </summary>
public sealed partial class CcrService : IHostedService, IBranchResource, IAsyncDisposable
{
    private static readonly TimeSpan DrainMax = TimeSpan.FromSeconds(5), DrainPause = TimeSpan.FromMilliseconds(20);

    /// <summary>Callers need a moment to hear that this replica takes no more branches.</summary>
    private static readonly TimeSpan DrainQuiet = TimeSpan.FromMilliseconds(400);

    private readonly CcrServiceOptions _options;
    private readonly TimeProvider _time;
    private readonly ILogger<CcrService> _logger;
    private readonly AnswerSpace _answers = new();
    private CcrServer? _server;
    private LocationKeeper? _place;
    private NodeName _node;
    private long _incarnation, _activeAt;

    /// <summary>Made by the container; see AddCcrService.</summary>
    public CcrService(IOptions<CcrServiceOptions> options, TimeProvider time, ILogger<CcrService> logger)
    {
        ArgumentNullException.ThrowIfNull(options);
        _options = options.Value;
        _time = time;
        _logger = logger;
    }

    /// <summary>The service's name as a Server.</summary>
    public string Name => _options.Name;

    /// <summary>The Server's side of commitment, or null before the start and after the stop.</summary>
    public CcrServer? Server => Volatile.Read(ref _server);

    /// <summary>Null unless the manager is embedded by AddCcr. Set before the start.</summary>
    internal ReplicaRouter? Router { get; set; }

    /// <summary>The application's client, under AddCcr. Set before the start.</summary>
    internal CcrClient? Client { get; set; }

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        if (string.IsNullOrWhiteSpace(_options.Name) || string.IsNullOrWhiteSpace(_options.NodeData))
        {
            throw new InvalidOperationException(
                $"Set {CcrServiceOptions.Section}:Name (\"osaka.billing\") and {CcrServiceOptions.Section}:NodeData "
                + "(the node's directory).");
        }

        if (_options.RequestWaitMs < Timeout.Infinite || _options.RequestPatienceMs < Timeout.Infinite)
        {
            throw new InvalidOperationException(
                $"{CcrServiceOptions.Section}:RequestWaitMs and RequestPatienceMs are milliseconds, or -1: no limit.");
        }

        NodeLayout layout = new(_options.NodeData);
        // Nothing outlives a start, so that its time orders the incarnations (SEM-7).
        _incarnation = _time.GetUtcNow().ToUnixTimeMilliseconds();
        CcrServerOptions options = new()
        {
            Name = _options.Name,
            Kind = "service",
            Incarnation = _incarnation,
            Addresses = [.. _options.Addresses],
            ManagerSocket = layout.ManagerSocket,
            LocationSocket = layout.LocationSocket,
            RequestPatience = TimeSpan.FromMilliseconds(_options.RequestPatienceMs),
            Program = _options.Name,
            Time = _time,
            Client = Client,
            Log = line => ServiceSession(_logger, line),
            Warnings = new LineLog(_logger),
        };
        // Managers tell the key to those who begin a branch here; the Location Server would tell it to everybody.
        _place = Router is { Network.Certificate: not null } ? null : new LocationKeeper(options);
        _warnings = new RareWords(line => ServiceWarning(_logger, line), _time); // strangers do not fill the log
        string[] marks = _options.RequireResponseHeader ? [ResponseMarks.Announcement] : [];
        Volatile.Write(ref _server, CcrServer.Start(
            options with
            {
                Addresses = [.. options.Addresses, _key, .. marks],
                LocationSocket = null,
                CurrentSocket = Router is { } router ? () => router.Network.Layout().ManagerSocket : null,
                AcceptsNewLog = Router is { Network.HasStore: true },
                OnManagerSeen = manager => RegisterAt(manager.Node, options),
            },
            this));
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public async Task StopAsync(CancellationToken cancellationToken) => await DisposeAsync().ConfigureAwait(false);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        // The web server has stopped, but other replicas still forward the requests of open branches.
        await Poll.UntilAsync(
            () => Router is not { IsListening: true } || Server is not { } running
                || (!running.HasBranches && _time.GetElapsedTime(Volatile.Read(ref _activeAt)) >= DrainQuiet
                    && Router.Network.SinceOffered >= DrainQuiet),
            DrainMax, DrainPause, _time, CancellationToken.None).ConfigureAwait(false);

        if (Interlocked.Exchange(ref _server, null) is { } server)
        {
            _warnings!.End();
            await EndAsync(Interlocked.Exchange(ref _place, null)).ConfigureAwait(false);
            await server.DisposeAsync().ConfigureAwait(false);
            await EndAsync(Router).ConfigureAwait(false);
        }
    }

    /// <summary>Logs a warning, but not too many.</summary>
    internal void Warn(string line) => _warnings?.Say(line);

    private static Task EndAsync(IAsyncDisposable? part) => part?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    /// <summary>A replica that was fenced continues as another node.</summary>
    private void RegisterAt(NodeName node, CcrServerOptions options)
    {
        if (_node != node && _place is { } before && Router is { Network: { HasStore: true } network })
        {
            LocationKeeper next = new(options with { LocationSocket = network.Layout().LocationSocket });
            _ = EndAsync(Interlocked.CompareExchange(ref _place, next, before) == before ? before : next);
        }

        _node = node;
        _place?.NodeIs(node);
    }

    /// <inheritdoc/>
    ValueTask<Refusal?> IBranchResource.BeginAsync(BranchContext branch, CancellationToken cancellation)
    {
        Volatile.Write(ref _activeAt, _time.GetTimestamp());
        branch.HasOnlyEnlistedWork = true;
        branch.Tag = new BranchRequests(_answers) { Network = Router?.Network };
        return new((Refusal?)null);
    }

    /// <inheritdoc/>
    async ValueTask<BranchVote> IBranchResource.PrepareAsync(BranchContext branch, CancellationToken cancellation)
    {
        (branch.Tag as BranchRequests)?.Over();

        // The manager also needs this session for a branch that has only read, until the services below have voted.
        Volatile.Write(ref _activeAt, _time.GetTimestamp());
        BranchVote vote = await branch.PrepareAddedAsync(cancellation).ConfigureAwait(false);
        return vote.Refusal is { } why ? BranchVote.Refuse(branch.Explain(why)) : vote;
    }

    /// <inheritdoc/>
    ValueTask<BranchEnd> IBranchResource.CommitAsync(BranchContext branch, CancellationToken cancellation) =>
        new(BranchEnd.Committed);

    /// <inheritdoc/>
    ValueTask<BranchEnd> IBranchResource.RollbackAsync(BranchContext branch, CancellationToken cancellation)
    {
        (branch.Tag as BranchRequests)?.Over();
        return new(BranchEnd.RolledBack);
    }

    /// <summary>Only ever of a branch that changed nothing at a database: those are ended one by one.</summary>
    async ValueTask<BranchEnd> IBranchResource.CommitOnePhaseAsync(
        BranchContext branch, CancellationToken cancellation)
    {
        (branch.Tag as BranchRequests)?.Over();
        BranchVote vote = await branch.PrepareAddedAsync(cancellation).ConfigureAwait(false);
        return vote.Refusal is { } why
            ? new BranchEnd(DoneOutcome.RolledBack, branch.Explain(why).Text)
            : BranchEnd.Committed;
    }

    /// <inheritdoc/>
    IReadOnlyList<FoundBranch> IBranchResource.Found() => [];

    /// <summary>A service reports on its session with the manager.</summary>
    [LoggerMessage(1020, LogLevel.Information, "{Line}")]
    private static partial void ServiceSession(ILogger logger, string line);

    /// <summary>A service has rejected a request, or could not handle it.</summary>
    /// <remarks>Run <c>ccrctl check</c> at the caller and the service.</remarks>
    [LoggerMessage(1021, LogLevel.Warning, "{Line}")]
    private static partial void ServiceWarning(ILogger logger, string line);
}
