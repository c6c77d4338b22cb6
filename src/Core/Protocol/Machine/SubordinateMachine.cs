namespace Ccr.Protocol.Machine;

/// <summary>States of a branch at its subordinate (ccr-standard.md 9; UW is ours, docs/internals/adr/0005).</summary>
internal enum SubordinateState
{
    /// <summary>Fresh: nothing got yet.</summary>
    I0,

    /// <summary>Begun, active.</summary>
    UA,

    /// <summary>PREPARE got.</summary>
    UP,

    /// <summary>READY sent, in doubt.</summary>
    UR,

    /// <summary>COMMIT got, not yet answered.</summary>
    UC,

    /// <summary>ROLLBACK sent.</summary>
    UB,

    /// <summary>ROLLBACK got, not yet answered.</summary>
    UI,

    /// <summary>NOCHANGE(result-requested) sent: waits to be told the outcome.</summary>
    UN,

    /// <summary>NOCHANGE(result-requested) got: we decide for the superior (one-phase).</summary>
    UO,

    /// <summary>Ended: no record.</summary>
    I,

    /// <summary>Association lost, in doubt.</summary>
    DU,

    /// <summary>RECOVER-RI(ready) sent.</summary>
    UV,

    /// <summary>RECOVER-RI(commit) got, not yet answered.</summary>
    UQ,

    /// <summary>Told to commit, then the association was lost: the commit goes on, a confirm is owed.</summary>
    UW,
}

/// <summary>What can happen to a branch at its subordinate: own requests, arriving APDUs, losses.</summary>
internal enum SubordinateEvent
{
    /// <summary>BEGINrsp: the Servers have begun, or were refused.</summary>
    BeginRsp,

    /// <summary>READYreq: all below are ready, and so much is on the disk.</summary>
    ReadyReq,

    /// <summary>NOCHANGEreq (not-required): nothing was changed, and nobody waits for the outcome.</summary>
    NochangeReqNotRequired,

    /// <summary>NOCHANGEreq (result-requested): nothing was changed, and somebody waits for the outcome.</summary>
    NochangeReqResultRequested,

    /// <summary>ROLLBACKreq: the work cannot be done.</summary>
    RollbackReq,

    /// <summary>ROLLBACKrsp: all below is rolled back.</summary>
    RollbackRsp,

    /// <summary>COMMITrsp: all below is committed, and that is on the disk.</summary>
    CommitRsp,

    /// <summary>RECOVERrsp (retry-later): the order cannot be carried out yet.</summary>
    RecoverRspRetryLater,

    /// <summary>ONE-PHASErsp (committed): we were to decide, and have committed.</summary>
    OnePhaseRspCommitted,

    /// <summary>ONE-PHASErsp (rolled-back): we were to decide, and have rolled back.</summary>
    OnePhaseRspRolledBack,

    /// <summary>HEURISTICreq: an operator decides by hand.</summary>
    HeuristicReq,

    /// <summary>C-BEGIN-RI: the superior begins a branch.</summary>
    BeginRi,

    /// <summary>C-PREPARE-RI: the superior asks for the vote.</summary>
    PrepareRi,

    /// <summary>C-COMMIT-RI: the superior orders commitment.</summary>
    CommitRi,

    /// <summary>C-ROLLBACK-RI: the superior orders rollback.</summary>
    RollbackRi,

    /// <summary>C-ROLLBACK-RC: the superior has heard that we refuse.</summary>
    RollbackRc,

    /// <summary>C-NOCHANGE-RI: the superior has changed nothing, and lets us decide.</summary>
    NochangeRi,

    /// <summary>C-NOCHANGE-RC: the superior tells the outcome that we wait for.</summary>
    NochangeRc,

    /// <summary>another APDU: one that no subordinate gets.</summary>
    OtherApdu,

    /// <summary>LOSS: the association is gone. Its connection broke, or one of both aborted it.</summary>
    Loss,

    /// <summary>RECOVER-UP: an association for the recovery is there.</summary>
    RecoverUp,

    /// <summary>C-RECOVER-RI (commit): the superior orders commitment after a failure.</summary>
    RecoverRiCommit,

