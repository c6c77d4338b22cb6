using System.Net.Sockets;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.Client.Settings;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Logging;
using Polly;
using Polly.Retry;
using Polly.Timeout;

namespace Ccr.CcrManager.Links;

/// <summary>
/// Opens our own links: on a lane's wish, for a management message, and by itself to every known node, so that a
/// node that comes back is found at once. Polly stands around connecting and nothing else (SEM-15).
/// </summary>
internal sealed partial class LinkDialer : IAsyncDisposable
{
    private sealed class Target(NodeName node)
    {
        public NodeName Node { get; } = node;

        public SortedSet<int> Askers { get; } = [];

        public Queue<LinkMessage> Messages { get; } = new();

        public string Hint { get; set; } = "";

        /// <summary>Its address from a roster or from discovery, until a link is up.</summary>
        public string Listed { get; set; } = "";

        /// <summary>The manager whose log store has given that address; null after discovery.</summary>
        public Announcement? ListedBy { get; set; }

        public long WantedUntil { get; set; }

        public ManagerIdentity? Finished { get; set; }

        public bool IsDialing { get; set; }

        public Task Dialing { get; set; } = Task.CompletedTask;

        public string Failure { get; set; } = "The link has ended.";

        public bool IsOfTls { get; set; }

        public int Failures { get; set; }

        public long NotBefore { get; set; }
    }

    private readonly LinkTable _table;
    private readonly StartupPeers _first;
    private readonly RareWords _unreached;
    private readonly LaneSet _lanes;
    private readonly CcrManagerOptions _options;
    private readonly NodeCredentials? _credentials;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Dictionary<NodeName, string> _configured;
    private readonly Dictionary<NodeName, Target> _targets = [];
    private readonly HashSet<Task> _dialing = [];
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new();

    public LinkDialer(
        LinkTable table, StartupPeers first, LaneSet lanes, CcrManagerOptions options, NodeCredentials? credentials,
        TimeProvider time, ILogger logger)
    {
        _table = table;
        _first = first;
        _unreached = new RareWords(line => ManagerLog.PeerUnreachable(logger, line), time);
        _lanes = lanes;
        _options = options;
        _credentials = credentials;
        _time = time;
        _logger = logger;
        _configured = options.PeerAddresses();
    }

    /// <summary>Gets the frames of the links that are opened. Set before the first.</summary>
    public IFrameSink? Sink { get; set; }

    /// <summary>It is built at the first dial, which most applications never make.</summary>
    private ResiliencePipeline Pipeline => field ??= new ResiliencePipelineBuilder { TimeProvider = _time }
        .AddRetry(new RetryStrategyOptions
        {
            ShouldHandle = new PredicateBuilder().Handle<IOException>().Handle<SocketException>()
                .Handle<TimeoutRejectedException>(),
            MaxRetryAttempts = _options.ConnectRetries,
            Delay = TimeSpan.FromMilliseconds(_options.ConnectRetryDelayMs),
            BackoffType = DelayBackoffType.Exponential,
            UseJitter = true,
        })
        .AddTimeout(TimeSpan.FromMilliseconds(_options.ConnectTimeoutMs))
        .Build();

    /// <summary>A lane wants a link of our own: it gets LinkUp, as all lanes do, or ConnectFailed.</summary>
    public void Connect(int lane, ConnectTo wanted)
    {
        lock (_lock)
        {
            if (_table.To(wanted.Node, ownOnly: true) is null)
            {
                Target target = TargetOf(wanted.Node);
                target.Askers.Add(lane);
                target.Hint = wanted.AddressHint.Length > 0 ? wanted.AddressHint : target.Hint;
                Want(wanted.Node);
            }
        }
    }

    /// <summary>Recovery needs a link to this node, and will ask again while it does.</summary>
    public void Want(NodeName node)
    {
        lock (_lock)
        {
            if (_table.To(node, ownOnly: true) is null)
            {
                Target target = TargetOf(node);
                target.WantedUntil =
                    _time.GetTimestamp() + (2L * _options.RecoverBackoffMsMax * _time.TimestampFrequency / 1000);
                Dial(target);
            }
        }
    }

    /// <summary>A management message for a node, over any link, opened if need be. It may be lost (SEM-4).</summary>
    public void Send(NodeName node, LinkMessage message)
    {
        if (_table.To(node, ownOnly: false) is { } link)
        {
            link.Connection!.Send(message);
            link.Connection.Flush();
            return;
        }

        lock (_lock)
        {
            Target target = TargetOf(node);
            if (target.Messages.Count >= ManagerLimits.MessagesForNodeMax)
            {
                target.Messages.Dequeue();
            }

            target.Messages.Enqueue(message);
            Dial(target);
        }
    }

