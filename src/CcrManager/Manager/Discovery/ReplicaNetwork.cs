using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.CcrManager.Replicas;

/// <summary>
/// How a process reaches other applications and is reached (ADR 0022). All managers of the process share this object:
/// its own manager, the next one after a fence, and those of adopted slots.
/// </summary>
internal sealed class ReplicaNetwork(TimeProvider time) : IServiceNetwork
{
    private static readonly TimeSpan IntroductionWait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan IntroductionPause = TimeSpan.FromMilliseconds(10);

    /// <summary>A replica renews its lease at most this often.</summary>
    private const int RenewEveryMs = 1_000;

    private volatile string? _announced, _listenFailure;
    private volatile OwnRoster? _own;
    private volatile Tuple<int, string>? _forwarded;
    private volatile bool _isForwardedExpected;
    private long _offeredAt = long.MinValue, _routedAtMs = long.MinValue / 2, _renewedAtMs = long.MinValue / 2;

    /// <inheritdoc/>
    public ApplicationCertificate? Certificate { get; init; }

    /// <summary>The configured ports, or null if the system chooses them.</summary>
    public PortRange? Ports { get; init; }

    public TimeProvider Time => time;

    /// <summary>The services whose addresses the program knows.</summary>
    public IReadOnlyCollection<string> Services { get; init; } = [];

    /// <summary>Sends a discovery request to a service's address. It fails with an IOException.</summary>
    public required Func<string, bool, CancellationToken, Task<string>> Discover { get; init; }

    /// <summary>False before the program can take requests.</summary>
    public Func<bool> HasStarted { get; set; } = static () => true;

    /// <summary>True while the program is stopping, or has no working log.</summary>
    public Func<bool> IsUnavailable { get; set; } = static () => false;

    /// <summary>True while an operator has drained the manager. Callers then choose other replicas.</summary>
    public bool IsDrained { get; set; }

    /// <inheritdoc/>
    public bool HasStore => Host is not null;

    /// <summary>Null where the program never runs without its manager.</summary>
    public IManagerHost? Host { get; set; }

    /// <inheritdoc/>
    public Func<NodeLayout> Layout { get; set; } = null!;

    /// <inheritdoc/>
    public IPAddress ListenAddress => field ??= AddressIn(ListenOf(Options));

    /// <summary>
    /// The manager's options as the program gives them. They are known before the slot, whose claim may need a
    /// database.
    /// </summary>
    public CcrManagerOptions Options { get; init; } = new();

    /// <summary>Why the other replicas cannot forward requests to this one, or null.</summary>
    public string? WhyUnreachable => _listenFailure ?? (
        _isForwardedExpected && IPAddress.TryParse(_announced, out IPAddress? announced) && !IsListeningAt(announced)
            ? $"It listens on {ListenAddress}, but announces {announced}. Make Ccr:Listen and Ccr:Host agree."
            : null);

    /// <summary>The roster of the process's own manager.</summary>
    public OwnRoster? Own
    {
        get => _own;
        set => _own = value;
    }