    /// <summary>C-RECOVER-RC (commit): the same, as an answer.</summary>
    RecoverRcCommit,

    /// <summary>C-RECOVER-RC (unknown): the superior has no record, so the action is rolled back.</summary>
    RecoverRcUnknown,

    /// <summary>C-RECOVER-RC (retry-later): the superior has not decided yet.</summary>
    RecoverRcRetryLater,

    /// <summary>C-RECOVER-RC (anything else): no answer to our question.</summary>
    RecoverRcOther,

    /// <summary>RECOVERY-LOSS: the association of the recovery is gone.</summary>
    RecoveryLoss,
}

/// <summary>What the table tells the subordinate to do. APDUs are sent; "Ind", "Cnf" go to the coordinator.</summary>
[Flags]
internal enum SubordinateAction
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>Sends C-BEGIN-RC.</summary>
    BeginRc = 1,

    /// <summary>Sends C-READY-RI.</summary>
    ReadyRi = 2,

    /// <summary>Sends C-NOCHANGE-RI (not-required).</summary>
    NochangeRiNotRequired = 4,

    /// <summary>Sends C-NOCHANGE-RI (result-requested).</summary>
    NochangeRiResultRequested = 8,

    /// <summary>Sends C-ROLLBACK-RI.</summary>
    RollbackRi = 16,

    /// <summary>Sends C-ROLLBACK-RC.</summary>
    RollbackRc = 32,

    /// <summary>Sends C-COMMIT-RC.</summary>
    CommitRc = 64,

    /// <summary>Sends C-NOCHANGE-RC (committed).</summary>
    NochangeRcCommitted = 128,

    /// <summary>Sends C-NOCHANGE-RC (rolled-back).</summary>
    NochangeRcRolledBack = 256,

    /// <summary>Sends C-RECOVER-RI (ready).</summary>
    RecoverRiReady = 512,

    /// <summary>Sends C-RECOVER-RC (done).</summary>
    RecoverRcDone = 1024,

    /// <summary>Sends C-RECOVER-RC (retry-later).</summary>
    RecoverRcRetryLater = 1 << 11,

    /// <summary>Begins the Servers.</summary>
    IndBegin = 1 << 12,

    /// <summary>Asks all below for their votes.</summary>
    IndPrepare = 1 << 13,

    /// <summary>Commits all below.</summary>
    IndCommit = 1 << 14,

    /// <summary>Rolls all below back.</summary>
    IndRollback = 1 << 15,

    /// <summary>Asks all below for their votes, and decides.</summary>
    IndOnePhase = 1 << 16,

    /// <summary>Notes that the branch is over.</summary>
    CnfRolledBack = 1 << 17,

    /// <summary>Notes that the branch is over.</summary>
    CnfNochange = 1 << 18,

    /// <summary>Records the decision by hand, and carries it out.</summary>
    LogHeuristic = 1 << 19,
}