    /// <summary>
    /// The node was just heard of: a link of our own is tried at once, and what waits for one is sent.
    /// </summary>
    public void IsAlive(NodeName node)
    {
        List<LinkMessage> waiting = [];
        lock (_lock)
        {
            Target target = TargetOf(node);
            target.Failures = 0;
            target.NotBefore = 0;
            target.Listed = "";
            target.WantedUntil = _table.To(node, ownOnly: true) is null ? target.WantedUntil : 0;
            waiting.AddRange(target.Messages);
            target.Messages.Clear();
            if (_table.To(node, ownOnly: true) is null)
            {
                Dial(target);
            }
        }

        foreach (LinkMessage message in waiting)
        {
            Send(node, message);
        }
    }

    /// <summary>Every so often: tries the known nodes to which there is no link of our own.</summary>
    public void Tick()
    {
        IReadOnlyList<Announcement> known = _table.Book.Known;
        lock (_lock)
        {
            foreach (NodeName node in _configured.Keys.Union(known.Select(one => one.Identity.Node)))
            {
                Target target = TargetOf(node);
                if (!target.IsDialing && _time.GetTimestamp() >= target.NotBefore && IsKeptLinked(target)
                    && _table.To(node, ownOnly: true) is null && !_table.Book.Retired.Contains(node))
                {
                    Dial(target);
                }
            }
        }
    }

    /// <summary>Why the last attempt to reach a node failed; null if none has since it was last heard of.</summary>
    public string? FailureOf(NodeName node)
    {
        lock (_lock)
        {
            return _targets.GetValueOrDefault(node) is { Failures: > 0 } target ? target.Failure : null;
        }
    }

    /// <summary>Like <see cref="FailureOf"/>, but only if a certificate is the cause.</summary>
    public string? TlsFailureOf(NodeName node)
    {
        lock (_lock)
        {
            return _targets.GetValueOrDefault(node) is { Failures: > 0, IsOfTls: true } target ? target.Failure : null;
        }
    }

    /// <summary>Ends all attempts, and waits for them.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        Task[] dialing;
        lock (_lock)
        {
            dialing = [.. _dialing];
        }

