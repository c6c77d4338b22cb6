using Ccr.CcrManager.Health;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Manager.Links;
using Ccr.CcrManager.Operator;
using Ccr.CcrManager.Replicas;
using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager;

/// <summary>
/// The CCR Manager's Communication Coordinator. It owns the connections of Clients, Servers and peer managers. It
/// dispatches each incoming message to the lane that runs its Transaction Coordinator, and routes the lanes' output.
/// </summary>
internal sealed class CommunicationCoordinator : IAsyncDisposable
{
    private readonly CcrManagerOptions _options;
    private readonly ManagerState _state;
    private readonly LaneSet _lanes;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly NodeCredentials? _credentials;
    private readonly SocketAccess _access;
    private readonly LinkDialer _dialer;
    private readonly LinkReceiver _linkReceiver;
    private readonly LinkWatch _linkWatch;
    private readonly ReplicaLinks _replicas;
    private readonly TraceHandler _traces;
    private readonly PeerHealth _peerHealth;
    private readonly HealthSurvey _survey;
    private PortHealth? _ports;
    private FrameListener? _peerListener;
    private FrameListener? _sessionListener;
    private int _isTickingLinks;

    public CommunicationCoordinator(
        CcrManagerOptions options, ManagerState state, LaneSet lanes, ManagerFailure failure,
        Func<IEnumerable<Counter>> counters, TimeProvider time, ILogger logger)
    {
        (_options, _state, _lanes, _time, _logger) = (options, state, lanes, time, logger);
        (ILogHome home, StartupPeers first) = (state.Home, state.StartupPeers);
        Sessions = new SessionTable(time);
        ServerRegistry registry = new(time);
        LocationHandler location = new(Self.Node, registry, options, time) { Lanes = lanes };

        OwnLog own = new(state.Log, failure.LogIsOld);
        Links = new LinkTable(Self, own, state.Peers, lanes, time, logger);
        _credentials = options.Network?.Certificate is { } certificate
            ? NodeCredentials.Of(certificate)
            : home.Membership?.Credentials ?? NodeCredentials.OfNode(state.Layout.Tls);
        _dialer = new LinkDialer(Links, first, lanes, options, _credentials, time, logger)
        {
            IsOfSharedStore = home.IsSupervised,
        };
        (location.NeverReached, location.TlsFailureFor) = (NeverReached, TlsFailureFor);
        _replicas = new ReplicaLinks(Links, _dialer, location, registry, options, home, time);
        (location.Replicas, Links.Replicas, Links.ReplacedLogs) = (_replicas, _replicas, new(Links, lanes));
        _traces = new TraceHandler(Self.Node, state.Trace, _dialer.Send, options.TraceTimeoutMs, time);
        LinkHandshake handshake = new(Links, own, first, _dialer.IsAlive, lanes.Count, time, logger);
        Completions = new CompletionWatch(lanes, new CompletionRoutes(Links, _dialer, home), time);
        (Locks, Rollbacks) = (new ServerLocks(registry, time), new RecentRollbacks(time));
        OpenViews views = new(lanes, Sessions, Links, Locks, time);
        CallQueries calls = new(Links, _dialer, lanes, time) { Databases = () => Handlers!.Databases };
        _linkReceiver =
            new(Links, handshake, lanes, _traces, views, Completions, new(Links, Sessions), calls, time, logger);
        _dialer.Sink = _linkReceiver;
        Links.Osi = new OsiNetwork(Links, handshake, _linkReceiver, lanes, options, _credentials, time, logger);
        _linkWatch = new LinkWatch(Links, options, time);
        Router = new LaneRouter(Sessions, Links, _dialer, location, calls);

        StatusReporter status = new(Links, Sessions, registry, counters, time);
        OperatorHandler operators = new(lanes, Links, _traces, views, Rollbacks, status, state.Held, logger);
        Handlers = new(new ActionNumbers(Self), registry, location, Links, operators, Completions, _linkReceiver.Waits)
        {
            Calls = calls,
        };
        _peerHealth = new PeerHealth(Links, _dialer, options);
        _linkReceiver.Survey = Handlers.Survey = _survey = new(Links, _dialer, _peerHealth, home.Membership, time);
        _access = SocketAccess.Of(options.Access);
        SessionReceiver = new SessionReceiver(
            Self, Sessions, lanes, Handlers, new SessionRights(_access, logger), options, time, logger);
    }

    /// <summary>The connections of Clients and Servers.</summary>
    public SessionTable Sessions { get; }

    /// <summary>The connections to peer managers.</summary>
    public LinkTable Links { get; }

    /// <summary>Admits sessions, and dispatches their messages.</summary>
    public SessionReceiver SessionReceiver { get; }

    /// <summary>Handles the requests that belong to no lane.</summary>
    public SessionHandlers Handlers { get; }

    /// <summary>Finds the connection for each message that a lane sends.</summary>
    public LaneRouter Router { get; }

    /// <summary>Notifies those who wait for the end of a transaction.</summary>
    public CompletionWatch Completions { get; }

    /// <summary>Asks this node's Servers for their locks.</summary>
    public ServerLocks Locks { get; }

