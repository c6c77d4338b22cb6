using System.Collections.Concurrent;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.Client.Settings;
using Ccr.Osi;
using Ccr.Protocol.Apdus;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Links;

/// <summary>A node's OSI stack: its listener, the sockets of all associations, and its partners (ADR 26).</summary>
internal sealed class OsiNetwork : IFrameSink, IAsyncDisposable
{
    /// <summary>The highest limit for one peer. It leaves the listener room to refuse callers with a reason.</summary>
    public const int AssociationsMax = 8_000;

    private const int LogLinesMax = 50;

    private static readonly FramedConnectionOptions SocketOptions = new()
    {
        IsUnframed = true,
        FrameOctetsMax = TransportLimits.OutOctetsMax,
        ReceiveBufferOctets = 4 << 10,
    };

    private readonly ConcurrentDictionary<OsiConnection, bool> _connections = new();
    private readonly Dictionary<LinkId, AssociationGroup> _partnerLinks = [];
    private readonly List<Partner> _partners = [];
    private readonly Lazy<OsiIdentifiers> _identifiers;
    private readonly NodeCredentials? _credentials;
    private readonly RareWords _refusals, _aborts, _unreachable, _rollbacks, _emptyBranches;
    private FrameListener? _listener;
    private long _bytesSent;
    private volatile bool _isStopping;

    public OsiNetwork(
        LinkTable table, LinkHandshake handshake, LinkReceiver receiver, LaneSet lanes, CcrManagerOptions options,
        NodeCredentials? credentials, TimeProvider time, ILogger logger)
    {
        (Table, Handshake, Receiver, Lanes, Options, Time) = (table, handshake, receiver, lanes, options, time);
        _credentials = credentials;
        _identifiers = new(() => new OsiIdentifiers(ObjectId.Parse(options.OsiArc)!.Value));
        _refusals = NewLog(ManagerLog.OsiAssociationRefused, LogLinesMax);
        _aborts = NewLog(ManagerLog.OsiAssociationAborted, LogLinesMax);
        _rollbacks = NewLog(ManagerLog.PartnerBranchRolledBack, LogLinesMax);
        _emptyBranches = NewLog(ManagerLog.PartnerBranchEmpty, 1);
        _unreachable = NewLog(ManagerLog.PeerUnreachable, 1);
        Admission = new OsiAdmission(this);

        // An adopted log gets no partners. In another node's log, a partner's name may mean another program, and this
        // node's partner would confirm that program's commits.
        foreach ((string name, PartnerOptions settings) in options.IsAdopted ? [] : options.Partners)
        {
            Partner partner = new(this, NodeName.Parse(name), settings);
            _partners.Add(partner);
            _partnerLinks.Add(partner.Outgoing.Link.Id, partner.Outgoing);
            _partnerLinks.Add(partner.Incoming.Link.Id, partner.Incoming);
        }

        RareWords NewLog(Action<ILogger, string> log, int burst) =>
            new(line => log(logger, line), time) { Burst = burst };
    }

    public LinkTable Table { get; }

    public LinkHandshake Handshake { get; }

    public LinkReceiver Receiver { get; }

    public LaneSet Lanes { get; }

    public CcrManagerOptions Options { get; }

    public TimeProvider Time { get; }

    public OsiAdmission Admission { get; }

    public EntityTitle Title => field ??= EntityTitle.Of(Table.Self.Node);

    public IReadOnlyList<Partner> Partners => _partners;

    /// <summary>"osi:HOST:PORT", or null without a listener.</summary>
    public string? Address => _listener is null ? null : ListenAddresses.OsiPrefix + _listener.Address["tcp:".Length..];

    public long BytesSent => Interlocked.Read(ref _bytesSent);

    /// <summary>Introduces the partners to the lanes, and listens if there is an address.</summary>
    /// <exception cref="IOException">
    /// The listener cannot be opened, or a partner has the name of a known node.
    /// </exception>
    public void Start(string? address, FrameListenerOptions options)
    {
        foreach (AssociationGroup group in _partnerLinks.Values)
        {
            // The partner knows nothing of that node's branches, and would confirm their commits.
            if (Table.Book.Find(group.Link.Expected) is { } node)
            {
                throw new IOException($"The partner {node.Identity.Node} has the name of a known node: rename it.");
            }

            Lanes.EnqueueAll(group.Partner!.LinkUpOf(group));
        }

        _listener = address is null ? null : FrameListener.Start(
            "tcp:" + address, this,
            options with { ConnectionsMax = TransportLimits.ConnectionsMax, Connection = SocketOptions });
    }

    public bool IsPartner(NodeName name) => _partners.Exists(partner => partner.Identity.Node == name);