        await Task.WhenAll(dialing).ConfigureAwait(false);
        _stopping.Dispose();
    }

    private Target TargetOf(NodeName node)
    {
        if (!_targets.TryGetValue(node, out Target? target))
        {
            target = new Target(node);
            _targets.Add(node, target);
        }

        return target;
    }

    private void Dial(Target target)
    {
        if (target.IsDialing || _stopping.IsCancellationRequested || target.Node == _table.Self.Node
            || _table.Osi.IsPartner(target.Node))
        {
            return;
        }

        target.IsDialing = true;
        Task dialing = target.Dialing = Task.Run(() => DialAsync(target));
        _dialing.Add(dialing);
        dialing.ContinueWith(ended => Remove(ended), TaskScheduler.Default);
    }

    private void Remove(Task ended)
    {
        lock (_lock)
        {
            _dialing.Remove(ended);
        }
    }

    private async Task DialAsync(Target target)
    {
        (string? failure, bool isOfTls) = (null, false);
        try
        {
            await Pipeline.ExecuteAsync(token => AttemptAsync(target, token), _stopping.Token).ConfigureAwait(false);
        }
        catch (TimeoutRejectedException)
        {
            failure = $"{target.Node} did not answer within {_options.ConnectTimeoutMs} ms.";
        }
        catch (OperationCanceledException)
        {
            failure = $"{_table.Self.Node} is stopping.";
        }
        catch (Exception e)
        {
            (failure, isOfTls) = (e.Message, TlsFailure.IsIn(e));
        }

        Ended(target, failure, isOfTls);
    }

    private async ValueTask AttemptAsync(Target target, CancellationToken token)
    {
        if (_table.To(target.Node, ownOnly: true) is not null)
        {
            return;
        }

        string? member = _table.Replicas?.Cluster is { } cluster
            ? await cluster.AddressOfAsync(target.Node, token).ConfigureAwait(false)
            : null;
        (string Address, Announcement? Introducer)[] addresses;
        lock (_lock)
        {
            if (member is not null)
            {
                (target.Listed, target.ListedBy) = (member, _table.SelfAnnouncement);
            }

            addresses = [.. AddressesOf(target).Select(address => (address, IntroducerOf(target, address)))];
        }

        if (addresses.Length == 0)
        {
            throw new PeerRefusedException(
                $"The address of {target.Node} is unknown: set it with --peer {target.Node}=HOST:PORT.");
        }

        IOException? last = null;
        foreach ((string address, Announcement? introducer) in addresses)
        {
            try
            {
                await GreetAsync(target.Node, address, introducer, token).ConfigureAwait(false);
                return;
            }
            catch (IOException e)
            {
                last = e;
            }
        }

        _first.From(target.Node); // it cannot be asked now
        throw last!;
    }

    private async Task GreetAsync(NodeName node, string address, Announcement? introducer, CancellationToken token)
    {
        string? osi = ListenAddresses.OsiPart(address);
        Carrier carrier = await FrameDialer.ConnectToNodeAsync("tcp:" + (osi ?? address), node, _credentials, token)
            .ConfigureAwait(false);
        Link? link = _table.Add(openedHere: true, node);
        if (link is null)
        {
            carrier.Dispose();
            throw new PeerRefusedException(
                $"{_table.Self.Node} has {ManagerLimits.LinksMax} links, which is the limit.");
        }

        link.Introducer = introducer;
        long openedAt = link.HeardAt;
        FramedConnection connection = osi is null
            ? FramedConnection.Start(carrier, Sink!, new FramedConnectionOptions { Tag = link })
            : _table.Osi.OpenLink(link, carrier, osi);
        try
        {
            Refusal? refusal = await link.Greeted.Task.WaitAsync(token).ConfigureAwait(false);
            if (refusal is { Code: RefusalCode.NodeUnreachable } && link.HeardAt == openedAt && osi is null)
            {
                await ThrowIfOfTlsAsync(node, address, refusal, token).ConfigureAwait(false);
            }

            FollowAnswer(link, address);
            Judge(node, address, refusal);
        }
        catch (OperationCanceledException)
        {
            connection.Close($"{node} did not answer at {address} in time.");
            throw;
        }
    }

    /// <summary>A node closes a connection silently if it rejects the caller, but also while it starts.</summary>
    private async Task ThrowIfOfTlsAsync(NodeName node, string address, Refusal refusal, CancellationToken token)
    {
        if (_credentials is not null)
        {
            throw TlsFailure.Of($"{node} at {address}: {refusal.Text}");
        }

        if (FailureOf(node) is not null
            && await TlsFailure.IsRequiredAtAsync("tcp:" + address, token).ConfigureAwait(false))
        {
            throw TlsFailure.Of(
                $"{node} requires TLS at {address}, and this node has no certificate: create one with 'ccrctl node "
                + "init NAME'.");
        }
    }

    private static void Judge(NodeName node, string address, Refusal? refusal)
    {
        if (refusal is { Code: RefusalCode.NodeUnreachable or RefusalCode.RetryLater or RefusalCode.Stopping })
        {
            throw new IOException($"{node} at {address}: {refusal.Text}");
        }

        if (refusal is not null)
        {
            throw new PeerRefusedException($"{node} at {address}: {refusal.Text}");
        }
    }

    /// <summary>
    /// Where the node may be, the newest word first: a roster, its announcement, the configuration, the log's hint.
    /// A peer that is configured with an OSI address is called over OSI only.
    /// </summary>
    private List<string> AddressesOf(Target target)
    {
        string configured = _configured.GetValueOrDefault(target.Node, "");
        string[] candidates = [target.Listed, _table.Book.Find(target.Node)?.Address ?? "", configured, target.Hint];
        return [.. candidates.Where(one => IsOsi(configured) ? IsOsi(one) : one.Length > 0).Distinct()];

        static bool IsOsi(string address) => ListenAddresses.OsiPart(address) is not null;
    }

    private void Ended(Target target, string? failure, bool isOfTls)
    {
        lock (_lock)
        {
            target.IsDialing = false;
            bool up = _table.To(target.Node, ownOnly: true) is not null;
            if (failure is not null && !up)
            {
                target.IsOfTls = isOfTls;
                Failed(target, failure);
            }
            else if (!up && (target.Askers.Count > 0 || target.Messages.Count > 0))
            {
                // It came up and went down again, and somebody has asked since.
                Dial(target);
                return;
            }

            target.Askers.Clear();
        }

        _lanes.Kick();
    }

    private void Failed(Target target, string failure)
    {
        target.Failure = failure;
        if (target.Failures++ == 0 && IsWorthWarning(target))
        {
            _unreached.Say($"Node {target.Node} cannot be reached; retrying. {failure}");
        }

        long pauseMs = Math.Min(
            _options.ReconnectMsMax, (long)_options.ConnectRetryDelayMs << Math.Min(target.Failures, 16));
        target.NotBefore = _time.GetTimestamp() + (pauseMs * _time.TimestampFrequency / 1000);
        target.Messages.Clear();
        foreach (int lane in target.Askers)
        {
            _lanes[lane].Enqueue(new ConnectFailed(target.Node, failure));
        }
    }
}
