using Ccr.AtomicActions.Contract;
using Ccr.Core.AtomicActions.Contract;
using Ccr.Core.AtomicActions.Peers;
using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.AtomicActions;

/// <summary>
/// The sans-IO core of one lane: every atomic action whose suffix hashes to it, from TransOpen or C-BEGIN to the
/// last confirm. Calling order: <see cref="Restarted"/> is the first input; then any input, one at a time, with
/// <see cref="NowMs"/> set before; the host carries the outputs out in order by the rule of <see cref="OutputGate"/>.
/// Deterministic: the same inputs give the same outputs, in every process.
/// </summary>
internal sealed class Lane
{
    private readonly SessionMessages _sessions;
    private readonly LaneStatus _status;
    private List<Output> _batch = [];
    private bool _failed;

    /// <param name="index">Which lane of the node this is, from 0.</param>
    /// <param name="lanes">How many lanes the node has.</param>
    /// <param name="options">What an operator may set.</param>
    public Lane(int index, int lanes, LaneOptions options)
    {
        Index = index;
        Lanes = lanes;
        Options = options;
        Deadlines = new Deadlines(this);
        Actions = new ActionTable(this);
        Known = new KnownActions(this);
        Ended = new EndedActions(this);
        Damages = new DamageHandler(this);
        Forgotten = new ForgottenCommits(this);
        Recovery = new LaneRecovery(this);
        Clients = new ClientRequests(this);
        Servers = new LocalServers(this);
        Reports = new ServerReports(this);
        Locator = new Locator(this);
        Associations = new Associations(this);
        Peers = new PeerRequests(this);
        _sessions = new SessionMessages(this);
        _status = new LaneStatus(this);
    }

    /// <summary>Which lane of the node this is, from 0.</summary>
    public int Index { get; }

    /// <summary>The host's clock, in milliseconds; set by the host before each step. The core never asks.</summary>
    public long NowMs { get; set; }

    /// <summary>The date, in microseconds since 1970 UTC: written into records for people, never compared.</summary>
    public long UtcUs { get; set; }

    /// <summary>
    /// Up to which position the log is durable, set by the host before <see cref="Describe(AtomicActionId?, bool)"/>: a
    /// decision that is not yet is told to nobody.
    /// </summary>
    public long DurableTo { get; set; } = long.MaxValue;

    /// <summary>The microseconds that <see cref="NowMs"/> leaves out. Only metrics use them.</summary>
    internal int NowFractionUs { get; set; }

    /// <summary>For the host's metrics, and for those who await an end. It must not throw.</summary>
    internal Action<ActionEnded>? OnEnded { get; set; }

    /// <summary>A commit that began here is visible everywhere, and still lacks a confirmation.</summary>
    internal Action<AtomicActionId>? OnVisible { get; set; }

    /// <summary>What this lane has done since its start.</summary>
    public LaneCounters Counters { get; } = new();

    /// <summary>How many actions and branches are live here.</summary>
    public int LiveCount => Actions.Count;

    /// <summary>How many live branches are in doubt, damaged or set aside.</summary>
    public int HeldCount => _status.HeldCount;

    /// <summary>How many are live, and neither in doubt nor damaged: they end by themselves.</summary>
    public int UnfinishedCount => _status.UnfinishedCount;

    /// <summary>How many ended actions are kept for Clients that have not acknowledged.</summary>
    public int KeptOutcomes => Ended.Count;

    /// <summary>How many lanes the node has.</summary>
    internal int Lanes { get; }

    internal LaneOptions Options { get; }

    internal Deadlines Deadlines { get; }

    /// <summary>The live actions.</summary>
    internal ActionTable Actions { get; }

    /// <summary>What is known of all others.</summary>
    internal KnownActions Known { get; }

    internal EndedActions Ended { get; }

    internal Leases Leases { get; } = new();

    internal DamageHandler Damages { get; }

    internal ForgottenCommits Forgotten { get; }

    internal LaneRecovery Recovery { get; }

    internal ClientRequests Clients { get; }

    internal LocalServers Servers { get; }