    /// <summary>The partner that a Server's name stands for, or null.</summary>
    public NodeName? PartnerWith(string server) =>
        _partners.Find(partner => partner.Servers.Contains(server))?.Identity.Node;

    /// <summary>Buffers a lane's message if the link is a partner's. Returns the socket to flush, or null.</summary>
    public FramedConnection? SendToPartner(LinkId link, LinkMessage message) =>
        _partnerLinks.GetValueOrDefault(link)?.Send((AssociationMessage)message, 0);

    /// <summary>Opens the control association of a link, on a socket that is connected already.</summary>
    public FramedConnection OpenLink(Link link, Carrier carrier, string address)
    {
        OsiRoute route = new(link.Expected, address, new OsiTarget(EntityTitle.Of(link.Expected), IsNode: true));
        OsiConnection connection = NewInitiator(route, initialize: null);
        OsiLinkConnection control = new(this, link, connection, link.Expected, route);
        (connection.User, link.Connection) = (control, control);
        return FramedConnection.Start(carrier, this, SocketOptions with { Tag = connection });
    }

    public OsiConnection NewInitiator(OsiRoute route, InitializeRi? initialize) =>
        new(this, OsiAssociation.Initiator(_identifiers.Value, Title, route.Target, initialize));

    /// <summary>Connects in the background, once. A failure ends the association.</summary>
    public void Dial(OsiConnection connection, OsiRoute route) => _ = Task.Run(async () =>
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromMilliseconds(Options.HelloTimeoutMs), Time);
        try
        {
            Carrier carrier = await FrameDialer
                .ConnectToNodeAsync("tcp:" + route.Address, route.Name, _credentials, timeout.Token)
                .ConfigureAwait(false);
            FramedConnection.Start(carrier, this, SocketOptions with { Tag = connection });
        }
        catch (Exception failure)
        {
            connection.Closed(failure is OperationCanceledException
                ? $"{route.Address} did not answer within {Options.HelloTimeoutMs} ms."
                : failure.Message);
            Lanes.Kick();
        }
    });

    public void Tick()
    {
        if (_connections.IsEmpty)
        {
            return;
        }

        long now = Time.GetTimestamp();
        foreach ((OsiConnection connection, _) in _connections)
        {
            connection.Tick(now);
        }

        Lanes.Kick();
    }

    public void CountSent(int bytes) => Interlocked.Add(ref _bytesSent, bytes);

    public void LogEnd(OsiConnection connection, OsiEnd end)
    {
        if (end.Kind == EndKind.Refused)
        {
            _refusals.Say($"Refused: {connection}. {end.Why.Text}");
        }
        else if (end.Kind == EndKind.Failed)
        {
            _aborts.Say($"Aborted: {connection}. {end.Why.Text}");
        }
    }

    public void LogUnreachable(Partner partner, string why) =>
        _unreachable.Say($"The partner {partner.Identity.Node} cannot be reached. {why}");

    /// <summary>Logs the reason for a rollback, because standard CCR cannot send it to the partner.</summary>
    public void LogRollback(Partner partner, Refusal why) =>
        _rollbacks.Say($"A branch of the partner {partner.Identity.Node} is rolled back. {why.Text}");

    public void LogEmptyBranch(Partner partner) => _emptyBranches.Say(
        $"A branch of the partner {partner.Identity.Node} changes nothing here: its setting Begins names no Server.");

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        foreach (OsiConnection connection in _connections.Keys)
        {
            connection.Close($"Node {Table.Self.Node} has stopped.");
        }

        if (_listener is not null)
        {
            await _listener.DisposeAsync().ConfigureAwait(false);
        }

        Array.ForEach([_refusals, _aborts, _unreachable, _rollbacks, _emptyBranches], log => log.End());
    }

    void IFrameSink.OnOpened(FramedConnection socket)
    {
        socket.Tag ??= new OsiConnection(this, OsiAssociation.Responder(_identifiers.Value, Title));
        OsiConnection connection = Of(socket);
        _connections[connection] = true;
        connection.Attach(socket);
        if (_isStopping || Table.Address.Length == 0)
        {
            connection.Close("This node is starting or stopping.");
        }
    }

    void IFrameSink.OnFrame(FramedConnection socket, ReadOnlySpan<byte> frame) => Of(socket).Receive(frame);

    void IFrameSink.OnBatchEnd(FramedConnection socket)
    {
        Lanes.Kick();
        Of(socket).Flush();
    }

    void IFrameSink.OnClosed(FramedConnection socket, string reason)
    {
        _connections.TryRemove(Of(socket), out _);
        Of(socket).Closed(reason);
        Lanes.Kick();
    }

    private static OsiConnection Of(FramedConnection socket) => (OsiConnection)socket.Tag!;
}
