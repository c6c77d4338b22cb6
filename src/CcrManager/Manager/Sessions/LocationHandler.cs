using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager.Sessions;

/// <summary>
/// Resolves the lanes' lookups of Servers. It uses this node's registry first, and otherwise queries the Location
/// Server. The Location Server caches its results, and each lane remembers where it found a Server. While the Location
/// Server is down, a lookup waits for a limited time.
/// </summary>
internal sealed partial class LocationHandler(
    NodeName self, ServerRegistry registry, CcrManagerOptions options, TimeProvider time)
{
    private sealed record LookUp(long Reference, string Server, bool Fresh, long RequestedAt)
    {
        public SortedSet<int> Lanes { get; } = [];

        /// <summary>The Location Server's rejection, kept while a replica may still be discovered.</summary>
        public ServerLocated? Rejected { get; set; }
    }

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Server, bool Fresh), LookUp> _waiting = [];
    private readonly Dictionary<long, LookUp> _byReference = [];
    private Session? _location;
    private long _lastReference;

    /// <summary>The lanes, which get the results. Set before the first lookup.</summary>
    public LaneSet? Lanes { get; set; }

    /// <summary>Returns a configured peer that was never reached, or null. Set before the first lookup.</summary>
    public Func<string?>? NeverReached { get; set; }

    /// <summary>Returns true if there is a link to a node. Set before the first lookup.</summary>
    public Func<NodeName, bool> IsLinked { get; set; } = static _ => false;

    /// <summary>Handles a lane's lookup.</summary>
    public void Ask(int lane, LocateServer wanted)
    {
        lock (_lock)
        {
            if (!wanted.Fresh && registry.IsConnected(wanted.Server))
            {
                Answer(lane, new ServerLocated(wanted.Server, self, null));
            }
            else if (IsRouted(wanted.Server))
            {
                // The list of the service's replicas is already on its way to the lane, and resolves the lookup.
            }
            else if (_waiting.TryGetValue((wanted.Server, wanted.Fresh), out LookUp? known))
            {
                known.Lanes.Add(lane);
            }
            else if (_waiting.Count >= ManagerLimits.LookUpsMax)
            {
                Answer(lane, new ServerLocated(wanted.Server, default, new Refusal(
                    RefusalCode.Limit, $"{ManagerLimits.LookUpsMax} lookups are in progress, which is the limit.")));
            }
            else
            {
                Search(wanted.Server);
                Begin(lane, wanted);
            }
        }

        Lanes!.Kick();
    }

    /// <summary>
    /// Called when this node's Location Server has connected. It gets the list of peers before the waiting lookups,
    /// because a new Location Server knows no peer to query.
    /// </summary>
    public void LocationUp(Session session, Action sendPeers)
    {
        lock (_lock)
        {
            _location = session;
            Servers.Forget(KnownServers.LocationServer);
            sendPeers();
            foreach (LookUp lookUp in _waiting.Values)
            {
                session.Connection.Send(new Locate(lookUp.Reference, lookUp.Server, lookUp.Fresh));
            }
        }

        session.Connection.Flush();
    }

    /// <summary>Handles the Location Server's response.</summary>
    public void Take(Located located)
    {
        lock (_lock)
        {
            if (_byReference.TryGetValue(located.Reference, out LookUp? lookUp) && lookUp.Server == located.Server)
            {
                EndUnlessSearching(lookUp, ResultOf(located));
            }
        }
    }

    /// <summary>
    /// Ends the waiting lookup for a Server that has registered at this node, if the Location Server is down.
    /// </summary>
    public void ServerUp(string server)
    {
        lock (_lock)
        {
            Servers.Found(server, self);
            if (_location is null && _waiting.TryGetValue((server, false), out LookUp? lookUp))
            {
                End(lookUp, new ServerLocated(server, self, null));
            }
        }
    }

    /// <summary>A session has ended; it may have been the Location Server's.</summary>
    public void SessionEnded(Session session)
    {
        lock (_lock)
        {
            _location = _location == session ? null : _location;
        }
    }

    /// <summary>The current session of the Location Server, or null.</summary>
    public Session? Session
    {
        get
        {
            lock (_lock)
            {
                return _location;
            }
        }
    }

    /// <summary>Ends the lookups that have timed out.</summary>
    public void EndLate()
    {
        lock (_lock)
        {
            EndSearches();
            LookForMissed();
            foreach (LookUp lookUp in _waiting.Values.Where(HasTimedOut).ToList())
            {
                bool here = registry.IsConnected(lookUp.Server);
                End(lookUp, here
                    ? new ServerLocated(lookUp.Server, self, null)
                    : new ServerLocated(lookUp.Server, default, new Refusal(
                        RefusalCode.NodeUnreachable,
                        $"The Location Server of {self} did not answer within {options.LocateTimeoutMs} ms, so Server "
                        + $"{lookUp.Server} cannot be found now: check that ccr-location is running, and try again.")));
            }
        }

        Lanes!.Kick();
    }

    /// <summary>
    /// Converts the Location Server's response. "No such Server" is final for a Client, so it is avoided in two cases
    /// (SEM-12). The Server may be at this node, because it registers with the manager first. Or a configured peer that
    /// was never reached may have it.
    /// </summary>
    private ServerLocated ResultOf(Located located)
    {
        if (located.Refused is not { } refusal)
        {
            return new ServerLocated(located.Server, located.Found?.Node ?? default, null);
        }

        if (refusal.Code is RefusalCode.NoSuchServer or RefusalCode.ServerLost && registry.IsConnected(located.Server))
        {
            return new ServerLocated(located.Server, self, null);
        }

        if (refusal.Code == RefusalCode.NoSuchServer && NeverReached?.Invoke() is { } peer)
        {
            refusal = new Refusal(
                RefusalCode.NodeUnreachable,
                $"No Server {located.Server} is known at {self}, and its peer {peer} has not been reached since it was "
                + "configured: check that it is running, and try again.");
        }

        return new ServerLocated(
            located.Server, default, OfCertificate(located.Server, refusal) ?? NamesItsNode(located.Server, refusal));
    }

    /// <summary>
    /// Improves the error for a Server whose name begins with a node's name. Such a Server is looked up at that node
    /// first. If that node is reachable, other silent nodes are not the cause. That node's own Location Server may be.
    /// </summary>
    private Refusal NamesItsNode(string server, Refusal refusal)
    {
        int dot = server.IndexOf('.', StringComparison.Ordinal);
        bool isThere = refusal.Code is RefusalCode.NoSuchServer or RefusalCode.NodeUnreachable
            && dot > 0 && NodeName.TryParse(server[..dot], out NodeName node) && (node == self || IsLinked(node));
        bool maybeSilent = refusal.Code == RefusalCode.NodeUnreachable && server[..Math.Max(dot, 0)] != self.Value;
        return isThere
            ? new Refusal(
                refusal.Code,
                $"No Server {server} runs at {server[..dot]}, although that node is reachable: check the name, and "
                + "that the Server is "
                + "started." + (maybeSilent ? " If both are right, check that ccr-location is running "
                    + "there." : ""))
            : refusal;
    }

    private bool HasTimedOut(LookUp lookUp) =>
        time.GetElapsedTime(lookUp.RequestedAt).TotalMilliseconds > options.LocateTimeoutMs && !IsSearching(lookUp);

    private void Begin(int lane, LocateServer wanted)
    {
        LookUp lookUp = new(++_lastReference, wanted.Server, wanted.Fresh, time.GetTimestamp());
        lookUp.Lanes.Add(lane);
        _waiting.Add((wanted.Server, wanted.Fresh), lookUp);
        _byReference.Add(lookUp.Reference, lookUp);
        _location?.Send(new Locate(lookUp.Reference, wanted.Server, wanted.Fresh));
    }

    private void End(LookUp lookUp, ServerLocated answer)
    {
        _waiting.Remove((lookUp.Server, lookUp.Fresh));
        _byReference.Remove(lookUp.Reference);
        NoteResult(lookUp, answer);
        foreach (int lane in lookUp.Lanes)
        {
            Answer(lane, answer);
        }
    }

    private void Answer(int lane, ServerLocated answer) => Lanes![lane].Enqueue(answer);
}
