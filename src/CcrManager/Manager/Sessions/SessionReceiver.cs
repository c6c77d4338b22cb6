using Ccr.AtomicActions.Contract;
using Ccr.CcrManager.Lanes;
using Ccr.CcrManager.Operator;
using Ccr.Core.Protocol.Messages.Session;
using Ccr.Protocol;
using Ccr.Protocol.Ber;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Logging;

namespace Ccr.CcrManager.Sessions;

/// <summary>
/// Watches all connections of this node's Clients, Servers, Location Server and operators, and hands each message to
/// whom it concerns: mostly to the lane of its atomic action. Who breaks the protocol loses the connection, and
/// nobody else loses anything.
/// </summary>
internal sealed class SessionReceiver(
    ManagerIdentity self, SessionTable sessions, LaneSet lanes, SessionHandlers handlers, SessionRights rights,
    CcrManagerOptions options, TimeProvider time, ILogger logger) : IFrameSink
{
    private readonly SessionHandshake _greeting = new(sessions, handlers, rights, time, logger);
    private readonly StuckWatch _stuck = new(lanes, time, logger);

    /// <summary>True until the manager's companions have started.</summary>
    public bool AreClientsWaiting => _greeting.AreClientsWaiting;

    /// <summary>
    /// Before it listens: Clients wait for their welcome until <see cref="LetClientsIn"/>, so that whoever opens an
    /// action finds the Servers that start with the manager.
    /// </summary>
    public void KeepClientsWaiting() => _greeting.KeepClientsWaiting();

    /// <summary>Clients that wait are welcome, and those who come.</summary>
    public void LetClientsIn() => _greeting.LetClientsIn();

    /// <inheritdoc cref="SessionHandshake.DismissClients"/>
    public void DismissClients(Refusal why) => _greeting.DismissClients(why);

    /// <summary>From now on new sessions and new actions are refused for this reason; null: welcome again.</summary>
    public void Admit(Refusal? why)
    {
        _greeting.NotAdmitted = why;
        lanes.PostAll(new Admission(why));
    }

    /// <inheritdoc/>
    public void OnOpened(FramedConnection connection)
    {
        Session session = new(sessions.NextId(), connection, time.GetTimestamp(), sessions.Lists);
        connection.Tag = session;
        _greeting.Open(session);
    }

    /// <inheritdoc/>
    public void OnFrame(FramedConnection connection, ReadOnlySpan<byte> frame)
    {
        Session session = (Session)connection.Tag!;
        if (session.IsDown)
        {
            return;
        }

        SessionMessage? message = SessionMessage.Decode(frame, out BerStatus status);
        if (message is null)
        {
            Break(session, $"It sent a frame that is not a session message. {status}");
        }
        else if (session.Role is null)
        {
            if (_greeting.Take(session, message) is { } wrong)
            {
                Break(session, wrong);
            }
        }
        else if (message is NodeHealth answer && session.Health is { } health)
        {
            health.Take(answer);
        }
        else if (!Take(session, message, frame.Length))
        {
            Break(session, $"A {session.Role} may not send {Failpoints.KindOf(message)}.");
        }
    }

    /// <inheritdoc/>
    public void OnBatchEnd(FramedConnection connection)
    {
        lanes.Kick();
        connection.Flush();
    }

    /// <inheritdoc/>
    public void OnUnreadable(FramedConnection connection, string why) => Break((Session)connection.Tag!, why);

    /// <inheritdoc/>
    public void OnClosed(FramedConnection connection, string reason)
    {
        Session session = (Session)connection.Tag!;
        ManagerLog.SessionEnded(logger, session.ToString(), reason);
        End(session);
        lanes.Kick();
    }

    /// <summary>Every so often: ends what has waited too long.</summary>
    public void Tick()
    {
        sessions.CloseLate(options.HelloTimeoutMs, options.OpenTimeoutMs);
        handlers.Location.EndLate();
        _stuck.Tick();
        lanes.Kick();
    }

    /// <summary>Tells everybody that a session is gone, once.</summary>
    private void End(Session session)
    {
        if (session.TrySetDown())
        {
            lanes.EnqueueAll(new SessionDown(session.Id));
            Forget(session);
        }
    }

    private void Forget(Session session)
    {
        sessions.Remove(session);
        handlers.SessionEnded(session);
    }

    private bool Take(Session session, SessionMessage message, int octets) => session.Role switch
    {
        SessionRole.Client => TakeFromClient(session, message, octets),
        SessionRole.Server => TakeFromServer(session, message, octets),
        SessionRole.Location => handlers.TakeFromLocation(session, message),
        SessionRole.Operator => TakeFromOperator(session, message, octets),
        _ => false,
    };

    private bool TakeFromClient(Session session, SessionMessage message, int octets)
    {
        switch (message)
        {
            case TransOpen open:
                Open(session, open, octets);
                return true;
            case Acknowledge acknowledge:
                Acknowledged(session, acknowledge, octets);
                return true;
            case TransOpenSub or AskVotes or OfferDecision or TransClose or TransRollback or AskOutcome or Done:
            case Enlist { Branch: null } or Prepared { Branch: null }:
                ToLane(session, ((IActionMessage)message).Action, message, octets);
                return true;
            case AskCompletion ask:
                HasOpened(session); // a service's Client may never do more than this
                _ = handlers.Completions.AnswerAsync(session, ask);
                return true;
            case WaitNotice { Branch: null } notice:
                Enqueue(session, lanes.Of(notice.Action), handlers.Waits.From(session, notice), octets);
                return true;
            case LeaseActions lease:
                Lease(session, lease);
                return true;
            case AskRest rest:
                session.Lists.GiveNext(session, rest.Reference);
                return true;
            default:
                return rights.Refuses(session, message) || handlers.TakeAboutDatabases(session, message);
        }
    }

    private bool TakeFromServer(Session session, SessionMessage message, int octets)
    {
        switch (message)
        {
            case Register register:
                Register(session, register);
                return true;
            case OpenReport report when session.Locks is { } questions:
                questions.Take(report.Reference, report.View);
                return true;
            case Found found when handlers.Registry.Speaks(session, found.Server):
                SplitFound(session, found, octets);
                return true;
            case Begun or Ready or NoChange or BranchRefused or Done:
                BranchMessage answer = (BranchMessage)message;
                if (!MaySay(session, answer))
                {
                    return false;
                }

                ToLane(session, answer.Action, message, octets);
                return true;
            case WaitNotice { Branch: not null } notice:
                Enqueue(session, lanes.Of(notice.Action), handlers.Waits.From(session, notice), octets);
                return true;
            case TransOpenSub or AskOutcome:
            case Enlist { Branch: not null } or Prepared { Branch: not null }:
                ToLane(session, ((IActionMessage)message).Action, message, octets);
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// The owner of an application branch says Done in its database's name, and it alone may leave the branch to
    /// another.
    /// </summary>
    private bool MaySay(Session session, BranchMessage answer) => handlers.Registry.Speaks(session, answer.Server)
        ? answer is not Done { Outcome: DoneOutcome.HandedOver }
        : answer is Done;

    private bool TakeFromOperator(Session session, SessionMessage message, int octets)
    {
        switch (message)
        {
            case var _ when rights.Refuses(session, message):
                return true;
            case AskRest rest:
                session.Lists.GiveNext(session, rest.Reference);
                return true;
            case RollBackOpen order:
                ToLane(session, order.Action, order with { Operator = session.User ?? order.Operator }, octets);
                return true;
            case ForgetDamage when handlers.TakeFromOperator(session, message):
                return true; // it was about an action that is set aside
            case Resolve or ForgetDamage or AskOutcome:
                ToLane(session, ((IActionMessage)message).Action, message, octets);
                return true;
            default:
                return handlers.TakeAboutDatabases(session, message) || handlers.TakeFromOperator(session, message);
        }
    }

    /// <summary>Every lane knows of a lease before its session does (SEM-9).</summary>
    private void Lease(Session session, LeaseActions lease)
    {
        Refusal? why = _greeting.NotAdmitted;
        if (why is null && !session.TryLease(lease))
        {
            why = new Refusal(RefusalCode.Limit,
                $"A session holds at most {Limits.LeasesPerSessionMax} leases: say in 'lowest' which are used up.");
        }

        if (why is not null)
        {
            session.Connection.Send(new RequestRefused(lease.Reference, why));
            return;
        }

        HasOpened(session);
        long first = handlers.Numbers.NextBlock(lease.Count);
        session.Leased(first, lease.Count);
        lanes.EnqueueAll(new ActionsLeased(session.Id, first, lease.Count, lease.Lowest) { Kept = lease.Kept });
        session.Connection.Send(new Leased(lease.Reference, handlers.Numbers.Epoch, first, lease.Count));
    }

    private void HasOpened(Session session)
    {
        if (!session.HasOpened)
        {
            session.HasOpened = true;
            sessions.LeaveWaitQueue(session);
        }
    }

    /// <summary>
    /// TransOpen: the action gets its identifier, and by it its lane; the session leaves the wait queue.
    /// </summary>
    private void Open(Session session, TransOpen open, int octets)
    {
        if (_greeting.NotAdmitted is { } why)
        {
            session.Connection.Send(new RequestRefused(open.Reference, why));
            return;
        }

        AtomicActionId action = handlers.Numbers.Next();
        LaneHost lane = lanes.Of(action);
        if (lane.Waiting > ManagerLimits.LaneInputsHighWater)
        {
            session.Connection.Send(new RequestRefused(open.Reference, new Refusal(
                RefusalCode.Limit,
                $"{ManagerLimits.LaneInputsHighWater} messages are queued in a lane of this manager, which is the "
                + "limit: try again later.")));
            return;
        }

        HasOpened(session);
        Enqueue(session, lane, new TransOpenReceived(session.Id, open, action), octets);
    }

    private void Acknowledged(Session session, Acknowledge acknowledge, int octets)
    {
        foreach (IGrouping<LaneHost, AtomicActionId> part in acknowledge.Actions.GroupBy(lanes.Of))
        {
            Enqueue(session, part.Key, new SessionReceived(session.Id, new Acknowledge([.. part])), octets);
        }
    }

    private void Register(Session session, Register register)
    {
        Session? replaced = null;
        Refusal? refusal = handlers.Registry.Register(session, register, before =>
        {
            replaced = before;
            if (before?.TrySetDown() == true)
            {
                lanes.EnqueueAll(new SessionDown(before.Id));
            }

            lanes.EnqueueAll(new ServerUp(
                session.Id, register.Server, register.Incarnation, register.Addresses,
                register.Kind.StartsWith(ManagerLimits.DatabaseKind, StringComparison.Ordinal))
            {
                Starts = register.Starts,
            });
        });
        if (refusal is not null)
        {
            ManagerLog.ServerRefused(logger, register.Server, refusal.Text);
            session.Connection.Send(new RequestRefused(register.Reference, refusal));
            return;
        }

        if (replaced is not null)
        {
            Forget(replaced);
            replaced.Connection.Close($"Server {register.Server} has registered with a newer incarnation.");
        }

        ManagerLog.ServerRegistered(logger, register.Server, register.Incarnation);
        handlers.Location.ServerUp(register.Server);
        session.Connection.Send(new Registered(register.Reference, self));
    }

    /// <summary>
    /// Each lane is told what was found of its own actions, and every lane when that was all (SEM-3).
    /// </summary>
    private void SplitFound(Session session, Found found, int octets)
    {
        if (handlers.ShowsOldLog(found))
        {
            session.Connection.Close("The log of this manager is an old copy.");
            return;
        }

        List<FoundBranch>?[] parts = new List<FoundBranch>?[lanes.Count];
        foreach (FoundBranch branch in found.Branches)
        {
            if (handlers.IsOfAnotherStart(branch))
            {
                session.Send(new NotMine(found.Server, branch.Action, branch.Branch));
                continue;
            }

            (parts[branch.Action.LaneOf(lanes.Count)] ??= []).Add(branch);
        }

        for (int i = 0; i < parts.Length; i++)
        {
            if (parts[i] is not null || found.Last)
            {
                Found part = new(found.Server, parts[i] ?? [], found.Last);
                Enqueue(session, lanes[i], new SessionReceived(session.Id, part), octets);
            }
        }
    }

    private void ToLane(Session session, AtomicActionId action, SessionMessage message, int octets) =>
        Enqueue(session, lanes.Of(action), new SessionReceived(session.Id, message), octets);

    private static void Enqueue(Session session, LaneHost lane, LaneInput input, int octets)
    {
        session.Connection.PauseUntil(session.Inflow.Take(octets));
        lane.Enqueue(input, session.Inflow, octets);
    }

    private void Break(Session session, string why)
    {
        ManagerLog.SessionBroken(logger, session.ToString(), why);
        session.Refuse(0, RefusalCode.ProtocolError, why);
        session.Connection.Close(why);
    }
}
