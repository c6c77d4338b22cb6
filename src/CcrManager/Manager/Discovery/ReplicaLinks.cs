using System.Collections.Concurrent;
using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Links;
using Ccr.CcrManager.Sessions;
using Ccr.Client;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Replicas;

/// <summary>
/// A manager's links with the replicas of other applications (ADR 0022). It exchanges rosters, keeps a link to each
/// slot of the services that it calls, and notifies the lanes which replicas accept new branches. For recovery it finds
/// a slot's current owner, and requests an owner if the slot is free.
/// </summary>
internal sealed class ReplicaLinks : IDisposable
{
    /// <summary>
    /// Configured peers get this long to provide a service, before a discovery request goes to the service's address.
    /// </summary>
    private const int PeersFirstMs = 2_000;

    private const int WantedEveryMs = 1_000;

    /// <summary>After so long, a service's replicas have adopted and listed all its slots that have work.</summary>
    private const int AdoptionMs = 30_000;

    private readonly LinkTable _links;
    private readonly LinkDialer _dialer;
    private readonly LocationHandler _location;
    private readonly CcrManagerOptions _options;
    private readonly ILogHome _store;
    private readonly Dictionary<string, ServiceDiscovery> _discoveries;
    private readonly ConcurrentDictionary<string, (long FirstMs, long LastMs)> _present = new(StringComparer.Ordinal);
    private readonly HashSet<string> _followed = new(StringComparer.Ordinal);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _lock = new();
    private readonly TimeProvider _time;
    private readonly long _startedMs;
    private Dictionary<NodeName, (Announcement Slot, ManagerIdentity Announcer)> _slots = [];
    private Roster? _sentRoster;
    private long _wantedAtMs;

    public ReplicaLinks(
        LinkTable links, LinkDialer dialer, LocationHandler location, ServerRegistry registry,
        CcrManagerOptions options, ILogHome store, TimeProvider time)
    {
        (_time, _startedMs) = (time, time.NowMs());
        (_links, _dialer, _location, _options, _store) = (links, dialer, location, options, store);
        ReplicaNetwork? network = options.Network;
        Cluster = store.Membership is { } member ? new ClusterLinks(member, location.Lanes!, time) : null;
        Own = network is null ? null : new OwnRoster(network, store, options.IsAdopted, links, registry);
        _discoveries = (network?.Services ?? []).ToDictionary(
            service => service, service => new ServiceDiscovery(service, network!, dialer, Update, _stopping.Token),
            StringComparer.Ordinal);
        Routes = new ServiceRoutes(DiscoveryOf, time, Update);
        HasLocationServer = network is null || (network.Certificate is null && store.HasSocket);
        _followed.UnionWith(options.PeerAddresses().Keys.Select(SlotNames.ApplicationOf).OfType<string>()
            .Select(SlotNames.SharedNameOf));
        (options.IsAdopted ? null : network)?.Links = this;
    }

    /// <summary>This manager's roster. Null for a manager that is no part of an application.</summary>
    public OwnRoster? Own { get; }

    public ServiceRoutes Routes { get; }

    /// <summary>Null outside a cluster.</summary>
    public ClusterLinks? Cluster { get; }

    /// <summary>False if only rosters can locate a service.</summary>
    public bool HasLocationServer { get; }

    private bool HasCertificate => _options.Network?.Certificate is not null;

    /// <summary>True for a slot of a shared store. The identity of a directory's log includes its start.</summary>
    public static bool IsReplica(ManagerIdentity manager) => manager.Start is null && SlotNames.IsShared(manager.Node);

    /// <summary>
    /// True if this manager accepts other nodes' announcements about a node. An application's certificate does not
    /// vouch for other applications. Only a program with Peers needs announcements of replicas that it does not call.
    /// </summary>
    public bool TakesHearsayOf(ManagerIdentity node) =>
        Cluster is null && !HasCertificate
            && (!IsReplica(node) || _options.Network is null || _options.Peers.Count > 0);

    /// <summary>
    /// Returns why a deputy, or a caller that got this node's address from a store, is rejected for now. Otherwise
    /// returns null.
    /// </summary>
    public Refusal? FindRejection(Link link, LinkHelloFacts peer) =>
        (link.Connection!.Peer?.Deputy is { } deputy ? Cluster!.FindRejection(peer.Identity, deputy) : null)
        ?? (peer.Introducer is not { } introducer || IsOfThisStore(introducer, peer.Identity) ? null : new Refusal(
            RefusalCode.RetryLater,
            $"{peer.Identity.Node} has the address of {_links.Self.Node} from another log store, which may be a copy: "
            + $"this one does not confirm {introducer.Identity} at {Printable.Of(introducer.Address)}."));

