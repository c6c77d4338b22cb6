using Ccr.AtomicActions.Contract;
using Ccr.Core.AtomicActions.Contract;
using Ccr.Protocol.Messages;
using Ccr.Transport;

namespace Ccr.CcrManager.Lanes;

/// <summary>
/// The single-threaded event loop of one lane. In a turn it takes what is in the inbox and steps the core with it; at
/// the end of the turn it hands all records to the log at once and flushes each connection that it wrote to once.
/// So the busier the manager is, the more every force and every send carries.
/// </summary>
internal sealed class LaneHost : IDisposable
{
    private readonly ILaneCore _core;
    private readonly LaneContext _around;
    private readonly LaneInbox _inbox;
    private readonly LaneDeadlines _deadlines;
    private readonly OutputGate _gate = new();
    private readonly SteadyClock _clock;
    private readonly InputRate _pace = new();
    private readonly ForcedRecords? _forcedRecords;
    private readonly NotableRecords _notable;

    private readonly List<Output> _outputs = [];
    private readonly List<Departure> _released = [];
    private readonly List<DeadlineId> _reached = [];
    private readonly List<Traced> _traced = [];
    private readonly HashSet<FramedConnection> _touched = [];
    private readonly List<object> _sentKinds = [];
    private readonly List<(LogContent Content, bool Forced)> _records = [];
    private long _position;
    private DateTimeOffset _turnBegan;
    private long _forcedWanted;
    private long _forced;
    private volatile bool _silent;

    public LaneHost(int index, ILaneCore core, LaneContext around)
    {
        Index = index;
        _core = core;
        _around = around;
        _clock = new SteadyClock(around.Time);
        _inbox = new LaneInbox(Turn);
        _deadlines = new LaneDeadlines(around.Time, () => Post(DeadlinesDue.Instance));
        _notable = new NotableRecords(around.Notices);
        _forcedRecords = around.Failpoints.Active ? new ForcedRecords(around.Failpoints) : null;
    }

    /// <summary>Which lane this is.</summary>
    public int Index { get; }

    /// <summary>What went in and out of this lane so far.</summary>
    public TrafficCounters Traffic { get; } = new();

    /// <summary>How many inputs wait.</summary>
    public int Waiting => _inbox.Count;

    /// <summary>How many departures wait for the log; asked on the lane's thread.</summary>
    public int WaitingForLog => _gate.Waiting;

    /// <summary>How many records the lane has appended; asked on the lane's thread.</summary>
    public long Appended => _position;

    /// <summary>How many of them are durable; asked on the lane's thread.</summary>
    public long Forced => _forced;

    /// <summary>Puts an input into the inbox; a <see cref="Kick"/> has to follow.</summary>
    public void Enqueue(LaneInput input, Inflow? from = null, int octets = 0) =>
        _inbox.Enqueue(new InboxItem(input, from, octets));

    /// <summary>Sees to it that the inbox is worked on.</summary>
    public void Kick() => _inbox.Kick();

    /// <summary>Puts an input into the inbox and sees to it that it is worked on.</summary>
    public void Post(LaneInput input)
    {
        Enqueue(input);
        Kick();
    }

    /// <summary>Nothing leaves this lane any more, whatever comes in.</summary>
    public void Silence() => _silent = true;

    /// <summary>Ends the lane's timer.</summary>
    public void Dispose()
    {
        _silent = true;
        _deadlines.Dispose();
    }

    private void Turn()
    {
        Traffic.Turns++;
        _turnBegan = _clock.Now;
        for (int n = 0; n < ManagerLimits.InputsPerTurnMax && _inbox.TryDequeue(out InboxItem item); n++)
        {
            item.From?.Release(item.Octets);
            if (!_silent || item.Input is LaneJob)
            {
                Take(item.Input); // a manager that failed can still be looked at
            }
        }

        if (!_silent)
        {
            EndTurn();
        }
    }

    private void Take(LaneInput input)
    {
        try
        {
            Dispatch(input);
        }
        catch (Exception exception)
        {
            // Whatever it is, the core is in a state that nobody foresaw: this start of the manager ends (SEM-16).
            _silent = true;
            _around.Failure.Impossible(input, _outputs, exception);
        }
    }

    private Handled Dispatch(LaneInput input) => input switch
    {
        LaneJob job => Handled.By(this, job, static (host, job) => job.Run(host._core)),
        DeadlinesDue due => Handled.By(this, due, static (host, _) => host.TakeDeadlines()),
        LogForced forced => Handled.By(this, forced, static (host, forced) => host.TakeForced(forced)),
        LogFailed failed => Handled.By(this, failed, static (host, _) => host.Silence()),
        Input other => Handled.By(this, other, static (host, other) => host.Step(other)),
    };

