using Ccr.CcrManager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Health;

/// <summary>
/// Tries the three announced ports of each linked peer in the background (ADR 0024). An open link shows nothing of the
/// other ports, and it outlasts a new firewall rule or a new certificate.
/// </summary>
internal sealed class PortHealth(
    LinkTable links, LocationHandler location, CcrManagerOptions options, NodeCredentials? credentials,
    TlsFolder tls, TimeProvider time, ILogger logger) : IHealthSource, IAsyncDisposable
{
    /// <summary>How many names of a peer's Servers are looked up, to find its file Servers.</summary>
    public const int ServersMax = 32;

    /// <summary>With more peers than <see cref="ProbesMax"/>, each is tried less often.</summary>
    private const int IntervalMs = 5_000, AfterFailureMs = 1_000, ProbesMax = 8;

    private const string Manager = "Manager", Location = "Location", Files = "Files";

    private readonly Lock _lock = new();
    private readonly Dictionary<NodeName, Peer> _peers = [];
    private readonly PortProbe _probe = new(credentials, time);
    private readonly CancellationTokenSource _stopping = new();
    private DateTime _certificateWritten;

    public string Subject => "the ports of the peers";

    /// <summary>Starts the probes that are due.</summary>
    public void Tick()
    {
        Link[] linked = location.Session is null ? [] : [.. links.All.Where(IsProbed).DistinctBy(one => one.Expected)];
        DateTime written =
            credentials is not null && linked.Length > 0 && new FileInfo(tls.NodeCertificate) is { Exists: true } file
                ? file.LastWriteTimeUtc
                : default;
        lock (_lock)
        {
            long now = time.NowMs();
            bool isRenewed = _certificateWritten != default && written != _certificateWritten;
            _certificateWritten = written;
            foreach (Link link in linked.Where(one => _peers.GetValueOrDefault(one.Expected)?.Link != one))
            {
                _peers[link.Expected] = new Peer(link, now, _peers.GetValueOrDefault(link.Expected));
            }

            HashSet<Link> current = [.. linked];
            foreach (Peer peer in _peers.Values.ToList())
            {
                peer.IsUrgent |= isRenewed;
                _ = peer.Probing.IsCompleted && !current.Contains(peer.Link) && _peers.Remove(peer.Link.Expected);
            }

            int free = _stopping.IsCancellationRequested ? 0
                : ProbesMax - _peers.Values.Count(one => !one.Probing.IsCompleted);
            foreach (Peer peer in _peers.Values.Where(one => one.IsDue(now)).OrderBy(one => one.TriedAtMs).Take(free))
            {
                CancellationToken stop = _stopping.Token;
                (peer.IsUrgent, peer.Probing) = (false, Task.Run(() => ProbeAsync(peer, stop), stop));
            }
        }
    }

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        lock (_lock)
        {
            foreach ((NodeName node, Peer peer) in _peers.Where(one => one.Value.Link.Phase == LinkPhase.Up))
            {
                foreach (Outage outage in peer.Outages.Values.Where(one => one.IsReported))
                {
                    (ProblemRow row, string command) = outage.IsOfCertificate
                        ? (ProblemTable.CertificateRejected, "node certificates")
                        : (ProblemTable.PortUnreachable, "status");
                    findings.Add(row.Of(
                        node.Value, outage.Cause, findings.Ccrctl(command), time.NowMs() - outage.SinceMs));
                }
            }
        }

        return Task.CompletedTask;
    }

    /// <summary>Why new connections between this node and a peer are rejected, or null.</summary>
    public string? CertificateFailureOf(NodeName node)
    {
        lock (_lock)
        {
            return _peers.GetValueOrDefault(node)?.Outages.Values.FirstOrDefault(one => one.IsOfCertificate)?.Cause;
        }
    }

    /// <summary>For how long a peer has been linked, and has answered lookups. 0 if it does not now.</summary>
    public long AnswersForMs(NodeName node)
    {
        lock (_lock)
        {
            return _peers.GetValueOrDefault(node) is { Link.Phase: LinkPhase.Up, AnswersSinceMs: { } sinceMs }
                ? time.NowMs() - sinceMs
                : 0;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        Task probing;
        lock (_lock)
        {
            probing = Task.WhenAll(_peers.Values.Select(one => one.Probing));
        }

        await probing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stopping.Dispose();
    }

    /// <summary>A replica has one port. A peer without a release may be another product.</summary>
    private static bool IsProbed(Link link) => link is { Phase: LinkPhase.Up, OpenedHere: true, PeerRelease: not null }
        && !SlotNames.IsShared(link.Expected);

    private async Task ProbeAsync(Peer peer, CancellationToken stop)
    {
        (NodeName node, long beganMs) = (peer.Link.Expected, time.NowMs());
        Announcement? announced = links.Book.Find(node);
        Task<PortFailure?> manager = TryManagerAsync(peer.Link, announced?.Address, stop);
        List<Place> places = [];
        string[] servers = [.. location.Servers.NamesAt(node).Take(ServersMax).Append($"{node}.files").Distinct()];
        PortFailure? lookUp = announced?.LocationAddress is [_, ..] address
            ? await _probe.LookUpAsync(node, "tcp:" + address, servers, places, stop).ConfigureAwait(false)
            : null;
        PortFailure?[] files = await Task.WhenAll(places.Where(one => one.Kind == "files")
            .Select(one => one.Addresses.FirstOrDefault(at => at.StartsWith("tcp:", StringComparison.Ordinal)))
            .OfType<string>().Select(at => _probe.TryAsync(node, at, stop))).ConfigureAwait(false);
        PortFailure? ofManager = await manager.ConfigureAwait(false);
        bool isOfCertificate = ofManager is { Rejection: not CertificateRejection.None };
        lock (_lock)
        {
            // One certificate serves all three ports. The members of a cluster look Servers up in etcd.
            Note(peer, Manager, ofManager, beganMs);
            Note(peer, Location, isOfCertificate || links.Replicas?.Cluster is not null ? null : lookUp, beganMs);
            Note(peer, Files, isOfCertificate ? null : Array.Find(files, one => one is not null), beganMs);
            peer.TriedAtMs = time.NowMs();
            peer.AnswersSinceMs =
                isOfCertificate || peer.Outages.ContainsKey(Location) ? null : peer.AnswersSinceMs ?? beganMs;
        }
    }

    /// <summary>Like the dialer, it takes the configured address if the announced one fails.</summary>
    private async Task<PortFailure?> TryManagerAsync(Link link, string? announced, CancellationToken stop)
    {
        PortFailure? first = null;
        string?[] addresses = [announced, options.PeerAddresses().GetValueOrDefault(link.Expected)];
        foreach (string address in addresses.OfType<string>().Distinct()
            .Where(one => link.Connection is TcpLinkConnection && ListenAddresses.OsiPart(one) is null))
        {
            PortFailure? failure = await _probe.TryAsync(link.Expected, "tcp:" + address, stop).ConfigureAwait(false);
            if (failure?.Rejection == CertificateRejection.ByPeer) // a peer that stops closes it too, but only once
            {
                failure = await _probe.TryAsync(link.Expected, "tcp:" + address, stop).ConfigureAwait(false);
            }

            if (failure is null)
            {
                return null;
            }

            first ??= failure;
        }

        return first;
    }

    /// <summary>A rejected certificate is reported at once, because it does not pass like a restart.</summary>
    private void Note(Peer peer, string port, PortFailure? failure, long beganMs)
    {
        peer.Outages.Remove(port, out Outage? before);
        if (failure is null)
        {
            return;
        }

        (NodeName node, long sinceMs) = (peer.Link.Expected, before?.SinceMs ?? beganMs);
        CertificateRejection rejection = port == Manager ? failure.Rejection : CertificateRejection.None;
        string cause = rejection switch
        {
            CertificateRejection.ByPeer => $"{node} does not accept the certificate of {links.Self.Node}, so new "
                + $"connections fail. If it was renewed, copy tls/node.crt to {node}, and run 'ccrctl node trust FILE' "
                + "there.",
            CertificateRejection.ByThisNode => $"New connections to {node} fail. {failure.Cause}",
            _ => $"The port of '{port}' at {node} cannot be reached. {failure.Cause}",
        };
        bool isOfCertificate = rejection != CertificateRejection.None;
        Outage outage = peer.Outages[port] = new(
            cause, sinceMs, isOfCertificate, isOfCertificate || time.NowMs() - sinceMs >= HealthLimits.LastingMs);
        if (outage.IsReported && before?.IsReported != true)
        {
            ManagerLog.PeerPortFails(logger, node.Value, Printable.Of(cause));
        }
    }

    private sealed record Outage(string Cause, long SinceMs, bool IsOfCertificate, bool IsReported);

    /// <summary>What the probes over the lifetime of one link have shown.</summary>
    private sealed class Peer(Link link, long linkedAtMs, Peer? before)
    {
        public Link Link { get; } = link;

        public Dictionary<string, Outage> Outages { get; } = [];

        public Task Probing { get; set; } = before?.Probing ?? Task.CompletedTask;

        public long TriedAtMs { get; set; } = linkedAtMs;

        public long? AnswersSinceMs { get; set; } = linkedAtMs;

        public bool IsUrgent { get; set; }

        public bool IsDue(long nowMs) => Probing.IsCompleted && (IsUrgent
            || nowMs - TriedAtMs >= (Outages.Values.Any(one => !one.IsReported) ? AfterFailureMs : IntervalMs));
    }
}