    /// <summary>This node's recent rollbacks.</summary>
    public RecentRollbacks Rollbacks { get; }

    private ManagerIdentity Self => _state.Log.Self;

    /// <summary>Accepts connections from now on. The lanes must already have the log's records.</summary>
    /// <returns>False if the manager opens no port, because it can have no peer.</returns>
    public bool Listen()
    {
        (ILogHome home, NodeLayout layout) = (_state.Home, _state.Layout);
        FrameListenerOptions options = new() { Time = _time, Log = line => ManagerLog.Listener(_logger, line) };
        bool isAlone = !home.ExpectsPeers && _options.Network is null && Links.Book.Known.Count == 0;
        FrameListenerOptions peers = options with
        {
            ConnectionsMax = ManagerLimits.LinksMax,
            Credentials = _credentials,
            Access = _access,
            Host = _options.Host,
        };
        ListenAddresses listen = ListenAddresses.Parse(_options.Listen);
        Links.Osi.Start(listen.Osi, peers);
        _peerListener = isAlone || listen.Tcp is null ? null : FrameListener.Start(
            "tcp:" + listen.Tcp, _linkReceiver, peers with { AnnouncedPort = _options.AnnouncedPort });
        Links.Address = _peerListener?.Address["tcp:".Length..] ?? Links.Osi.Address ?? "";
        if (Platform.IsPortable && _credentials is null && Links.Address.Length > 0)
        {
            ManagerLog.PortsOpen(_logger, Self.ToString());
        }

        if (_options is { Network: { } network, IsAdopted: false })
        {
            network.Own = _replicas.Own;
        }

        _lanes.Kick();
        FrameListenerOptions sessions = options with
        {
            ConnectionsMax = SessionLimits.ConnectionsMax,
            GroupId = _access.GroupId,
            TakesOwnProcess = _options.TakesOwnProcess,
            OwnProcessOnly = !home.HasSocket,
        };
        _sessionListener = FrameListener.Start("unix:" + layout.ManagerSocket, SessionReceiver, sessions);
        if (home is { ExpectsPeers: true, HasSocket: true })
        {
            layout.WriteOsiAddress(Links.Osi.Address);
            NodeLayout.WriteAddress(layout.ManagerAddressFile, Links.Address);
        }

        return !isAlone;
    }

    /// <summary>Adds the checks of peers, Servers and certificates.</summary>
    public void ReportTo(HealthMonitor health)
    {
        _survey.Health = health;
        health.Add(_peerHealth);
        health.Add(new ServerHealth(Handlers.Registry, _state.Layout));
        health.Add(_credentials is null
            ? null
            : new CertificateHealth(_credentials, _options.Network?.Certificate?.Directory, _time));
        if (_options.Network is null) // the replicas of services need only the manager's port
        {
            _ports = new PortHealth(
                Links, Handlers.Location, _options, _credentials, _state.Layout.Tls, _time, _logger);
            health.Add(_ports);
            health.Add(new BlockerHealth(Locks));
            health.Add(new MissedServerHealth(Self.Node, Handlers.Location.Servers, Handlers.Registry, _ports, _time));
        }
    }

    /// <summary>Dials peers, and enforces the timeouts of connections and requests.</summary>
    public void Tick()
    {
        SessionReceiver.Tick();
        if (Interlocked.Exchange(ref _isTickingLinks, 1) == 0) // the peer table waits while its store is down
        {
            _replicas.Tick();
            _linkWatch.Tick();
            _dialer.Tick();
            Links.Osi.Tick();
            _ports?.Tick();
            Volatile.Write(ref _isTickingLinks, 0);
        }

        _traces.Tick();
        Completions.Tick();
    }

    /// <summary>Closes all connections and listeners.</summary>
    public async ValueTask DisposeAsync()
    {
        _replicas.Dispose();
        if (_ports is not null)
        {
            await _ports.DisposeAsync().ConfigureAwait(false);
        }

        await _dialer.DisposeAsync().ConfigureAwait(false);
        Links.Close(null, $"Node {Self.Node} has stopped.");
        await Links.Osi.DisposeAsync().ConfigureAwait(false);
        if (_sessionListener is not null)
        {
            await _sessionListener.DisposeAsync().ConfigureAwait(false);
        }

        if (_peerListener is not null)
        {
            await _peerListener.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>A Server whose name begins with a peer's name belongs to that peer. Any peer may have others.</summary>
    private string? TlsFailureFor(string server)
    {
        NodeName[] peers = [.. _options.PeerAddresses().Keys.Union(Links.Book.Known.Select(one => one.Identity.Node))];
        NodeName[] named = Array.FindAll(peers, node => server.StartsWith($"{node}.", StringComparison.Ordinal));
        return (named.Length > 0 ? named : peers)
            .Select(node => _dialer.TlsFailureOf(node) ?? _ports?.CertificateFailureOf(node))
            .FirstOrDefault(why => why is not null);
    }

    private string? NeverReached() => _options.Peers.Keys.FirstOrDefault(peer => NodeName.Parse(peer) is var node
        && node != Self.Node && Links.Book.Find(node) is null && !_dialer.IsAnsweredByReplica(node)
        && !Links.Book.Retired.Contains(node));
}
