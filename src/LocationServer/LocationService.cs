using Ccr.Client;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.LocationServer;

/// <summary>
/// The Location Server of one node: Servers register at its Unix-domain socket, Location Servers of other nodes ask at
/// its TCP port, and the node's CCR Manager asks in a session that this service keeps. A Client names a Server and
/// never sees an address.
/// </summary>
internal sealed class LocationService : IAsyncDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly FrameListener _nodeListener;
    private readonly FrameListener _peerListener;
    private readonly PeerSet _peers;
    private readonly RecentServersFile _recent;
    private readonly Task _managerSession;
    private IPlaceDirectory? _cluster;
    private bool _disposed;

    private LocationService(
        FrameListener nodeListener, FrameListener peerListener, PeerSet peers, RecentServersFile recent,
        Func<CancellationToken, Task> managerSession)
    {
        _nodeListener = nodeListener;
        _peerListener = peerListener;
        _peers = peers;
        _recent = recent;
        _managerSession = Task.Run(() => managerSession(_stopping.Token));
    }

    /// <summary>Where other Location Servers reach this one, HOST:PORT.</summary>
    public string Address => HostAndPort(_peerListener);

    /// <summary>Begins to serve.</summary>
    /// <exception cref="ArgumentException">The options are wrong; the message is a sentence for the user.</exception>
    /// <exception cref="IOException">A socket cannot be had; the message is a sentence for the user.</exception>
    public static async Task<LocationService> StartAsync(LocationOptions options, TimeProvider time, ILogger log)
    {
        if (options.Complaint() is { } complaint)
        {
            throw new ArgumentException(complaint);
        }

        NodeName node = NodeName.Parse(options.Node);
        NodeLayout layout = new(options.Data);
        SharedTable table = new(
            new LocationTable(node, options.CacheMs, options.RefusalCacheMs, options.SettleMs), time);
        NodeCredentials? credentials = NodeCredentials.OfNode(layout.Tls);
        PeerDialer dialer = new(credentials, time);
        PeerSet peers = new(
            node, options.Peers.ToDictionary(peer => NodeName.Parse(peer.Key), peer => peer.Value), dialer, log);
        LookUps lookUps = new(table, peers, time, TimeSpan.FromMilliseconds(options.LookUpMs));
        FrameListenerOptions listening = new() { Log = line => log.LocationListener(line), Time = time };

        SocketAccess access = SocketAccess.Of(options.Access);
        RecentServersFile recent = new(Path.Combine(layout.Root, "location.servers"), table, time, log);
        FrameListener? peerListener = null;
        try
        {
            string listen = FrameAddress.ParseListen(options.Listen).ToString();
            peerListener = FrameListener.Start(listen, new PeerSink(node, table, log), listening with
            {
                Credentials = credentials,
                Access = access,
                Host = options.Host,
                AnnouncedPort = options.AnnouncedPort,
            });
            lookUps.Cluster = options.Cluster?.Invoke(() => table.Use((known, nowMs) => known.List(nowMs)), log);
            FrameListener nodeListener = FrameListener.Start(
                "unix:" + layout.LocationSocket, new NodeSink(table, recent, lookUps, access, log),
                listening with { GroupId = access.GroupId });
            string address = HostAndPort(peerListener);
            NodeLayout.WriteAddress(layout.LocationAddressFile, address);
            ManagerConnection session = new(
                node, layout.ManagerSocket, address, lookUps, peers, dialer, time, log);
            return new LocationService(nodeListener, peerListener, peers, recent, session.RunAsync)
            {
                _cluster = lookUps.Cluster,
            };
        }
        catch
        {
            await (peerListener?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
            await recent.DisposeAsync().ConfigureAwait(false);
            await (lookUps.Cluster?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Stops: closes the session, the connections and the sockets.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _managerSession.ConfigureAwait(false);
        await _nodeListener.DisposeAsync().ConfigureAwait(false);
        await _peerListener.DisposeAsync().ConfigureAwait(false);
        await _peers.DisposeAsync().ConfigureAwait(false);
        await _recent.DisposeAsync().ConfigureAwait(false);
        await (_cluster?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
        _stopping.Dispose();
    }

    private static string HostAndPort(FrameListener listener) => listener.Address["tcp:".Length..];
}