    private void TakeForced(LogForced forced)
    {
        Release(forced.Position);
        Step(forced);
    }

    private void TakeDeadlines()
    {
        _reached.Clear();
        _deadlines.TakeDue(_reached);
        foreach (DeadlineId deadline in _reached)
        {
            Step(new DeadlineReached(deadline));
        }
    }

    private void Step(Input input)
    {
        Traffic.Inputs++;
        _core.Step(input, _outputs);
        foreach (Output output in _outputs)
        {
            CarryOut(output);
        }

        _outputs.Clear();
    }

    private Handled CarryOut(Output output) => output switch
    {
        Append append => Handled.By(this, append, static (host, append) => host.Record(append)),
        Departure departure => Handled.By(this, departure, static (host, departure) => host.Admit(departure)),
        SetDeadline set => Handled.By(this, set, static (host, set) => host._deadlines.Set(set.Deadline, set.DelayMs)),
        ClearDeadline clear => Handled.By(this, clear, static (host, clear) => host._deadlines.Clear(clear.Deadline)),
        ConnectTo connect => Handled.By(this, connect, static (host, connect) =>
            host._around.World.Connect(host.Index, connect)),
        LocateServer locate => Handled.By(this, locate, static (host, locate) =>
            host._around.World.Locate(host.Index, locate)),
    };

    private void Record(Append append)
    {
        _position++;
        _forcedWanted = append.Forced ? _position : _forcedWanted;
        _records.Add((append.Content, append.Forced));
        _notable.Appended(_position, append.Content, append.Forced);
        _forcedRecords?.Appended(_position, append.Content);
    }

    private void Admit(Departure departure)
    {
        if (_gate.Admit(departure))
        {
            Depart(departure);
        }
    }

    private void Release(long position)
    {
        Traffic.ForcedWrites += _forcedWanted > _forced ? 1 : 0;
        _forced = position;
        _forcedRecords?.Forced(position);
        _notable.Forced(position);
        _released.Clear();
        _gate.Forced(position, _released);
        foreach (Departure departure in _released)
        {
            Depart(departure);
        }
    }

    private Handled Depart(Departure departure) => departure switch
    {
        SendOnLink link => Handled.By(this, link, static (host, link) => host.Send(link)),
        SendToSession session => Handled.By(this, session, static (host, session) => host.Send(session)),
        SendToNode node => Handled.By(this, node, static (host, node) =>
            host._around.World.SendToNode(node.Node, node.Message)),
        Traced traced => Handled.By(this, traced, static (host, traced) => host._traced.Add(traced)),
    };

    private void Send(SendOnLink link)
    {
        Traffic.MessagesSent++;
        if (_around.World.Send(link.Link, link.Message) is { } toPeer)
        {
            _around.Notices.Sent(link.Message, toPeer);
            _touched.Add(toPeer);
            NoteSent(link.Message);
        }
    }

    private void Send(SendToSession session)
    {
        Traffic.MessagesToSessions++;
        if (_around.World.ConnectionOf(session.Session) is { } toSession)
        {
            toSession.Send(session.Message);
            _touched.Add(toSession);
            NoteSent(session.Message);
        }
    }

    private void NoteSent(object message)
    {
        if (_around.Failpoints.Active)
        {
            _sentKinds.Add(message);
        }
    }

    /// <summary>
    /// The log is handed its records first, so that it forces them while the sockets are being written. Where one
    /// action is alone nobody else would be kept waiting: then this thread writes the log itself, behind the sockets.
    /// </summary>
    private void EndTurn()
    {
        bool isAlone = _core.Live <= 1;
        if (!isAlone)
        {
            HandRecords(writes: false);
        }

        foreach (FramedConnection connection in _touched)
        {
            connection.Flush();
        }

        _touched.Clear();
        if (_traced.Count > 0)
        {
            _around.Trace.Write(_traced, _turnBegan);
            _traced.Clear();
        }

        foreach (object message in _sentKinds)
        {
            _around.Failpoints.AfterSend(message);
        }

        _sentKinds.Clear();
        if (isAlone)
        {
            HandRecords(writes: true);
        }

        _deadlines.Arm();
        _pace.Took(Traffic.Inputs, _turnBegan);
        _inbox.Gathers = _pace.IsFast;
    }

    private void HandRecords(bool writes)
    {
        if (_records.Count > 0)
        {
            Traffic.BatchesToLog++;
            _around.Log.Hand(Index, _records, writes);
            _records.Clear();
        }
    }
}