    internal ServerReports Reports { get; }

    /// <summary>What Servers were told and have not answered, and which of them still report.</summary>
    internal PendingAnswers Owed { get; } = new();

    internal Locator Locator { get; }

    internal Associations Associations { get; }

    internal PeerRequests Peers { get; }

    internal ManagerIdentity Self { get; private set; } = new(default, default, 0);

    internal AeTitle SelfTitle { get; private set; } = AeTitle.Of(NodeName.Parse("unnamed"));

    internal string SelfLabel { get; private set; } = "manager";

    /// <summary>How many records this lane has appended (SEM-13).</summary>
    internal long Position { get; private set; }

    /// <summary>The last record that had to be forced: an answer that relies on the past waits for it.</summary>
    internal long ForcedPosition { get; private set; }

    /// <summary>The last unforced record that a confirmation waits for. C-RECOVER's "done" waits for it too.</summary>
    internal long LateForgetPosition { get; set; }

    /// <summary>Takes one input; appends to <paramref name="batch"/> what the host is to do.</summary>
    public void Step(Input input, List<Output> batch)
    {
        if (_failed)
        {
            return;
        }

        _batch = batch;
        Dispatch(input);
    }

    /// <summary>The live, damaged and set-aside actions of this lane, oldest first.</summary>
    /// <param name="one">One action alone; null for all.</param>
    /// <param name="held">Only those in doubt, damaged or set aside.</param>
    public IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held) =>
        Describe(one, held, int.MaxValue, out _);

    /// <summary>The same, the oldest alone: the others are counted, and cost no more than that.</summary>
    /// <param name="one">One action alone; null for all.</param>
    /// <param name="held">Only those in doubt, damaged or set aside.</param>
    /// <param name="limit">At most so many.</param>
    /// <param name="total">How many there are.</param>
    public IReadOnlyList<ActionStatus> Describe(AtomicActionId? one, bool held, int limit, out int total) =>
        _status.Describe(one, held, limit, out total);

    /// <summary>
    /// Those that have waited longer than this for somebody else to say how they end, or that they have ended; the
    /// longest first.
    /// </summary>
    /// <param name="waitedMs">So long at least.</param>
    /// <param name="limit">At most so many.</param>
    /// <param name="total">How many there are.</param>
    public IReadOnlyList<ActionStatus> Stuck(long waitedMs, int limit, out int total) =>
        _status.Stuck(waitedMs, limit, out total);

    /// <summary>How many branches wait for their next try of recovery.</summary>
    /// <param name="one">Of one action alone; null for all.</param>
    public int WaitingToRetry(AtomicActionId? one) => Recovery.WaitingToRetry(one);

    /// <summary>The date of a moment by the host's clock: for people, who read it after a restart too.</summary>
    internal long DateOf(long momentMs) => UtcUs - ((NowMs - momentMs) * 1_000);

    /// <summary>The way back; now for what has no date, and for a date that is still to come.</summary>
    internal long MomentOf(long? dateUs) => dateUs is { } date ? NowMs - Math.Max(0, (UtcUs - date) / 1_000) : NowMs;

    internal void Emit(Output output) => _batch.Add(output);

    /// <summary>Appends a record; returns the position that dependants wait for.</summary>
    internal long Append(LogContent content, bool forced)
    {
        Position++;
        Counters.Records++;
        if (forced)
        {
            Counters.ForcedRecords++;
            ForcedPosition = Position;
        }

        Emit(new Append(content, forced));
        return Position;
    }

    internal void Reply(AtomicActionId action, SessionId session, SessionMessage message, long after = 0)
    {
        Emit(new SendToSession(session, message, after));
        if (Options.Trace)
        {
            string to = message switch
            {
                Accomplished => "operator",
                TransOpenSubAck => Servers.LabelOf(session) ?? "client",
                _ => "client",
            };
            Trace(action, SelfLabel, to, message.GetType().Name, after);
        }
    }

    internal void Refuse(SessionId session, long reference, RefusalCode code, string text) =>
        Refuse(session, reference, new Refusal(code, text));

    internal void Refuse(SessionId session, long reference, Refusal why) =>
        Emit(new SendToSession(session, new RequestRefused(reference, why), 0));

    internal void Trace(AtomicActionId action, string from, string to, string what, long after = 0)
    {
        if (Options.Trace)
        {
            Emit(new Traced(action, from, to, what, after));
        }
    }

    /// <summary>Records why a transaction is rolled back.</summary>
    internal void TraceReason(AtomicActionId action, Refusal? why)
    {
        if (Options.Trace && why is not null)
        {
            Trace(action, SelfLabel, SelfLabel, TraceEvent.ReasonPrefix + why.Text);
        }
    }

    private Handled Dispatch(Input input) => input switch
    {
        SessionReceived received => Handled.By(this, received, static (lane, received) =>
            lane._sessions.Received(received.Session, received.Message)),
        LinkReceived received => Handled.By(this, received, static (lane, received) =>
            lane.Associations.Received(received.Link, received.Message)),
        TransOpenReceived open => Handled.By(this, open, static (lane, open) => lane.Clients.Open(open)),
        LogForced => default, // the gate is the host's: nothing in the core waits for it
        DeadlineReached due => Handled.By(this, due, static (lane, due) => lane.Deadlines.Reached(due.Deadline)),
        ServerLocated located => Handled.By(this, located, static (lane, located) => lane.Locator.Located(located)),
        ReplicasChanged changed => Handled.By(this, changed, static (lane, changed) => lane.Locator.Changed(changed)),
        LinkUp up => Handled.By(this, up, static (lane, up) => lane.Associations.Up(up)),
        ReleaseRequested release => Handled.By(this, release, static (lane, release) =>
            lane.Associations.Retire(release.Link, release.Association)),
        LinkDown down => Handled.By(this, down, static (lane, down) => lane.Associations.Down(down.Link, down.Reason)),
        ConnectFailed failed => Handled.By(this, failed, static (lane, failed) =>
            lane.Associations.ConnectFailed(failed.Node, failed.Reason)),
        NodeReceived received => Handled.By(this, received, static (lane, received) =>
            lane.Damages.Received(received.Node, received.Message)),
        CallAnswered answered => Handled.By(this, answered, static (lane, answered) => answered.Deliver(lane)),
        ServerUp up => Handled.By(this, up, static (lane, up) =>
            lane.Servers.Up(new(up.Session, up.Server, up.Incarnation, up.Addresses, up.IsDatabase, up.Starts))),
        ActionsLeased leased => Handled.By(this, leased, static (lane, leased) => lane.Leases.Add(leased)),
        SessionDown down => Handled.By(this, down, static (lane, down) => lane.End(down.Session)),
        RecoveryAsked asked => Handled.By(this, asked, static (lane, asked) =>
            lane.Recovery.RetryNow(asked.Action, null)),
        PeerFinished finished => Handled.By(this, finished, static (lane, finished) => lane.End(finished)),
        DeclaredGone gone => Handled.By(this, gone, static (lane, gone) => GoneParticipants.Declare(lane, gone)),
        Admission admission => Handled.By(this, admission, static (lane, admission) =>
            lane.Clients.Closed = admission.Why),
        Restarted restarted => Handled.By(this, restarted, static (lane, restarted) => lane.Restart(restarted)),
        LogFailed failed => Handled.By(this, failed, static (lane, _) => lane._failed = true),
    };

    private void Restart(Restarted restarted)
    {
        Self = restarted.Self;
        SelfTitle = AeTitle.Of(Self.Node);
        SelfLabel = WirePhrases.ManagerLabel + Self.Node.Value;
        Recovery.Restart(restarted);
    }

    private void End(PeerFinished finished) =>
        Array.ForEach([.. Actions.All], coordinator => coordinator.Up?.SuperiorFinished(finished.Last));

    private void End(SessionId session)
    {
        Owed.Drop(session);
        Reports.Drop(session);
        Leases.Drop(session);
        Servers.Down(session);
        Clients.Down(session);
    }
}