    /// <summary>Starts discovery, because a transaction waits for a Server that no linked replica offers.</summary>
    public void Search(string server)
    {
        if (_discoveries.TryGetValue(server, out ServiceDiscovery? discovery) && MayDiscover(server))
        {
            discovery.Start(isUrgent: true);
        }
    }

    /// <summary>Returns a service's discovery, or null if the program does not know the service's address.</summary>
    public ServiceDiscovery? DiscoveryOf(string server) => _discoveries.GetValueOrDefault(server);

    /// <summary>Sends the roster on a link that has come up.</summary>
    public void Greet(Link link)
    {
        lock (_lock)
        {
            if (!SendRosterIfChanged() && _sentRoster is not null)
            {
                link.Connection!.Send(WithLease(_sentRoster));
            }
        }
    }

    /// <summary>Notifies all peers that the load balancer routes to this replica.</summary>
    public void RenewLease()
    {
        lock (_lock)
        {
            if (!SendRosterIfChanged() && _sentRoster is { Services.Count: > 0 })
            {
                _links.Broadcast(WithLease(_sentRoster), except: null);
            }
        }
    }

    /// <summary>Handles the parts of an announcement that concern replicas.</summary>
    public void Take(Link link, Announce announce)
    {
        if (announce.Wanted is { } node)
        {
            _store.AskForOwner(node);
            if (_store.FinishedStartOf(node) is { } last)
            {
                link.Connection!.Send(new Announce([]) { Finished = last });
                link.Connection.Flush();
            }
        }

        if (announce.Finished is { } finished && IsReplica(finished) && IsReplica(link.Peer!)
            && SlotNames.AreOfOneApplication(link.Peer!.Node, finished.Node))
        {
            _location.Lanes!.PostAll(new PeerFinished(finished));
            _dialer.Answered(finished);
        }

        if (announce.Roster is { } roster)
        {
            link.Roster = roster;
            Routes.Take(link);
            Update();
        }
    }

    /// <summary>Recomputes the routes after a roster, a link or an introduction has changed.</summary>
    public void Update()
    {
        lock (_lock)
        {
            Link[] linked = [.. _links.All.Where(link => link is { Phase: LinkPhase.Up, Roster: not null })];
            _slots = linked
                .SelectMany(link => link.Roster!.Slots.Where(slot => IsSibling(link, slot))
                    .Select(slot => (Slot: slot, Announcer: link.Peer!)))
                .GroupBy(one => one.Slot.Identity.Node)
                .ToDictionary(slots => slots.Key, slots => slots.MaxBy(one => one.Slot.Identity.Epoch));
            Dictionary<string, ReplicasChanged> offers = Routes.Select((
                from link in linked
                where link.OpenedHere
                from service in link.Roster!.Services
                where MayOffer(link.Peer!, service)
                select (Service: service, Link: link))
                .ToLookup(offer => offer.Service, offer => offer.Link, StringComparer.Ordinal));
            _followed.UnionWith(offers.Where(offer => _discoveries.ContainsKey(offer.Key))
                .SelectMany(offer => offer.Value.Nodes).Select(SlotNames.ApplicationOf).OfType<string>());
            _location.SetReplicas(offers);
            offers.Keys.Where(_discoveries.ContainsKey).ToList().ForEach(NotePresent);
        }

        _location.Lanes!.Kick();
    }

    /// <summary>Does the periodic work: publishes the roster, links to slots, and starts discovery.</summary>
    public void Tick()
    {
        Own?.Sync();
        _store.Membership?.Address = _links.Address;
        if (Routes.IsOutdated)
        {
            Update();
        }

        NodeName[] wanted = _dialer.Wanted();
        (Announcement Slot, ManagerIdentity Announcer)[] toLink;
        lock (_lock)
        {
            SendRosterIfChanged();
            toLink =
            [
                .. _slots.Where(one => wanted.Contains(one.Key)
                        || (!_options.IsAdopted && _followed.Contains(SlotNames.ApplicationOf(one.Key)!)))
                    .Select(one => one.Value),
            ];
        }

        foreach ((Announcement slot, ManagerIdentity announcer) in toLink)
        {
            if (_links.Book.Find(announcer.Node) is { } introducer)
            {
                _dialer.Suggest(slot.Identity.Node, slot.Address, introducer);
            }
        }

        AskForOwners(wanted);
        foreach ((string service, ServiceDiscovery discovery) in _discoveries)
        {
            if (_location.IsReachable(service, node => _links.To(node, ownOnly: true) is not null))
            {
                NotePresent(service);
            }
            else if (_options.IsAdopted ? wanted.Length > 0 : MayDiscover(service) && MayNeedRecovery(service, wanted))
            {
                discovery.Start(isUrgent: false);
            }
        }
    }

