using System.Collections.Concurrent;
using Ccr.AtomicActions.Contract;
using Ccr.Protocol.Messages;

namespace Ccr.CcrManager.Sessions;

/// <summary>Which of the manager's places a session takes (<see cref="SessionLimits"/>).</summary>
internal enum SessionPlace
{
    /// <summary>None: it was not let in, or has left.</summary>
    None,

    /// <summary>It has not said yet what it is.</summary>
    Greeting,

    /// <summary>A Client that has opened nothing yet.</summary>
    IdleClient,

    /// <summary>A Client.</summary>
    Client,

    /// <summary>A Server, or the Location Server.</summary>
    Server,

    /// <summary>An operator.</summary>
    Operator,
}

/// <summary>
/// All sessions. Those that have not said hello, and Clients that have opened nothing yet, stand in the
/// <em>transaction wait queue</em>, which is limited in count and time.
/// </summary>
internal sealed class SessionTable(TimeProvider time)
{
    private readonly ConcurrentDictionary<long, Session> _sessions = new();
    private readonly ConcurrentDictionary<long, Session> _waiting = new();
    private readonly Lock _lock = new();
    private readonly int[] _taken = new int[(int)SessionPlace.Operator + 1];
    private long _lastId;

    /// <summary>How many sessions there are.</summary>
    public int Count => _sessions.Count;

    /// <summary>How many stand in the wait queue.</summary>
    public int Waiting => _waiting.Count;

    /// <summary>The sessions of Clients.</summary>
    public IEnumerable<Session> Clients => _sessions.Values.Where(one => one.Role == SessionRole.Client);

    /// <summary>What is left of long lists, for all sessions.</summary>
    public ListPager Lists { get; } = new();

    /// <summary>A new session's number.</summary>
    public SessionId NextId() => new(Interlocked.Increment(ref _lastId));

    /// <summary>Takes a session into the wait queue; or says why not.</summary>
    public Refusal? Add(Session session)
    {
        if (!TryMove(session, SessionPlace.Greeting, SessionLimits.GreetingMax))
        {
            return new Refusal(
                RefusalCode.Limit,
                $"{SessionLimits.GreetingMax} connections have not completed their handshake, which is the limit: try "
                + "again in a moment.");
        }

        _sessions[session.Id.Value] = session;
        _waiting[session.Id.Value] = session;
        return null;
    }

    /// <summary>It has said what it is: it gets one of the places for that; or the reason why there is none.</summary>
    public Refusal? Seat(Session session, SessionRole role)
    {
        if (session.Place != SessionPlace.Greeting)
        {
            return null; // it has one, and waits to be welcome
        }

        (SessionPlace place, int most) = role switch
        {
            SessionRole.Client => (SessionPlace.IdleClient, SessionLimits.IdleClientsMax),
            SessionRole.Operator => (SessionPlace.Operator, SessionLimits.OperatorsMax),
            _ => (SessionPlace.Server, SessionLimits.ServersMax),
        };
        return TryMove(session, place, most) ? null : new Refusal(RefusalCode.Limit, WhyFull(place, most));
    }

    /// <summary>The session has shown what it is for.</summary>
    public void LeaveWaitQueue(Session session)
    {
        if (session.Place == SessionPlace.IdleClient)
        {
            TryMove(session, SessionPlace.Client, int.MaxValue); // counted when it came
        }

        _waiting.TryRemove(session.Id.Value, out _);
    }

    /// <summary>The session has ended.</summary>
    public void Remove(Session session)
    {
        TryMove(session, SessionPlace.None, int.MaxValue);
        _sessions.TryRemove(session.Id.Value, out _);
        _waiting.TryRemove(session.Id.Value, out _);
        Lists.Drop(session);
    }

    /// <summary>The session of a number, or null when it has ended.</summary>
    public Session? Find(SessionId id) => _sessions.TryGetValue(id.Value, out Session? session) ? session : null;

    /// <summary>Closes those that have waited too long.</summary>
    public void CloseLate(int helloTimeoutMs, int openTimeoutMs)
    {
        foreach (Session session in _waiting.Values)
        {
            double waitedMs = time.GetElapsedTime(session.OpenedAt).TotalMilliseconds;
            if (session.Place == SessionPlace.Greeting && waitedMs > helloTimeoutMs)
            {
                session.Refuse(0, RefusalCode.Timeout, $"No hello was received within {helloTimeoutMs} ms: connect "
                    + "again.");
                session.Connection.Close($"It sent no hello within {helloTimeoutMs} ms.");
            }
            else if (waitedMs > openTimeoutMs)
            {
                session.Refuse(0, RefusalCode.Timeout, $"No transaction was begun within {openTimeoutMs} ms: connect "
                    + "again.");
                session.Connection.Close($"It began no transaction within {openTimeoutMs} ms.");
            }
        }
    }

    private bool TryMove(Session session, SessionPlace place, int most)
    {
        lock (_lock)
        {
            int clients = _taken[(int)SessionPlace.IdleClient] + _taken[(int)SessionPlace.Client];
            if (_taken[(int)place] >= most
                || (place == SessionPlace.IdleClient && clients >= SessionLimits.ClientsMax))
            {
                return false;
            }

            _taken[(int)session.Place]--;
            _taken[(int)place]++;
            session.Place = place;
            return true;
        }
    }

    private string WhyFull(SessionPlace place, int most) => place switch
    {
        SessionPlace.Operator => $"{most} operators are connected, which is the limit: disconnect some of them.",
        SessionPlace.Server => $"{most} Servers are connected, which is the limit.",
        _ when _taken[(int)SessionPlace.IdleClient] >= most =>
            $"{most} idle Clients are connected, which is the limit{Crowd()}: share a connection, or close unused "
            + "ones.",
        _ => $"{SessionLimits.ClientsMax} Clients are connected, which is the limit{Crowd()}: share a connection.",
    };

    /// <summary>Who has most of the places, where one program has most.</summary>
    private string Crowd()
    {
        IGrouping<string, Session>? most = Clients.GroupBy(one => one.Program).MaxBy(program => program.Count());
        return most is null ? "" : $" ({most.Count()} of them are named '{most.Key}')";
    }
}
