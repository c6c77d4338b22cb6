using System.Net;
using System.Net.Sockets;
using System.Text;
using Ccr.AtomicActionLog;
using Ccr.CcrManager;
using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol.Names;
using Ccr.Resources.Databases;
using Ccr.Transport;

namespace Ccr.Clustering;

/// <summary>
/// Runs the manager of a node whose log is in etcd, and those of the lost nodes that it takes over. When its own name
/// was taken over, it takes it back and starts the next manager.
/// </summary>
internal sealed class ClusterNode(ClusterOptions options, DatabasesOptions databases) : IManagerRunner
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500), TrustPause = TimeSpan.FromSeconds(1);

    /// <summary>A deputy stays for ten minutes: programs on the lost machine may still prepare branches.</summary>
    private static readonly EmbeddedCcrManagerOptions Deputy =
        new() { LookIntervalMs = 100, RetryMs = 2_000, QuietMs = 600_000 };

    /// <summary>Peers ask for an owner when they need one, so a node that stops does not wait for them.</summary>
    private static readonly EmbeddedCcrManagerOptions Own = new() { PeersPatienceMs = 0 };

    private readonly CancellationTokenSource _stopping = new();
    private ManagerStart _start = null!;
    private ClusterStore? _store;
    private Adoption? _adoption;
    private volatile SlotManager? _own;
    private Task _ended = Task.CompletedTask, _running = Task.CompletedTask;
    private string? _trusted;

    public ManagerRuntime? Runtime => _own?.Runtime;

    public ClusterStore Store => _store!;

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
                + "join' first.");
        }

        ClusterMember member = new(start.Options.Node, layout) { Databases = databases };
        (_start, _store) = (start, new ClusterStore(new ClusterConnection(options, start.Logger), member).Start());
        _adoption = new Adoption(
            _store, Deputy, StartDeputyAsync, () => Runtime is { Failure: null }, start.Time, start.Logger);
        using CancellationTokenRegistration closing = cancellation.Register(_store.BeginClose);
        await StartOwnAsync(e => e is EtcdException { Error: < EtcdError.TooLarge }, cancellation)
            .ConfigureAwait(false);
        _adoption.Start();
        _running = Task.Run(RunAsync, CancellationToken.None);
    }

    public async Task StopAsync(CancellationToken hurry)
    {
        await EndLoopAsync().ConfigureAwait(false);
        await Task.WhenAll(
            _adoption?.StopAsync(hurry) ?? Task.CompletedTask, _own?.GiveUpAsync(hurry) ?? Task.CompletedTask)
            .ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await EndLoopAsync().ConfigureAwait(false);
        IAsyncDisposable?[] parts = [Interlocked.Exchange(ref _adoption, null), _own, _store];
        _own = null;
        foreach (IAsyncDisposable part in parts.OfType<IAsyncDisposable>())
        {
            await part.DisposeAsync().ConfigureAwait(false);
        }
    }

    public static void RequireNodeName(string node)
    {
        if (SlotNames.IsShared(NodeName.Parse(node)))
        {
            throw new IOException($"In a cluster, names such as {node} belong to replicas. Choose another node name.");
        }
    }

    private async Task EndLoopAsync()
    {
        _store?.BeginClose();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            await _ended.WaitAsync(TrustPause, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_ended.IsCompleted)
            {
                SlotManager fenced = _own!;
                _own = null;
                await fenced.DisposeAsync().AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await StartOwnAsync(_ => true, _stopping.Token).ConfigureAwait(false);
            }

            try
            {
                NameDeputies((ClusterSlot)_own!.Slot);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // A certificate is being written, or the slot is lost. The next turn tries again.
            }
        }
    }

    private async Task StartOwnAsync(Func<Exception, bool> isRepeated, CancellationToken cancel)
    {
        for (string logged = ""; ; await Task.Delay(RetryPause, cancel).ConfigureAwait(false))
        {
            ClusterSlot? slot = null;
            try
            {
                slot = (ClusterSlot)await Store.ClaimAsync(null, cancel).ConfigureAwait(false);
                new MemberFile(slot.Node, slot.Record.Log, slot.Record.Epoch, options).Write(slot.Layout);
                (slot.Credentials, _trusted) = (DeputyCertificates.CredentialsOf(slot.Layout.Tls), null);
                NameDeputies(slot);
                _own = await StartManagerAsync(slot, cancel).ConfigureAwait(false);
                return;
            }
            catch (Exception e)
            {
                bool wasFenced = slot?.IsLost == true;
                slot?.Dispose();
                if (cancel.IsCancellationRequested || !(wasFenced || isRepeated(e)))
                {
                    throw;
                }

                if (e.Message != logged && Store.Heartbeat.Failure is null)
                {
                    ClusterLog.ClusterSlotNotTaken(_start.Logger, logged = e.Message);
                }
            }
        }
    }

    private async Task<SlotManager> StartManagerAsync(ClusterSlot slot, CancellationToken cancel)
    {
        TaskCompletionSource ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        void End(string reason, int exitCode)
        {
            if (exitCode == ManagerFailure.LogExitCode)
            {
                ended.TrySetResult();
            }
            else
            {
                _start.End(reason, exitCode);
            }
        }

        HostedManager hosted = await HostedManager.StartAsync(
            _start with { Parts = slot.PartsOf(_start.Parts), End = End }, cancel).ConfigureAwait(false);
        hosted.Runtime.Health.Add(new ClusterHealth(Store));
        hosted.Runtime.Health.Add(new AdoptionHealth(_adoption!));
        _ended = ended.Task;
        return new SlotManager(slot, hosted, Own, _start.Time);
    }

    private async Task<SlotManager> StartDeputyAsync(ISlot slot)
    {
        CcrManagerOptions manager = _start.Options.CopyFor(slot.Node, slot.Layout.Root);
        manager.Trace &= ((ClusterSlot)slot).HasSocket;
        (string? tcp, string? osi) = ListenAddresses.Parse(manager.Listen);
        string own = tcp ?? osi!, host = own[..own.LastIndexOf(':')];
        manager.Listen = options.PortRange().Select(port => $"{host}:{port}").FirstOrDefault(IsFree)
            ?? throw new IOException($"All ports of Cluster:TakeoverPorts ({options.TakeoverPorts}) are in use.");
        ManagerStart start = _start with
        {
            Options = manager,
            Parts = slot.PartsOf(_start.Parts),
            End = static (_, _) => { },
            IsAdopted = true,
        };
        return new SlotManager(
            slot, await HostedManager.StartAsync(start, _stopping.Token).ConfigureAwait(false), Deputy, _start.Time);
    }

    /// <summary>Each node that this one trusts gets a certificate for its name (SEM-23).</summary>
    private void NameDeputies(ClusterSlot slot)
    {
        string trusted = DeputyCertificates.StateOf(slot.Layout.Tls);
        if (trusted != _trusted)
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
