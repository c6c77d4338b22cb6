using Ccr.CcrManager.Health;
using Ccr.Client;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Sessions;

/// <summary>The Servers of this node: name, incarnation, and the session that speaks for each.</summary>
internal sealed class ServerRegistry(TimeProvider time)
{
    /// <summary>The last kind of a Server that is not to be listed or counted after its session.</summary>
    public const string ForgottenKind = "forgotten";

    private sealed record Entry(string Kind, long Incarnation, IReadOnlyList<string> Addresses, Session? Session)
    {
        /// <summary>When a Server that reports its health ended without saying so first.</summary>
        public long? LostAtMs { get; init; }

        public long EndedAtMs { get; init; }
    }

    private readonly Lock _lock = new();
    private readonly Dictionary<string, Entry> _servers = new(StringComparer.Ordinal);
    private readonly long _startedAtMs = time.NowMs();

    /// <summary>Takes a registration, or says why not (SEM-7: of two claims the higher incarnation wins).</summary>
    /// <param name="session">Who registers.</param>
    /// <param name="message">What it registers.</param>
    /// <param name="tellLanes">
    /// Called with the session that spoke for this Server until now, if another one did, before anybody can be told
    /// that the Server is here.
    /// </param>
    public Refusal? Register(Session session, Register message, Action<Session?> tellLanes)
    {
        lock (_lock)
        {
            _servers.TryGetValue(message.Server, out Entry? known);
            if (known is not null && Objection(known, session, message) is { } refusal)
            {
                return refusal;
            }

            if (known is null && _servers.Count >= ManagerLimits.ServersMax)
            {
                return new Refusal(
                    RefusalCode.Limit, $"This node has {ManagerLimits.ServersMax} Servers, which is the limit.");
            }

            tellLanes(known?.Session == session ? null : known?.Session);
            _servers[message.Server] = new Entry(message.Kind, message.Incarnation, message.Addresses, session);
            return null;
        }
    }

    /// <summary>True when this session speaks for the Server.</summary>
    public bool Speaks(Session session, string server)
    {
        lock (_lock)
        {
            return _servers.TryGetValue(server, out Entry? entry) && entry.Session == session;
        }
    }

    /// <summary>True when it is a database: it knows its branches by name alone.</summary>
    public bool IsDatabase(string server)
    {
        lock (_lock)
        {
            return _servers.TryGetValue(server, out Entry? entry)
                && entry.Kind.StartsWith(ManagerLimits.DatabaseKind, StringComparison.Ordinal);
        }
    }

    /// <summary>True when a Server of this name is connected here.</summary>
    public bool IsConnected(string server)
    {
        lock (_lock)
        {
            return _servers.TryGetValue(server, out Entry? entry) && entry.Session is { IsDown: false };
        }
    }

    /// <summary>The Servers of one kind that are connected, by name.</summary>
    public string[] ConnectedOfKind(string kind)
    {
        lock (_lock)
        {
            return [.. _servers.Where(one => one.Value.Kind == kind && one.Value.Session is { IsDown: false })
                .Select(one => one.Key).Order(StringComparer.Ordinal)];
        }
    }

    /// <summary>The Servers that are connected.</summary>
    public List<(string Name, string Kind, Session Session)> Connected()
    {
        lock (_lock)
        {
            return [.. _servers.Where(one => one.Value.Session is { IsDown: false })
                .Select(one => (one.Key, one.Value.Kind, one.Value.Session!))];
        }
    }

    /// <summary>A session has ended; its Servers stay known, without one.</summary>
    public void SessionEnded(Session session)
    {
        lock (_lock)
        {
            foreach ((string server, Entry entry) in _servers.Where(known => known.Value.Session == session).ToList())
            {
                if (entry.Kind == ForgottenKind)
                {
                    _servers.Remove(server);
                    continue;
                }

                _servers[server] = entry with
                {
                    Session = null,
                    EndedAtMs = time.NowMs(),
                    LostAtMs = session.Health is { IsLeaving: false } ? time.NowMs() : null,
                };
            }
        }
    }

    /// <summary>Forgets a Server that has no session. False if there is no such Server.</summary>
    public bool TryForget(string server)
    {
        lock (_lock)
        {
            return _servers.GetValueOrDefault(server) is { Session: null or { IsDown: true } }
                && _servers.Remove(server);
        }
    }

    /// <summary>How long no Server of a kind has been here. Null while one is, or is reported as lost.</summary>
    public long? AbsentMs(string kind)
    {
        lock (_lock)
        {
            Entry[] known = [.. _servers.Values.Where(one => one.Kind == kind)];
            return known.Any(one => one.Session is not null || one.LostAtMs is not null)
                ? null
                : time.NowMs() - known.Select(one => one.EndedAtMs).Append(_startedAtMs).Max();
        }
    }

    /// <summary>The Servers that report their health, and those of them that have ended unexpectedly.</summary>
    public List<WatchedServer> Watched()
    {
        List<WatchedServer> all = [];
        lock (_lock)
        {
            foreach ((string name, Entry entry) in _servers)
            {
                if (entry.Session?.Health is not null || entry.LostAtMs is not null)
                {
                    all.Add(new(name, entry.Kind, entry.Session?.Health, (time.NowMs() - entry.LostAtMs) ?? 0));
                }
            }
        }

        return all;
    }

    /// <summary>For an operator, by name.</summary>
    public IReadOnlyList<ServerStatus> Status()
    {
        lock (_lock)
        {
            return [.. _servers.OrderBy(known => known.Key, StringComparer.Ordinal).Select(known => new ServerStatus(
                known.Key, known.Value.Kind, known.Value.Incarnation, known.Value.Session is not null))];
        }
    }

    private static Refusal? Objection(Entry known, Session session, Register message)
    {
        if (message.Incarnation < known.Incarnation)
        {
            return new Refusal(
                RefusalCode.StaleIdentity,
                $"Server {message.Server} is known with incarnation {known.Incarnation}, and {message.Incarnation} is "
                + "older: an old copy of it is running, or its own data were restored. Stop that one.");
        }

        bool twice = message.Incarnation == known.Incarnation
            && known.Session is { IsDown: false } other && other != session;
        return twice
            ? new Refusal(
                RefusalCode.StaleIdentity,
                $"Server {message.Server} is already connected with incarnation {message.Incarnation}: two processes "
                + "use the same name and data. Stop one, or raise the incarnation at each start.")
            : null;
    }
}