    public void Dispose() => _stopping.Cancel(); // without a timer there is nothing to release

    private static bool IsSibling(Link announcer, Announcement slot) =>
        IsReplica(slot.Identity) && SlotNames.AreOfOneApplication(announcer.Peer!.Node, slot.Identity.Node);

    /// <summary>
    /// True if a peer may offer a service. An authority may have issued certificates to any application, so the
    /// service's address determines which application counts. Managers with directory logs cannot forward requests, so
    /// only the manager at that address counts.
    /// </summary>
    private bool MayOffer(ManagerIdentity peer, string service)
    {
        NodeName introduced = DiscoveryOf(service)?.Introduced ?? default;
        return !IsReplica(peer)
            ? peer.Node == introduced
            : !HasCertificate || SlotNames.AreOfOneApplication(peer.Node, introduced)
                || (introduced.IsNone
                    && _options.PeerAddresses().Keys.Any(node => SlotNames.AreOfOneApplication(peer.Node, node)));
    }

    private Announce WithLease(Roster roster) =>
        new([]) { Roster = roster.Services.Count > 0 ? roster with { RoutedMs = _options.Network!.RoutedMs } : roster };

    private bool MayDiscover(string service) => _options.Peers.Count == 0 || !HasLocationServer
        || _time.NowMs() - _present.GetValueOrDefault(service, (0, _startedMs)).LastMs >= PeersFirstMs;

    private void NotePresent(string service)
    {
        long now = _time.NowMs();
        _present.AddOrUpdate(service, (now, now), (_, before) => (before.FirstMs, now));
    }

    /// <summary>
    /// True if recovery may need a search for the service. A needless search would wake a service that is scaled to
    /// zero. But one of its slots may be in doubt, and know only old addresses of this application. A slot that has had
    /// a link with this manager connects by itself.
    /// </summary>
    private bool MayNeedRecovery(string service, NodeName[] wanted)
    {
        NodeName introduced = _discoveries[service].Introduced;
        bool IsOfService(NodeName node) => introduced.IsNone || SlotNames.AreOfOneApplication(node, introduced);
        return wanted.Any(IsOfService) || !_present.TryGetValue(service, out (long FirstMs, long LastMs) present)
            || (present.LastMs - present.FirstMs < AdoptionMs
                && _links.Book.Known.Any(one => IsOfService(one.Identity.Node) && !_links.HasMet(one.Identity.Node)));
    }

    /// <summary>
    /// True if this store confirms the caller's introducer. A member of a cluster names itself as its introducer. Any
    /// other caller names the replica whose roster it has.
    /// </summary>
    private bool IsOfThisStore(Announcement introducer, ManagerIdentity caller) =>
        introducer.Identity != caller
            ? Cluster?.Knows(introducer) ?? Own?.Addresses.Knows(introducer) ?? false
            : Cluster is null
                || (_links.Book.Find(caller.Node) is { } met
                    && (met.Identity, met.Address) == (caller, introducer.Address))
                || Cluster.Knows(introducer);

    /// <summary>
    /// Sends the roster on all links if it has changed, and returns true in that case. The caller holds the lock.
    /// </summary>
    private bool SendRosterIfChanged()
    {
        Roster? roster = Own?.Current;
        if (roster is { Services.Count: > 0 } && _links.All.Any(link => link.Phase == LinkPhase.Up))
        {
            _options.Network!.NoteOffer();
        }

        if (roster is null || roster == (_sentRoster ?? new Roster([], [])))
        {
            return false;
        }

        _sentRoster = roster;
        _links.Broadcast(WithLease(roster), except: null);
        return true;
    }

    private void AskForOwners(NodeName[] wanted)
    {
        if (wanted.Length == 0 || _time.NowMs() - _wantedAtMs < WantedEveryMs)
        {
            return;
        }

        _wantedAtMs = _time.NowMs();
        foreach (Link link in _links.All.Where(link => link is { Phase: LinkPhase.Up, OpenedHere: true }))
        {
            foreach (NodeName node in wanted.Where(node => SlotNames.AreOfOneApplication(node, link.Peer!.Node)))
            {
                link.Connection!.Send(new Announce([]) { Wanted = node });
                link.Connection.Flush();
            }
        }
    }
}
