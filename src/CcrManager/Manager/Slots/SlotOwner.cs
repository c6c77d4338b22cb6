using Ccr.Protocol.Messages;
using Ccr.Protocol.Names;

namespace Ccr.CcrManager;

internal enum SlotState
{
    /// <summary>The store is not known yet.</summary>
    Choosing,

    /// <summary>The process takes a slot, and recovers that slot's log.</summary>
    Claiming,
    Running,

    /// <summary>A request has failed, and no heartbeat has confirmed the slot since. Transactions may begin.</summary>
    Unsure,

    /// <summary>The store has been silent for so long that another process may have taken over.</summary>
    StoreDown,

    /// <summary>The manager has ended. The process claims again when that manager is closed.</summary>
    Fenced,

    /// <summary>The process claims no more, on request or after a failure.</summary>
    Stopping,
}

/// <summary>What a process does without a slot.</summary>
internal enum SlotPolicy
{
    /// <summary>Any failure is final. This is for slots that cannot be taken from a living process.</summary>
    ClaimOnce,

    /// <summary>A node: its start waits for the slot. It claims again when it has lost its log.</summary>
    WaitForSlot,

    /// <summary>A replica: the application also runs without a slot. It claims again after any failure.</summary>
    RunWithoutSlot,
}

/// <summary>
/// The state machine of a process's own slot (SEM-17). It decides when a slot is claimed, and whether a transaction may
/// begin. It does no I/O, and never waits. <see cref="SlotRunner"/> or the simulator calls it, one call at a time.
/// </summary>
internal sealed class SlotOwner(TimeProvider time)
{
    private const int AttemptsAtStart = 3, EndedLogsKept = 8;

    private static readonly TimeSpan ClaimInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The pause after which a young slot is checked before a transaction. No database is dropped and created again in
    /// less time, so a busy program never checks.
    /// </summary>
    private static readonly TimeSpan IdleBeforeCheck = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan ChecksFirstFor = TimeSpan.FromMinutes(10);

    private readonly List<(ManagerIdentity Manager, LastCommits Commits)> _logs = [];
    private SlotState _phase;
    private SlotPolicy _policy;
    private StoreInfo _store = new("", "");
    private StoreStatus _status = new();
    private long? _claimedAt, _startedAt, _usedAt;
    private string? _detail;
    private int _failures;
    private bool _isMissing, _wasEmptied;

    /// <summary>The inputs set the phase. The store's status and the clock add Unsure and StoreDown.</summary>
    public SlotState State => _phase switch
    {
        SlotState.Choosing or SlotState.Stopping => _phase,
        _ when Since(_status.AnsweredAt) > _store.DownAfter => SlotState.StoreDown,
        SlotState.Running when _status.NeedsRecheck => SlotState.Unsure,
        _ => _phase,
    };

    /// <summary>
    /// The manager of the process's own slot, from the end of that manager's start until it is closed.
    /// </summary>
    public ManagerIdentity? Manager { get; private set; }

    /// <summary>The program's start need not wait any longer.</summary>
    public bool HasStarted => _startedAt is not null
        || (_policy == SlotPolicy.RunWithoutSlot && (_status.Failure is not null || _failures >= AttemptsAtStart));

    /// <summary>The time until the next claim. Null while none is needed.</summary>
    public TimeSpan? NextClaim => _phase != SlotState.Claiming ? null
        : Since(_claimedAt) is var passed && passed < ClaimInterval ? ClaimInterval - passed
        : TimeSpan.Zero;

    /// <summary>Why no transaction may begin in the slot now, or null.</summary>
    public SlotReason? WhyUnavailable => State switch
    {
        SlotState.Running or SlotState.Unsure => null,
        SlotState.Choosing => new(SlotReasonKind.NoStore, Detail: _detail),
        SlotState.StoreDown => _store.Down(_status.Failure),
        SlotState.Stopping => new(SlotReasonKind.ManagerFailed, _store.Place, _detail),
        _ => new(SlotReasonKind.NoSlot, _store.Place, _detail),
    };

    /// <summary>
    /// Like <see cref="WhyUnavailable"/>, but for the health report, which also shows a failure that has not lasted
    /// long.
    /// </summary>
    public SlotReason? WhyUnhealthy =>
        _status is { Failure: { } failure, NeedsRecheck: true } ? _store.Down(failure) : WhyUnavailable;

    /// <summary>Why a node's manager refuses new transactions. Its Clients cannot wait for a heartbeat.</summary>
    public SlotReason? WhyRefused => IsDownFor(TimeSpan.Zero) ? _store.Down(_status.Failure) : null;

    /// <summary>
    /// True during an outage of the store. Transactions that need no log then begin without a slot. A dropped store is
    /// no outage.
    /// </summary>
    public bool HasOutage => State == SlotState.StoreDown && _status.Failure is not null && !_isMissing;

    /// <summary>
    /// True during an outage of a store that has worked before. A store that has never responded may only be slow.
    /// </summary>
    public bool HasLostStore => HasOutage && _startedAt is not null;

    /// <summary>No heartbeat has run for long, as under a debugger. The next one may confirm the slot.</summary>
    public bool WasPaused => State == SlotState.StoreDown && _status.Failure is null;