    /// <summary>The links of the process's own manager.</summary>
    public ReplicaLinks? Links { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The rest of this replica's lease (<see cref="RoutedReplicas"/>).</summary>
    public int RoutedMs => (int)Math.Max(0, Volatile.Read(ref _routedAtMs) + RoutedReplicas.LeaseMs - time.NowMs());

    /// <summary>The port and the key for forwarded requests, or null.</summary>
    public Tuple<int, string>? Forwarded => _forwarded;

    /// <summary>True when the program can work in new branches.</summary>
    public bool TakesBranches =>
        HasStarted() && !IsUnavailable() && !IsDrained && (!_isForwardedExpected || _forwarded is not null)
        && WhyUnreachable is null;

    /// <inheritdoc/>
    public TimeSpan SinceOffered =>
        Volatile.Read(ref _offeredAt) is not long.MinValue and var at ? time.GetElapsedTime(at) : TimeSpan.MaxValue;

    /// <summary>Records that a linked peer has a roster that offers this replica's service.</summary>
    public void NoteOffer() => Volatile.Write(ref _offeredAt, time.GetTimestamp());

    /// <summary>Completes the options of a manager that is about to start.</summary>
    public void Configure(CcrManagerOptions options, bool isAdopted)
    {
        (options.Network, options.IsAdopted) = (this, isAdopted);
        options.Listen = ListenOf(options);
        if (Certificate is not null && AddressIn(options.Listen) is var listen
            && (listen.Equals(IPAddress.Any) || listen.Equals(IPAddress.IPv6Any)))
        {
            options.Host ??= AddressOfMachine().ToString();
        }

        _announced = options.Host;
    }

    /// <summary>Replaces the port 0 of a manager's address by one of <see cref="Ports"/>.</summary>
    /// <exception cref="IOException">No port is free.</exception>
    public string WithPort(string listen, bool isAdopted) =>
        Ports is not null && IPEndPoint.TryParse(listen, out IPEndPoint? any) && any.Port == 0
            ? $"{new IPEndPoint(any.Address, Ports.Take(any.Address, isAdopted ? null : PortRange.OfManager))}"
            : listen;

    /// <inheritdoc/>
    public int TakeForwardingPort() => Ports?.Take(ListenAddress, PortRange.OfForwarding) ?? 0;

    /// <inheritdoc/>
    public async Task<string?> IntroduceAsync(bool isUrgent, CancellationToken cancellation)
    {
        await (Host?.PrepareAsync(isUrgent, cancellation).AsTask() ?? Task.CompletedTask).ConfigureAwait(false);

        // A request can arrive a moment before the store has this replica's addresses.
        for (long since = time.GetTimestamp(); time.GetElapsedTime(since) < IntroductionWait;)
        {
            if (IsUnavailable() || IsDrained || Own is not { } own)
            {
                break;
            }

            if (own.Introduction() is { } text)
            {
                return text;
            }

            await Task.Delay(IntroductionPause, time, cancellation).ConfigureAwait(false);
        }

        return null;
    }

    /// <inheritdoc/>
    public void NoteRouted()
    {
        (long now, long renewed) = (time.NowMs(), Volatile.Read(ref _renewedAtMs));
        Volatile.Write(ref _routedAtMs, now);
        if (now - renewed >= RenewEveryMs && Interlocked.CompareExchange(ref _renewedAtMs, now, renewed) == renewed)
        {
            ThreadPool.UnsafeQueueUserWorkItem(_ => Links?.RenewLease(), null);
        }
    }

    /// <inheritdoc/>
    public Task<bool> IsRunningAsync(string service) => Links?.Routes.IsRunningAsync(service) ?? Task.FromResult(false);

    /// <inheritdoc/>
    public void ExpectForwarded() => _isForwardedExpected = true;

    /// <inheritdoc/>
    public void AcceptsForwarded(int port, string key) => _forwarded = Tuple.Create(port, key);

    /// <inheritdoc/>
    public void CannotListen(string why) => _listenFailure = why;

    /// <inheritdoc/>
    public async ValueTask<(string Address, string Key)?> FindAsync(
        NodeName node, uint epoch, CancellationToken cancellation) =>
        Own?.Addresses is { } addresses
        && await addresses.FindForwardingAsync(node, epoch, cancellation).ConfigureAwait(false) is { } found
            ? (found.Forward, found.Key)
            : null;

    private static IPAddress AddressIn(string listen) =>
        IPEndPoint.TryParse(listen, out IPEndPoint? found) ? found.Address : IPAddress.Loopback;

    /// <summary>
    /// With a certificate a manager listens on all interfaces, unless its options set another address.
    /// </summary>
    private string ListenOf(CcrManagerOptions options) =>
        Certificate is null || options.Listen != new CcrManagerOptions().Listen ? options.Listen
        : (options.Host ?? $"{AddressOfMachine()}").Contains(':', StringComparison.Ordinal) ? "[::]:0"
        : "0.0.0.0:0";

    /// <summary>
    /// True if the announced address may reach the listener. A different address may be translated to the listener's,
    /// unless the listener is on loopback.
    /// </summary>
    private bool IsListeningAt(IPAddress announced) =>
        IPAddress.IsLoopback(announced) || !IPAddress.IsLoopback(ListenAddress);

    /// <summary>
    /// Returns an address of this machine, which in a container is the only one. IPv4 and interfaces with a gateway
    /// come first.
    /// </summary>
    private static IPAddress AddressOfMachine() =>
        (from one in NetworkInterface.GetAllNetworkInterfaces()
         where one.OperationalStatus is OperationalStatus.Up or OperationalStatus.Unknown
         let properties = one.GetIPProperties()
         from address in properties.UnicastAddresses.Select(unicast => unicast.Address)
         where !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal
             && address.GetAddressBytes() is not [169, 254, _, _]
         orderby properties.GatewayAddresses.Count == 0, address.AddressFamily != AddressFamily.InterNetwork
         select address).FirstOrDefault() ?? IPAddress.Loopback;
}