/// <summary>
/// The CCR Protocol Machine of one branch at its subordinate. As with <see cref="SuperiorMachine"/>, a RECOVER for
/// a branch that still looks alive is preceded by Loss. A heuristic decision changes no state: recovery goes on as
/// if none had been taken (ccr-standard.md 6); the coordinator compares when the order comes.
/// </summary>
internal sealed class SubordinateMachine(SubordinateState state = SubordinateState.I0)
{
    private const string Rows = """
        event                        | I0            | UA                               | UP                               | UR               | UC            | UB                 | UI             | clause
        BEGINrsp                     | .             | BEGIN-RC; UA                     | .                                | .                | .             | .                  | .              | ccr-standard.md 9
        READYreq                     | .             | READY-RI; UR                     | READY-RI; UR                     | .                | .             | .                  | .              | ccr-standard.md 9
        NOCHANGEreq(not-required)    | .             | NOCHANGE-RI(not-required); I     | NOCHANGE-RI(not-required); I     | .                | .             | .                  | .              | ccr-standard.md 9 (no-change)
        NOCHANGEreq(result-requested) | .            | NOCHANGE-RI(result-requested); UN | NOCHANGE-RI(result-requested); UN | .              | .             | .                  | .              | ccr-standard.md 9 (no-change)
        ROLLBACKreq                  | .             | ROLLBACK-RI; UB                  | ROLLBACK-RI; UB                  | .                | .             | .                  | .              | ccr-standard.md 9
        ROLLBACKrsp                  | .             | .                                | .                                | .                | .             | .                  | ROLLBACK-RC; I | ccr-standard.md 9
        COMMITrsp                    | .             | .                                | .                                | .                | COMMIT-RC; I  | .                  | .              | ccr-standard.md 9
        RECOVERrsp(retry-later)      | .             | .                                | .                                | .                | .             | .                  | .              | ccr-standard.md 9
        ONE-PHASErsp(committed)      | .             | .                                | .                                | .                | .             | .                  | .              | ccr-standard.md 9 (no-change)
        ONE-PHASErsp(rolled-back)    | .             | .                                | .                                | .                | .             | .                  | .              | ccr-standard.md 9 (no-change)
        HEURISTICreq                 | .             | .                                | .                                | log-heuristic; UR | .            | .                  | .              | ccr-standard.md 6, SEM-4
        BEGIN-RI                     | ind-begin; UA | -                                | -                                | -                | -             | -                  | -              | ccr-standard.md 9
        PREPARE-RI                   | -             | ind-prepare; UP                  | -                                | drop             | -             | drop               | -              | ccr-standard.md 9, 8
        COMMIT-RI                    | -             | -                                | -                                | ind-commit; UC   | -             | -                  | -              | ccr-standard.md 9, 8
        ROLLBACK-RI                  | -             | ind-rollback; UI                 | ind-rollback; UI                 | ind-rollback; UI | -             | ind-rollback; UI   | -              | ccr-standard.md 9, 8
        ROLLBACK-RC                  | -             | -                                | -                                | -                | -             | cnf-rolled-back; I | -              | ccr-standard.md 9
        NOCHANGE-RI                  | -             | ind-one-phase; UO                | ind-one-phase; UO                | -                | -             | drop               | -              | ccr-standard.md 9 (no-change)
        NOCHANGE-RC                  | -             | -                                | -                                | -                | -             | -                  | -              | ccr-standard.md 9 (no-change)
        other-APDU                   | -             | -                                | -                                | -                | -             | -                  | -              | ccr-standard.md 8, 13
        LOSS                         | I             | ind-rollback; I                  | ind-rollback; I                  | DU               | UW            | cnf-rolled-back; I | I              | ccr-standard.md 9, 4.8; UC: docs/internals/adr/0005
        RECOVER-UP                   | .             | .                                | .                                | .                | .             | .                  | .              | ccr-standard.md 9
        RECOVER-RI(commit)           | recover-rc(done); I | .                          | .                                | .                | .             | .                  | .              | ccr-standard.md 7
        RECOVER-RC(commit)           | -             | -                                | -                                | -                | -             | -                  | -              | ccr-standard.md 7
        RECOVER-RC(unknown)          | -             | -                                | -                                | -                | -             | -                  | -              | ccr-standard.md 7
        RECOVER-RC(retry-later)      | -             | -                                | -                                | -                | -             | -                  | -              | ccr-standard.md 7
        RECOVER-RC(other)            | -             | -                                | -                                | -                | -             | -                  | -              | ccr-standard.md 7
        RECOVERY-LOSS                | .             | .                                | .                                | .                | .             | .                  | .              | ccr-standard.md 9
        event                        | UN              | UO                          | I                   | DU                   | UV                  | UQ                          | UW   | clause
        BEGINrsp                     | .               | .                           | .                   | .                    | .                   | .                           | .    | ccr-standard.md 9
        READYreq                     | .               | .                           | .                   | .                    | .                   | .                           | .    | ccr-standard.md 9
        NOCHANGEreq(not-required)    | .               | .                           | .                   | .                    | .                   | .                           | .    | ccr-standard.md 9 (no-change)
        NOCHANGEreq(result-requested) | .              | .                           | .                   | .                    | .                   | .                           | .    | ccr-standard.md 9 (no-change)
        ROLLBACKreq                  | .               | .                           | .                   | .                    | .                   | .                           | .    | ccr-standard.md 9
        ROLLBACKrsp                  | .               | .                           | I                   | .                    | .                   | .                           | .    | ccr-standard.md 9
        COMMITrsp                    | .               | .                           | .                   | .                    | .                   | recover-rc(done); I         | I    | ccr-standard.md 9 RECOVERrsp(done)
        RECOVERrsp(retry-later)      | .               | .                           | .                   | .                    | .                   | recover-rc(retry-later); DU | .    | ccr-standard.md 9
        ONE-PHASErsp(committed)      | .               | nochange-rc(committed); I   | I                   | .                    | .                   | .                           | .    | ccr-standard.md 9 (no-change)
        ONE-PHASErsp(rolled-back)    | .               | nochange-rc(rolled-back); I | I                   | .                    | .                   | .                           | .    | ccr-standard.md 9 (no-change)
        HEURISTICreq                 | .               | .                           | .                   | log-heuristic; DU    | log-heuristic; UV   | .                           | .    | ccr-standard.md 6, SEM-4
        BEGIN-RI                     | -               | -                           | -                   | -                    | -                   | -                           | -    | ccr-standard.md 9
        PREPARE-RI                   | drop            | -                           | drop                | -                    | -                   | -                           | -    | ccr-standard.md 9 (crossed)
        COMMIT-RI                    | -               | -                           | -                   | -                    | -                   | -                           | -    | ccr-standard.md 9
        ROLLBACK-RI                  | ROLLBACK-RC, cnf-nochange; I | -              | drop                | -                    | -                   | -                           | -    | ccr-standard.md 9 (crossed)
        ROLLBACK-RC                  | -               | -                           | -                   | -                    | -                   | -                           | -    | ccr-standard.md 9
        NOCHANGE-RI                  | -               | -                           | drop                | -                    | -                   | -                           | -    | ccr-standard.md 9 (no-change), 8
        NOCHANGE-RC                  | cnf-nochange; I | -                           | -                   | -                    | -                   | -                           | -    | ccr-standard.md 9 (no-change)
        other-APDU                   | -               | -                           | -                   | -                    | -                   | -                           | -    | ccr-standard.md 8, 13
        LOSS                         | cnf-nochange; I | I                           | .                   | .                    | .                   | .                           | .    | ccr-standard.md 9
        RECOVER-UP                   | .               | .                           | .                   | recover-ri(ready); UV | .                  | .                           | .    | ccr-standard.md 9
        RECOVER-RI(commit)           | .               | .                           | recover-rc(done); I | ind-commit; UQ       | ind-commit; UQ      | drop                        | UQ   | ccr-standard.md 7, 8
        RECOVER-RC(commit)           | -               | -                           | drop                | drop                 | ind-commit; UQ      | drop                        | drop | ccr-standard.md 7
        RECOVER-RC(unknown)          | -               | -                           | drop                | drop                 | ind-rollback; I     | drop                        | drop | ccr-standard.md 7
        RECOVER-RC(retry-later)      | -               | -                           | drop                | drop                 | DU                  | drop                        | drop | ccr-standard.md 7
        RECOVER-RC(other)            | -               | -                           | -                   | -                    | -                   | -                           | -    | ccr-standard.md 7
        RECOVERY-LOSS                | .               | .                           | .                   | .                    | DU                  | UW                          | .    | ccr-standard.md 9; UQ: docs/internals/adr/0005
        """;

    private static readonly ProtocolTable<SubordinateState, SubordinateEvent, SubordinateAction> Table = new(Rows);

    /// <summary>Where the branch stands.</summary>
    public SubordinateState State { get; private set; } = state;

    /// <summary>Cells that say what to do and were never taken, as "EVENT in STATE": what a test did not see.</summary>
    internal static IEnumerable<string> NeverTaken => Table.NeverTaken();

    /// <summary>The cell for an event in a state.</summary>
    public static Cell<SubordinateState, SubordinateAction> CellOf(
        SubordinateState state, SubordinateEvent happening) => Table[state, happening];

    /// <summary>Applies an event: the state changes as the returned cell says.</summary>
    public Cell<SubordinateState, SubordinateAction> Apply(SubordinateEvent happening)
    {
        Cell<SubordinateState, SubordinateAction> cell = Table.Take(State, happening);
        State = cell.Next;
        return cell;
    }
}
