using System.Net;
using System.Net.Sockets;
using System.Text;
using Ccr.AtomicActionLog;
using Ccr.CcrManager;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Transport;

namespace Ccr.Clustering;

/// <summary>Sets up the managers of a node whose log is in etcd: its own, and those of lost nodes.</summary>
internal sealed class ClusterNode(ClusterOptions options, DatabasesOptions databases) : IManagerRunner
{
    private static readonly TimeSpan TrustPause = TimeSpan.FromSeconds(1);

    /// <summary>A deputy stays for ten minutes: programs on the lost machine may still prepare branches.</summary>
    private static readonly EmbeddedCcrManagerOptions Deputy =
        new() { LookIntervalMs = 100, RetryMs = 2_000, QuietMs = 600_000 };

    /// <summary>Peers ask for an owner when they need one, so a node that stops does not wait for them.</summary>
    private static readonly EmbeddedCcrManagerOptions Own = new() { PeersPatienceMs = 0 };

    private readonly SlotRunner _runner = new(TimeProvider.System);
    private readonly PeriodicTimer _trustTimer = new(TrustPause);
    private Task _trusting = Task.CompletedTask;
    private volatile Tuple<ClusterSlot, string>? _trusted;

    public ManagerRuntime? Runtime => _runner.Own?.Runtime;

    public ClusterStore? Store => (ClusterStore?)_runner.Store;

    /// <summary>Waits while etcd is down.</summary>
    /// <inheritdoc/>
    public async Task StartAsync(ManagerStart start, CancellationToken cancellation)
    {
        NodeLayout layout = new(start.Options.Data);
        layout.Prepare();
        RequireNodeName(start.Options.Node);
        if (LogInspector.HasBegun(layout.LogDirectory))
        {
            throw new IOException(
                $"{start.Options.Node} has its log in {layout.LogDirectory}. Move it with 'ccrctl cluster "
                + $"join --data {ShellWord.Quoted(layout.Root)} --cluster ETCD-URL' first.");
        }

        ClusterMember member = new(start.Options.Node, layout) { Databases = databases };
        ClusterStore store = new ClusterStore(new ClusterConnection(options, start.Logger), member).Start();
        start = start with { Parts = start.Parts with { WhyRefused = () => _runner.Ask(owner => owner.WhyRefused) } };
        SlotPlan plan = new(Deputy, StartOf, start.Time, start.Logger)
        {
            Policy = SlotPolicy.WaitForSlot,
            OwnOptions = Own,
            IsTransient = e => e is EtcdException { Error: < EtcdError.TooLarge },
            LogFailedClaim = e => ClusterLog.ClusterSlotNotTaken(start.Logger, e.Message),
        };
        await _runner.StartAsync(store, plan, cancellation).ConfigureAwait(false);
        _trusting = Task.Run(WatchTrustAsync, CancellationToken.None);

        ManagerStart StartOf(ISlot slot, bool isAdopted) =>
            isAdopted ? AsDeputy(start, slot) : AsOwner(start, (ClusterSlot)slot);
    }

    public Task StopAsync(CancellationToken hurry)
    {
        _trustTimer.Dispose();
        return _runner.StopAsync(hurry);
    }

    public async ValueTask DisposeAsync()
    {
        _trustTimer.Dispose();
        await _runner.DisposeAsync().ConfigureAwait(false);
        await _trusting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public static void RequireNodeName(string node)
    {
        if (SlotNames.IsShared(NodeName.Parse(node)))
        {
            throw new IOException($"In a cluster, names such as {node} belong to replicas. Choose another node name.");
        }
    }

    private async Task WatchTrustAsync()
    {
        while (await _trustTimer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            try
            {
                if (_runner.Own?.Slot is ClusterSlot slot)
                {
                    NameDeputies(slot);
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A certificate is being written, or the slot is lost. The next turn tries again.
            }
        }
    }

    private ManagerStart AsOwner(ManagerStart start, ClusterSlot slot)
    {
        new MemberFile(slot.Node, slot.Record.Log, slot.Record.Epoch, options).Write(slot.Layout);
        slot.Credentials = DeputyCertificates.CredentialsOf(slot.Layout.Tls);
        NameDeputies(slot);
        return start;
    }

    private ManagerStart AsDeputy(ManagerStart start, ISlot slot)
    {
        CcrManagerOptions manager = start.Options.CopyFor(slot.Node, slot.Layout.Root);
        manager.Trace &= slot.HasSocket;
        (string? tcp, string? osi) = ListenAddresses.Parse(manager.Listen);
        string own = tcp ?? osi!, host = own[..own.LastIndexOf(':')];
        manager.AnnouncedPort = 0; // the mapping leads to this node's own manager
        manager.Listen = options.PortRange().Select(port => $"{host}:{port}").FirstOrDefault(IsFree)
            ?? throw new IOException($"All ports of Cluster:TakeoverPorts ({options.TakeoverPorts}) are in use.");
        return start with { Options = manager };
    }

    /// <summary>Each node that this one trusts gets a certificate for its name (SEM-23).</summary>
    private void NameDeputies(ClusterSlot slot)
    {
        Tuple<ClusterSlot, string> trusted = new(slot, DeputyCertificates.StateOf(slot.Layout.Tls));
        if (!trusted.Equals(_trusted))
        {
            slot.Write(ClusterMember.Deputies, Encoding.UTF8.GetBytes(DeputyCertificates.Issue(slot.Layout.Tls)));
            _trusted = trusted;
        }
    }

    private static bool IsFree(string listen)
    {
        IPEndPoint address = IPEndPoint.Parse(listen.Replace("localhost", "127.0.0.1", StringComparison.Ordinal));
        using Socket probe = new(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            probe.Bind(address);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