    public void NotChosen(string detail) => (_phase, _detail) = (SlotState.Choosing, detail);

    public void Chosen(StoreInfo store, SlotPolicy policy) =>
        (_phase, _store, _policy, _detail, _startedAt) = (SlotState.Claiming, store, policy, null, null);

    /// <summary>
    /// Records the store's status. A missing store stays missing until a request succeeds, because a connection that
    /// waits for a slow DROP DATABASE only times out.
    /// </summary>
    public void Observed(StoreStatus status) =>
        (_status, _isMissing) = (status, status.Failure is not null && (_isMissing || status.IsMissing));

    public void ClaimBegun() => _claimedAt = time.GetTimestamp();

    /// <summary>The process has taken a slot that it can lose while it runs.</summary>
    public void Claimed(ManagerIdentity manager, LastCommits commits)
    {
        _wasEmptied |= _logs.Exists(one => one.Manager.Node == manager.Node && one.Manager.Log != manager.Log);
        _logs.Add((manager, commits));
        _logs.RemoveRange(0, Math.Max(0, _logs.Count - EndedLogsKept));
    }

    /// <summary>The manager has recovered its log. It may have ended meanwhile.</summary>
    public void Started(ManagerIdentity manager)
    {
        (Manager, _startedAt, _failures) = (manager, time.GetTimestamp(), 0);
        Move(SlotState.Claiming, SlotState.Running);
    }

    /// <summary>No slot was taken, or its manager did not start.</summary>
    /// <returns>Whether the program's start fails, and whether the failure should be logged.</returns>
    public (bool FailsStart, bool IsNews) ClaimFailed(string detail, bool isTransient)
    {
        bool failsStart = _startedAt is null && (!isTransient || _policy == SlotPolicy.ClaimOnce);
        bool isNew = detail != _detail;
        _phase = failsStart && _policy != SlotPolicy.RunWithoutSlot ? SlotState.Stopping : _phase;
        _failures += isTransient && _status.Failure is null ? 1 : 0;
        _detail = detail;
        return (failsStart, isNew && _status.Failure is null && _phase != SlotState.Stopping);
    }

    /// <summary>The manager cannot continue. Returns true if that ends the process.</summary>
    public bool ManagerEnded(string detail, bool hasLostLog)
    {
        bool isFinal = _policy == SlotPolicy.ClaimOnce || (_policy == SlotPolicy.WaitForSlot && !hasLostLog);
        _phase = isFinal || _phase == SlotState.Stopping ? SlotState.Stopping : SlotState.Fenced;
        _detail = detail;
        return isFinal;
    }

    /// <summary>The manager is closed, and its socket is free for the next one.</summary>
    public void Released()
    {
        Manager = null;
        Move(SlotState.Fenced, SlotState.Claiming);
    }

    public void Stop() => _phase = SlotState.Stopping;

    /// <summary>A transaction begins or ends.</summary>
    public void Used() => _usedAt = time.GetTimestamp();

    /// <summary>
    /// Whether the store is checked before a transaction or a health check. Tests and installers drop their database,
    /// and begin a transaction before the next heartbeat. That transaction would end in doubt. So a young slot is
    /// checked after a pause. A reset of the database can be shorter than that pause, so after the first reset a young
    /// slot is always checked.
    /// </summary>
    public bool NeedsCheck(bool isTransaction) => _status.Failure is not null
        ? _isMissing || (isTransaction && _startedAt is null) // a store that has never responded may only be slow
        : State is not (SlotState.Running or SlotState.Unsure)
            || (_store.MayBeDropped && (_wasEmptied || Since(_usedAt) > IdleBeforeCheck)
                && Since(_startedAt) < ChecksFirstFor);

    /// <summary>Whether a transaction keeps waiting after that check, because a slot is likely to come.</summary>
    public bool IsSlotExpected(bool isAnswered) => _phase != SlotState.Stopping && (isAnswered
        ? _status.Failure is null && _phase != SlotState.Running && _failures < AttemptsAtStart
        : _status.NeedsRecheck && !HasLostStore);

    /// <summary>True when heartbeats fail, and the store has been down for longer than this.</summary>
    public bool IsDownFor(TimeSpan duration) =>
        _status.Failure is not null && Since(_status.AnsweredAt) - duration > _store.DownAfter;

    /// <summary>
    /// Returns a reason if another process may have ended the database sessions of this manager, and otherwise null.
    /// </summary>
    public SlotReason? WhyFenced(ManagerIdentity manager) =>
        _policy == SlotPolicy.ClaimOnce || (State == SlotState.Running && Manager == manager)
            ? null
            : new(SlotReasonKind.MayBeFenced, _store.Place);

    /// <inheritdoc cref="Client.IManagerHost.OutcomeOf"/>
    public Outcome? OutcomeOf(ManagerIdentity manager, AtomicActionId action) =>
        _logs.Find(one => one.Manager == manager).Commits is { } commits ? commits.Of(action) : Outcome.InDoubt;

    private void Move(SlotState from, SlotState to) => _phase = _phase == from ? to : _phase;

    private TimeSpan Since(long? timestamp) => timestamp is { } at ? time.GetElapsedTime(at) : TimeSpan.MaxValue;
}
