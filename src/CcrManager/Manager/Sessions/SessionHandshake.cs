using Ccr.CcrManager.Health;
using Ccr.CcrManager.Operator;
using Ccr.Protocol;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Sessions;

/// <summary>
/// The beginning of each session. It reads the hello, and checks the limit on sessions and the caller's permissions.
/// </summary>
internal sealed class SessionHandshake(
    SessionTable sessions, SessionHandlers handlers, SessionRights rights, TimeProvider time, ILogger logger)
{
    private readonly RareWords _turnedAway = new(line => NoticeLog.TurnedAway(logger, line), time);
    private readonly Lock _waiting = new();
    private List<(Session Session, Hello Hello)>? _clients;
    private Refusal? _notAdmitted;
    private volatile Refusal? _dismissed;

    /// <summary>Why new sessions and new actions are rejected now, or null if they are accepted.</summary>
    public Refusal? NotAdmitted
    {
        get => Volatile.Read(ref _notAdmitted);
        set => Volatile.Write(ref _notAdmitted, value);
    }

    public bool AreClientsWaiting => Volatile.Read(ref _clients) is not null;

    /// <summary>Clients wait for their welcome until <see cref="LetClientsIn"/>.</summary>
    public void KeepClientsWaiting() => _clients = [];

    /// <summary>Welcomes the waiting Clients, and lets later ones in at once.</summary>
    public void LetClientsIn()
    {
        List<(Session Session, Hello Hello)> waiting;
        lock (_waiting)
        {
            waiting = _clients ?? [];
            _clients = null;
        }

        foreach ((Session session, Hello hello) in waiting.Where(w => !w.Session.IsDown))
        {
            Welcome(session, hello);
            session.Connection.Flush();
        }
    }

    /// <summary>
    /// Ends the sessions of Clients, and rejects new ones. A Client with a session would wait for a manager that has
    /// stopped, or go on committing through a deciding database.
    /// </summary>
    public void DismissClients(Refusal why)
    {
        _dismissed = why;
        foreach (Session session in sessions.Clients)
        {
            Reject(session, why);
        }
    }

    /// <summary>Handles a new connection.</summary>
    public void Open(Session session)
    {
        if (sessions.Add(session) is { } full)
        {
            session.TrySetDown();
            TurnAway(session, full);
        }
    }

    /// <summary>Handles a session's first message. Returns an error message if it violates the protocol.</summary>
    public string? Take(Session session, SessionMessage message)
    {
        if (message is not Hello hello)
        {
            return $"Its first message was {Failpoints.KindOf(message)}, but hello was expected.";
        }

        if (hello.Version != ManagerLimits.ProtocolVersion)
        {
            return $"It uses version {hello.Version} of CCR-Session, and this manager uses version "
                + $"{ManagerLimits.ProtocolVersion}: use programs of the same release.";
        }

        if (!Enum.IsDefined(hello.Role))
        {
            return $"This manager does not know the role {(int)hello.Role}: use programs of the same release.";
        }

        if (NotAdmitted is { Code: RefusalCode.Stopping } why && hello.Role != SessionRole.Operator)
        {
            Reject(session, why);
        }
        else if (rights.Refuses(session, hello))
        {
            session.Connection.Close("This user may not connect in that role.");
        }
        else if (hello.Role == SessionRole.Server // others could stop the manager with a false position
            && handlers.OwnLog.Judge(hello.Known, $"the Server {Printable.Of(hello.Program)}") is { } old)
        {
            Reject(session, old);
        }
        else if (sessions.Seat(session, hello.Role) is { } full)
        {
            session.Program = hello.Program;
            TurnAway(session, full);
        }
        else if (hello.Role != SessionRole.Client || !MustWait(session, hello))
        {
            Welcome(session, hello);
        }

        return null;
    }

    /// <summary>Rejects a session because a limit is reached, and logs that at a limited rate.</summary>
    private void TurnAway(Session session, Refusal why)
    {
        _turnedAway.Say($"{session}. {why.Text}");
        Reject(session, why);
    }

    private static void Reject(Session session, Refusal why)
    {
        session.Send(new RequestRefused(0, why));
        session.Connection.Close(why.Text);
    }

    private bool MustWait(Session session, Hello hello)
    {
        lock (_waiting)
        {
            if (_clients is { } clients && clients.TrueForAll(w => w.Session != session))
            {
                clients.Add((session, hello));
            }

            return _clients is not null;
        }
    }

    private void Welcome(Session session, Hello hello)
    {
        session.Role = hello.Role;
        session.Program = hello.Program;
        if (hello.Role == SessionRole.Client && _dismissed is { } why)
        {
            Reject(session, why);
            return;
        }

        if (hello.Role != SessionRole.Client)
        {
            sessions.LeaveWaitQueue(session);
        }

        session.Log = hello is { Role: SessionRole.Server, Follows: true } ? new FollowedLog(handlers.OwnLog) : null;
        session.Connection.Send(new Welcome(ManagerLimits.ProtocolVersion, handlers.OwnLog.Self)
        {
            ReportsHealth = true,
            ReportsCompletion = true,
            ReportsVisible = true,
            ReportsWaits = true,
            ReportsOpen = true,
        });
        session.ReportsWaits = hello.ReportsWaits;
        session.Locks = hello is { Role: SessionRole.Server, ReportsOpen: true } ? new() : null;
        session.Health = hello.ReportsHealth ? new SessionHealth(session, time) : null; // not before the welcome
        ManagerLog.SessionBegun(logger, session.ToString());
        if (hello.Role == SessionRole.Location)
        {
            handlers.LocationArrived(session, hello.Address ?? "");
        }
    }
}
